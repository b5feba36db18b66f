"""Runs schemathesis, keeps the shop standing meanwhile, and keeps it from locking itself out."""

import functools
import json
import re

import schemathesis
import schemathesis.cli
from schemathesis.core.failures import AcceptedNegativeData
from schemathesis.openapi.checks import JsonSchemaError, RejectedPositiveData

from .examples import CONFIG, DRAIN, LEAVE
from .node import LOGIN, WAIT_S

QUICK = ["--phases=fuzzing", "--max-examples=3", "--generation-deterministic", "--no-shrink"]
LONG = ["--max-examples=25", "--no-shrink"]
UNREADABLE = re.compile("json: |key_missing|Failed to deserialize|Invalid URL")


def run(shop, arguments):
    keeper = Keeper(shop)
    for hook in (keeper.before_call, keeper.after_call, filter_failure):
        schemathesis.hook(hook.__name__)(as_function(hook))
    command = [f"--config-file={CONFIG}", "run", arguments.document or f"{shop.node.url}/openapi.json"]
    command += [f"--url={shop.node.url}", f"--auth={':'.join(LOGIN)}", f"--request-timeout={WAIT_S}"]
    command += [f"--exclude-name={DRAIN}", f"--exclude-name={LEAVE}", f"--include-name-regex={arguments.only or '.'}"]
    command += (QUICK if arguments.quick else LONG) + ([f"--seed={arguments.seed}"] if arguments.seed else [])
    code = exit_code(command)
    print(f"generated requests reached 2xx in {len(keeper.reached)} operations")
    return "see what schemathesis says above" if code or not keeper.reached else None


def exit_code(command):
    try:
        return schemathesis.cli.schemathesis.main(command)
    except SystemExit as end:
        return end.code


def as_function(hook):
    """Schemathesis sets attributes on a hook, which a method does not take."""
    return functools.wraps(hook)(functools.partial(hook))


class Keeper:
    def __init__(self, shop):
        self.shop, self.reached, self.removed_by = shop, set(), None

    def before_call(self, context, case, kwargs):
        # A sequence may look whether what it has removed is gone.
        is_in_sequence = case.meta and case.meta.phase.name == "stateful"
        if self.removed_by not in (None, case.operation.label) and not is_in_sequence:
            self.shop.restore()
            self.removed_by = None
        if case.method.upper() != "GET":
            spare_tester(case)

    def after_call(self, context, case, response):
        if 200 <= response.status_code < 300:
            self.reached.add(case.operation.label)
            if "delete" in case.operation.label.lower():
                self.removed_by = case.operation.label


def spare_tester(case):
    """Schemathesis uses names that it has seen in answers, its own among them."""
    for part in ("path_parameters", "body"):
        value = getattr(case, part)
        if isinstance(value, (dict, list)) and LOGIN[0] in repr(value):
            setattr(case, part, json.loads(json.dumps(value).replace(LOGIN[0], "alice")))


def filter_failure(context, failure, case, response):
    """Whether a failure counts."""
    if isinstance(failure, JsonSchemaError):
        # `columns` leaves required fields out, which OpenAPI can say in words only.
        return not (response.status_code == 200 and "columns=" in response.request.url)
    if isinstance(failure, AcceptedNegativeData) and case.path == "/v1/definitions":
        # An import takes what it can, and refuses the rest by name.
        return not response.json()["left_out"]
    if isinstance(failure, RejectedPositiveData) and "invalid type: floating point" in response.text:
        # To JSON Schema 7.0 is an integer, and it has no way to say that the broker wants it written 7.
        return False
    if isinstance(failure, RejectedPositiveData) and case.path.startswith("/api/"):
        # As in RabbitMQ, 400 also refuses what is well-formed: a page past the last, a queue that is there with other
        # arguments. No schema can foresee that. It counts when the broker could not read the request.
        return response.status_code not in (400, 412) or bool(UNREADABLE.search(response.text))
    return True
