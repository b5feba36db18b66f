"""AMQPStorm's functional tests (PyPI source distribution): half of them are about the management API."""

from . import fetch, junit

NAME = "amqpstorm"
TITLE = "AMQPStorm `functional`"
VERSION = "3.1.4"
SOURCE = "PyPI"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 150

PINS = "requirements-amqpstorm.txt"

# It would ask a machine that is not here.
LEFT_OUT = "not test_api_with_inaccessible"
EXCLUDED = "1 that asks a machine that is not here"

# The tests of these files sleep for as little as 10 ms and then count what has come: on a busy machine they measure the machine.
QUICK = "not test_generic.py and not test_legacy.py and not test_tx.py and not test_reliability.py"


def prepare(folder):
    fetch.python_tools(PINS)
    fetch.once(folder / "fetched", VERSION, lambda path: fetch.python_source("amqpstorm", VERSION, path))


def run(folder, ports, is_part=False):
    environment = {
        "AMQP_HOST": "127.0.0.1",
        "AMQP_USERNAME": "guest",
        "AMQP_PASSWORD": "guest",
        "AMQP_URI": f"amqp://guest:guest@127.0.0.1:{ports['amqp']}/%2F?heartbeat=10&timeout=60",
        "AMQP_HTTP_URL": f"http://127.0.0.1:{ports.get('http', 15672)}",
        "AMQP_SSL_HOST": "127.0.0.1",
        "AMQP_SSL_URI": "amqps://guest:guest@127.0.0.1:5671/%2F",
        "PYTHONPATH": ".",
    }
    arguments = ["amqpstorm/tests/functional", "-k", f"{LEFT_OUT} and {QUICK}" if is_part else LEFT_OUT, "-o", "addopts="]
    return junit.pytest(folder / "fetched/source", arguments, environment, folder / "junit.xml", PINS)
