"""The tests of nats-py (PyPI source distribution) for core NATS. They start servers by the name of nats-server: here that is ours.

With NATS_SERVER in the environment they start that program instead (a peer)."""

import os
import pathlib
import shutil

from . import fetch, junit, sandbox

NAME = "nats-py"
TITLE = "nats-py `tests` (without JetStream)"
VERSION = "2.9.0"
SOURCE = "PyPI"
PEER = "nats-server 2.15.1"
PEER_PASSES = 122
EXCLUDED = "JetStream: not there; `test_compatibility.py`: it needs a driver; 1 needs credentials that the archive lacks; 1 counts on a race"
PINS = "requirements-nats.txt"

# It needs no broker: its tests start what they need.
STARTS_SERVERS = True

# The ways to log in, and what is under the protocol.
QUICK = "Nkeys or JWT or Auth or TLS or WebSocket"

# One has credentials of an operator that only the repository has; the other publishes before its own subscription can be there, and counts on
# losing that race by little.
LEFT_OUT = [
    "--ignore=tests/test_js.py",
    "--ignore=tests/test_compatibility.py",
    "--deselect=tests/test_client_nkeys.py::ClientJWTAuthTest::test_nkeys_jwt_creds_user_connect_raw_credentials",
    "--deselect=tests/test_client.py::ClientDrainTest::test_drain_connection",
]


def prepare(folder):
    fetch.python_tools(PINS)
    fetch.once(folder / "fetched", VERSION, lambda path: fetch.python_source("nats-py", VERSION, path))


def run(folder, _ports, is_part=False):
    source = folder / "fetched/source"
    shutil.copy(pathlib.Path(__file__).with_name("nats_server_tests.py"), source / "tests/utils.py")
    programs = folder / "programs"
    shutil.rmtree(programs, ignore_errors=True)
    programs.mkdir()
    (programs / "nats-server").symlink_to(os.environ.get("NATS_SERVER") or sandbox.binary())
    environment = {"BRAIDMQ": sandbox.binary(), "PATH": f"{programs}:{os.environ['PATH']}", "PYTHONPATH": "."}
    arguments = ["tests", *LEFT_OUT, "-o", "addopts=", "--timeout=60", *(["-k", QUICK] if is_part else [])]
    return junit.pytest(source, arguments, environment, folder / "junit.xml", PINS)
