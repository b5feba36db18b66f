"""Runs a function in an empty folder and in namespaces of its own: all ports are free, and no process outlives it."""

import importlib
import os
import pathlib
import subprocess
import sys
import tempfile

from suites import sandbox

TIMEOUT_S = 240

# A node writes five log files before it is ready. Small ones keep dozens of starts cheap.
SMALL_LOG = {"BRAIDMQ_STORAGE_SEGMENT_BYTES": str(4 << 20)}


def call(function, *arguments):
    """The complaint of `function(*arguments)`, after what it printed. `braidmq` is on its search path."""
    with tempfile.TemporaryDirectory(prefix="braidmq-docs") as folder, tempfile.TemporaryFile("w+") as output:
        programs = pathlib.Path(folder, ".bin")
        programs.mkdir()
        (programs / "braidmq").symlink_to(sandbox.binary())
        environment = {name: value for name, value in os.environ.items() if not name.startswith("BRAIDMQ")}
        environment |= SMALL_LOG | {"PATH": f"{programs}:{os.environ['PATH']}", "PYTHONPATH": ":".join(sys.path[:2])}
        rights = [] if os.geteuid() == 0 else ["--map-root-user"]
        command = ["unshare", *rights, "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, "-Bum"]
        command += [__name__, function.__module__, function.__name__, *arguments]
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        try:
            code = subprocess.run(command, cwd=folder, env=environment, timeout=TIMEOUT_S, **streams).returncode
        except subprocess.TimeoutExpired:
            code = f"none within {TIMEOUT_S} s"
        output.seek(0)
        return f"{output.read()[-3000:]}(exit code: {code})" if code else None


def start_node(*flags):
    """A node that is ready. Only for functions that `call` runs: it bounds the wait and ends the node."""
    command = ["braidmq", "serve", "--log-level", "error", *flags]
    node = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    if "ready\n" not in node.stdout:
        raise subprocess.CalledProcessError(node.wait(), command)
    return node


if __name__ == "__main__":
    sandbox.raise_loopback()
    del os.environ["PYTHONPATH"]
    sys.exit(getattr(importlib.import_module(sys.argv[1]), sys.argv[2])(*sys.argv[3:]) or None)
