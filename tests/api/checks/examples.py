"""Each operation is sent its example, and has to succeed: refusals alone would leave its answer's schema untried."""

import functools
import pathlib
import re

import schemathesis
from schemathesis.core.failures import FailureGroup

from . import node

CONFIG = pathlib.Path(__file__).resolve().parents[1] / "schemathesis.toml"
# They end a node's service, so they get a cluster of their own.
FORGET, DRAIN, LEAVE = "DELETE /v1/cluster/nodes/{number}", "POST /v1/cluster/drain", "POST /v1/cluster/leave"


def load(file, server):
    config = schemathesis.Config.from_path(CONFIG)
    if file:
        schema = schemathesis.openapi.from_path(file, config=config)
    else:
        schema = schemathesis.openapi.from_url(f"{server.url}/openapi.json", config=config)
    schema.validate()
    return schema


def run(schema, shop, only):
    operations = {result.ok().label: result.ok() for result in schema.get_all_operations()}
    wanted = [label for label in operations if re.search(only, label)]
    faults = {}
    for label in sorted(set(wanted) - {FORGET, DRAIN, LEAVE}):
        faults[label] = attempt(operations[label], shop.node, shop.names)
        if "delete" in label.lower():
            shop.restore()
    if len(faults) < len(wanted):
        faults.update(departures(operations))
    print(f"{list(faults.values()).count(None)} of {len(operations)} operations answered 2xx as documented", flush=True)
    return faults.items()


def departures(operations):
    with node.started() as first:
        join = ("--join", first.addresses["peers"])
        with node.started(*join) as second:
            with node.started(*join) as third:
                number = third.ask("GET", "/v1/cluster")["node"]
            node.wait_for("a killed node to be given up", lambda: is_lost(first, number))
            yield FORGET, attempt(operations[FORGET], first, {"number": number})
            yield DRAIN, attempt(operations[DRAIN], second, {})
            yield LEAVE, attempt(operations[LEAVE], second, {})


def is_lost(witness, number):
    return any(row["node"] == number and row["state"] == "lost" for row in witness.ask("GET", "/v1/cluster")["nodes"])


def attempt(operation, server, names):
    try:
        answer = example(operation, names).call_and_validate(base_url=server.url, auth=node.LOGIN, timeout=node.WAIT_S)
    except FailureGroup as failures:
        return failures.message
    if not 200 <= answer.status_code < 300:
        return f"{answer.status_code} {answer.text}"
    if answer.content == b"[]" and not operation.definition.raw["responses"]["200"]["$ref"].endswith("/None"):
        return "the list is empty, which proves nothing: add to shop.py"
    return None


def example(operation, names):
    path = {one.name: names.get(one.name, one.definition["example"]) for one in operation.path_parameters}
    case = functools.partial(operation.Case, path_parameters=path)
    if not operation.body:
        return case()
    return case(body=operation.body[0].definition["example"], media_type="application/json")
