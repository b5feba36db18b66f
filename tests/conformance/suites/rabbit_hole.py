"""The specs of rabbit-hole (Go module), the client of the management API behind Terraform's provider and RabbitMQ's operators.

They name the usual ports, close every connection and change what is global: a peer has to be there for them alone."""

import json

from . import fetch, management, program

NAME = "rabbit-hole"
TITLE = "rabbit-hole (management API)"
VERSION = "3.5.0"
SOURCE = "Go module"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 153
EXCLUDED = "24: federation and shovels, which BraidMQ does not have; what skips itself; one that fails here (`max-channels`) and takes others with it"
FULL_ONLY = True

# The parameters of the last two are upstreams of federation.
LEFT_OUT = "(?i)user-limits sets the limits|federation|shovel|when the parameter does not exist creates|when there are runtime parameters"


def prepare(folder):
    fetch.once(folder / "fetched", VERSION, lambda path: fetch.go_tests("github.com/michaelklishin/rabbit-hole/v3", VERSION, path))


def run(folder, ports):
    # What its bin/ci/before_build.sh does with rabbitmqctl.
    management.user(ports, "policymaker", "policymaker", tags="policymaker")
    management.vhost(ports, "rabbit/hole")
    # A spec gives rights to its topics; RabbitMQ 4.3 wants it to exist for that.
    management.put(ports, ["exchanges", "/", "foobar"], {"type": "topic", "durable": True})
    out = folder / "ginkgo.json"
    out.unlink(missing_ok=True)
    # Specs find what earlier ones left, so their order is fixed.
    command = [folder / "fetched/tests", "-ginkgo.seed=1", f"-ginkgo.skip={LEFT_OUT}", f"-ginkgo.json-report={out}"]
    _, output = program.run(command, folder / "fetched/source")
    if not out.exists():
        raise SystemExit(f"run-suites: ginkgo did not run:\n{output[-4000:]}")
    outcomes = {}
    for spec in json.loads(out.read_text())[0]["SpecReports"]:
        if spec["LeafNodeType"] != "It" or spec["State"] in ("skipped", "pending"):
            continue
        name = " ".join([*spec["ContainerHierarchyTexts"], spec["LeafNodeText"]]).removeprefix("RabbitMQ HTTP API client ")
        while name in outcomes:
            name += "+"
        failure = spec.get("Failure")
        outcomes[name] = None if spec["State"] == "passed" else program.why(f"{failure['Message']} (line {failure['Location']['LineNumber']})")
    return outcomes
