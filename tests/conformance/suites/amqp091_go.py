"""The whole package of RabbitMQ's Go client (Go module), with its integration tests. Those of recovery close their connections
through the management API, on its usual port."""

import re

from . import fetch, program

NAME = "amqp091-go"
TITLE = "amqp091-go, `-tags integration`"
VERSION = "1.14.0"
SOURCE = "Go module"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 215
EXCLUDED = "1 raises a memory alarm with `rabbitmqctl`"
FULL_ONLY = True

# One of them opens and closes 80,000 channels.
TEST_TIMEOUT_S = 400


def prepare(folder):
    fetch.once(folder / "fetched", VERSION, lambda path: fetch.go_tests("github.com/rabbitmq/amqp091-go", VERSION, path, "-tags=integration"))


def run(folder, ports):
    tests, source = folder / "fetched/tests", folder / "fetched/source"
    environment = {"AMQP_URL": f"amqp://guest:guest@127.0.0.1:{ports['amqp']}/"}
    outcomes = {}
    # A process for each: a test that panics or hangs would take the others with it.
    for name in re.findall(r"^Test\w+$", fetch.run(tests, "-test.list=^Test"), re.MULTILINE):
        _, output = program.run([tests, "-test.v", f"-test.run=^{name}$"], source, environment, TEST_TIMEOUT_S)
        if f"--- SKIP: {name} " not in output:
            outcomes[name] = None if f"--- PASS: {name} " in output else program.why(output.partition("\ngoroutine ")[0])
    return outcomes
