"""Brokers as clients see them, and processes of the binary. What is started ends with the scene's stack."""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import signal
import subprocess
import tempfile

from waiting import PATIENCE_S, until

HOST = "127.0.0.1"


class Process:
    def __init__(self, stack, *words):
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.output, self.errors = folder / "output", folder / "errors"
        with self.output.open("w") as output, self.errors.open("w") as errors:
            self.child = subprocess.Popen([os.environ["BRAIDMQ"], *words], stdout=output, stderr=errors)
        stack.callback(self.kill)

    def said(self):
        return self.output.read_text() + self.errors.read_text()

    def says(self, words):
        until(f"'{words}'", lambda: words in self.said() or self.child.poll() is not None)
        assert words in self.said(), self.said()
        return self

    def kill(self):
        self.child.kill()
        self.child.wait()

    @contextlib.contextmanager
    def frozen(self):
        self.child.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.child.send_signal(signal.SIGCONT)


class Broker:
    is_real = True

    def __init__(self, port, http_port=None):
        self.port, self.http_port = port, http_port

    def api(self, path, method="GET", **body):
        headers = {"Authorization": b"Basic " + base64.b64encode(b"guest:guest"), "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection(HOST, self.http_port, timeout=PATIENCE_S)) as connection:
            connection.request(method, f"/api/{path}", json.dumps(body) if method == "PUT" else None, headers)
            answer = connection.getresponse()
            text = answer.read()
        assert answer.status < 300 or (method, answer.status) == ("DELETE", 404), f"{method} {path}: {text}"
        return json.loads(text or "null")

    def names(self, path):
        return sorted(one["name"] for one in self.api(path))


class Node(Broker):
    """A BraidMQ. It comes back at the same port."""
    is_real = False

    def __init__(self, stack):
        super().__init__(0)
        self.stack, self.folder = stack, stack.enter_context(tempfile.TemporaryDirectory())
        self.start()

    def start(self):
        free = [f"--{name}-listen={HOST}:0" for name in ("amqp", "mqtt", "nats", "http", "cluster")]
        words = ["serve", f"--data-dir={self.folder}", "--log-level=error", f"--listen={HOST}:{self.port}", *free]
        self.process = Process(self.stack, *words).says("\nready\n")
        self.port = self.http_port = int(self.process.said().split(f"listening any {HOST}:")[1].split()[0])
