"""A vhost of the test's own in one broker, with the queues that its barriers need."""

import base64
import contextlib
import http.client
import json
import secrets
import time

from . import codec
from .connection import SILENCE_S_MAX, Connection


@contextlib.contextmanager
def own_vhost(http_address):
    """Makes a vhost and deletes it afterwards. Names have one length, so that long texts are cut at one place."""
    name = "df" + secrets.token_hex(3)
    _request(http_address, "PUT", f"vhosts/{name}", {})
    try:
        _request(http_address, "PUT", f"permissions/{name}/guest", {"configure": ".*", "write": ".*", "read": ".*"})
        yield name
    finally:
        _request(http_address, "DELETE", f"vhosts/{name}", None)


class Site:
    """Where one worker plays its sequences, one after the other."""

    def __init__(self, address, vhost):
        self.address, self.vhost = address, vhost
        self.keeper = keeper = self.connect()
        dying = {"x-max-length": ["I", 0], "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "barrier.end"}
        keeper.demand(1, "queue.declare", queue="barrier.log", durable=True, arguments={"x-queue-type": "quorum"})
        keeper.demand(1, "queue.declare", queue="barrier.letter", exclusive=True, arguments=dying)
        keeper.demand(1, "queue.declare", queue="barrier.end", exclusive=True)
        keeper.demand(1, "basic.consume", queue="barrier.end", no_ack=True)

    def connect(self):
        """Returns a new connection."""
        return Connection(self.address, self.vhost)

    def pass_log(self):
        """Sends a command through the log that all queues of a node share: what was before it is written then."""
        self.keeper.demand(1, "queue.purge", queue="barrier.log")

    def pass_letters(self):
        """Sends a dead letter behind those that are under way, and waits for it."""
        self.keeper.send(1, "basic.publish", key="barrier.letter")
        self.keeper.output += codec.content(1, {}, "")
        self.keeper.take(1, "basic.deliver")

    def clear(self, queues, exchanges):
        """Deletes what a sequence left. An exclusive queue is locked until the broker has let go of its owner."""
        deadline = time.monotonic() + SILENCE_S_MAX
        for queue in queues:
            while (self.keeper.call(2, "queue.delete", queue=queue) or {}).get("is") != "queue.delete-ok":
                if time.monotonic() > deadline:
                    raise TimeoutError(f"queue {queue} did not go")
        for exchange in exchanges:
            self.keeper.call(2, "exchange.delete", exchange=exchange)


def _request(address, verb, path, body):
    login = base64.b64encode(b"guest:guest").decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=SILENCE_S_MAX)) as connection:
        connection.request(verb, f"/api/{path}", None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        if response.status >= 300:
            raise ConnectionError(f"{verb} {path} was refused: {response.status} {response.read()!r}")
