"""The tests of aio-pika and aiormq (PyPI source distributions). They want to start RabbitMQ in a container;
here a module of ours in the place of theirs names the broker that runs already."""

import shutil

from . import fetch, junit

PINS = "requirements-asyncio.txt"

# Instead of tests/docker_client.py: the broker is there, and outlives the tests.
CONTAINERS = '''
"""The broker that runs already, in the place of a container."""

import os
import types


class DockerNotAvailableError(Exception):
    pass


def check_docker_available():
    return None


DockerHostInfo = ContainerInfo = types.SimpleNamespace


class DockerClient:
    def __init__(self, _info):
        pass

    def run(self, _image, _ports, environment=None):
        ports = {"5672/tcp": int(os.environ["AMQP_PORT"]), "5671/tcp": 5671}
        return ContainerInfo(id="broker", ports=ports, host="127.0.0.1")

    def kill(self, _container):
        pass

    remove = kill
'''

# aiormq's distribution lacks the two fixtures that name the broker.
FIXTURES = '''
import pytest
from yarl import URL

from tests.docker_client import DockerClient


@pytest.fixture(scope="session")
def rabbitmq_container():
    return DockerClient(None).run("", [])


@pytest.fixture(scope="session")
def amqp_direct_url(rabbitmq_container):
    return URL.build(scheme="amqp", user="guest", password="guest", path="//",
                     host=rabbitmq_container.host, port=rabbitmq_container.ports["5672/tcp"])
'''


# aiormq forgets why it was closed, at times: when its reader has the answer to its own close, it closes once more without a
# reason, beside the caller, and either may be first. Not tests of the broker.
RACE = ["tests/test_connection_futures.py::test_connection_close_during_publish_drain"] + [
    f"tests/test_connection.py::test_closing_waiter_cancellation[{url}-{how}-connection-True]"
    for url in ("amqp", "amqp-named")
    for how in ("cancel", "timeout")
]


class Client:
    """One of the two."""

    # What does not wait for heartbeats, or make and close thousands of channels. Tests for leaks look right after a close, when
    # a task of the client (`close_writer_task`) may still hold the channels for one turn of its loop: one run in ten fails.
    QUICK = (
        "not amqps and not stairway and not heartbeat and not stuck and not reconnect and not test_simple and not leak"
    )

    SOURCE = "PyPI"
    PEER = "RabbitMQ 4.3.6"

    def __init__(self, name, version, peer_passes, lacks_fixtures, left_out):
        self.NAME = name
        self.TITLE = f"{name} `tests`"
        self.VERSION = version
        self.PEER_PASSES = peer_passes
        self.lacks_fixtures = lacks_fixtures
        self.left_out = left_out

    def prepare(self, folder):
        fetch.python_tools(PINS)
        fetch.once(folder / "fetched", self.VERSION, lambda path: fetch.python_source(self.NAME, self.VERSION, path))

    def run(self, folder, ports, is_part=False):
        source = folder / "fetched/source"
        (source / "tests/docker_client.py").write_text(CONTAINERS)
        (source / "the_broker.py").write_text(FIXTURES)
        # The package in the source tree is the one under test, not the installed one.
        environment = {"AMQP_PORT": str(ports["amqp"]), "PYTHONPATH": "."}
        arguments = ["tests", "-k", self.QUICK if is_part else "not amqps", *self.left_out, "-o", "addopts=", "-o", "log_cli=false", "--timeout=60"]
        if self.lacks_fixtures:
            arguments += ["-p", "the_broker"]
        shutil.rmtree(source / ".pytest_cache", ignore_errors=True)
        return junit.pytest(source, arguments, environment, folder / "junit.xml", PINS)


# The tests of recovery start, stop and kill containers.
RESTARTS = ["--ignore=tests/test_robust_recovery.py"]

AIO_PIKA = Client("aio-pika", "10.2.1", 937, lacks_fixtures=False, left_out=RESTARTS)
AIORMQ = Client("aiormq", "7.2.4", 554, lacks_fixtures=True, left_out=[f"--deselect={test}" for test in RACE])

AIO_PIKA.EXCLUDED = "`amqps`: the same tests once more in TLS; `test_robust_recovery.py`: it restarts containers"
AIORMQ.EXCLUDED = f"`amqps`: the same tests twice more in TLS; {len(RACE)} with a race inside the client"

# For its two tests of the handshake.
CERTIFICATES = fetch.folder(AIORMQ.NAME) / "fetched/source/tests/certs"
AIORMQ.CONFIG = f"""
[tls]
certificate_file = "{CERTIFICATES}/server.pem"
key_file = "{CERTIFICATES}/server.key"
"""
