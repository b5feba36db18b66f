"""What a scene has: the other broker, a fresh BraidMQ, and migrations between them."""
import json
import shlex
import uuid

from brokers import HOST, Broker, Node, Process
from waiting import PATIENCE_S, same


class Migration(Process):
    def text(self, *codes):
        assert self.child.wait(PATIENCE_S) in codes, f"exit code {self.child.returncode}: {self.said():.3000}"
        return self.said()

    def report(self, *codes):
        self.text(*codes)
        report = json.loads(self.output.read_text())
        same(report["complete"], self.child.returncode == 0 and "--dry-run" not in self.child.args)
        return report

    def stop(self, *codes):
        self.child.terminate()
        return self.report(*codes)


class Stage:
    def __init__(self, stack, kind, options):
        self.stack, self.kind, self.options, self.migrations = stack, kind, options, []
        self.name = f"scene{uuid.uuid4().hex[:8]}"
        ports = getattr(options, kind)
        self.theirs, self.ours = Broker(*ports) if ports else Node(stack), Node(stack)
        if kind == "rabbitmq":
            self.add_vhost(self.theirs, self.name)

    def add_vhost(self, broker, name):
        broker.api(f"vhosts/{name}", "PUT")
        self.remove_later(f"vhosts/{name}")
        broker.api(f"permissions/{name}/guest", "PUT", configure=".*", write=".*", read=".*")

    def remove_later(self, path):
        if self.theirs.is_real:
            self.stack.callback(self.theirs.api, path, "DELETE")

    def migrate(self, line="", as_json=True):
        words = ["migrate", self.kind, f"{HOST}:{self.theirs.port}", f"--server={HOST}:{self.ours.port}"]
        words += [f"--their-http={HOST}:{self.theirs.http_port}"] if self.kind == "rabbitmq" else []
        self.migrations.append(Migration(self.stack, *words, *shlex.split(line), *["--json"] * as_json))
        return self.migrations[-1]

    def row(self, report, queue):
        return report["rows"][f"{queue} in {self.name}"]
