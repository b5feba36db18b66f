"""What the document's examples name: the vhost `shop` with one of everything, so that no list is empty."""

import base64
import contextlib
import hashlib
import socket

import pika

from .node import LOGIN, WAIT_S

PASSWORD = "of alice"
ALL = {"write": ".*", "read": ".*"}
POLICY = {"pattern": "^orders$", "apply-to": "queues", "definition": {"max-length": 1000}}
LIMITS = {"max-connections": 100}


def user(name, password, **more):
    """With RabbitMQ's kind of hash, which is quickly checked: each request logs in."""
    digest = base64.b64encode(b"salt" + hashlib.sha256(b"salt" + password.encode()).digest()).decode()
    return {"name": name, "password_hash": digest, "hashing_algorithm": "rabbit_password_hashing_sha256", **more}


def in_shop(*rows, **common):
    return [{"vhost": "shop", **common, **row} for row in rows]


DEFINITIONS = {
    "vhosts": [{"name": "shop", "protected_from_deletion": False, "default_queue_type": "classic"}],
    "users": [user(*LOGIN, tags="administrator"), user("alice", PASSWORD, limits=LIMITS), user("idle", "unused")],
    "permissions": in_shop({"user": "alice"}, {"user": LOGIN[0]}, configure=".*", **ALL),
    "topic_permissions": in_shop({"user": "alice", "exchange": "sales", **ALL}),
    "exchanges": in_shop({"name": "sales"}, {"name": "audit"}, type="topic", durable=True),
    "queues": in_shop({"name": "orders"}, {"name": "archive", "arguments": {"x-queue-type": "quorum"}}, durable=True),
    "bindings": in_shop(
        {"source": "sales", "destination": "orders", "destination_type": "queue"},
        {"source": "sales", "destination": "audit", "destination_type": "exchange"},
        {"source": "amq.topic", "destination": "sales", "destination_type": "exchange"},
        routing_key="new",
    ),
    "policies": in_shop({"name": "short", **POLICY}),
    "parameters": in_shop(
        {"component": "operator_policy", "name": "short", "value": POLICY},
        {"component": "vhost-limits", "name": "limits", "value": {**LIMITS, "max-queues": 1000}},
    ),
    "global_parameters": [{"name": "region", "value": "north"}],
}


class Shop:
    def __init__(self, node):
        self.node, self.client, self.names = node, None, {}
        self.restore()
        # A member that is no AMQP consumer, of a group that is no queue.
        self.subscriber = socket.create_connection(("127.0.0.1", node.port("nats")), WAIT_S)
        self.subscriber.sendall(b'CONNECT {"verbose":false}\r\nSUB jobs.* work 1\r\nPING\r\n')
        if b"PONG\r\n" not in self.subscriber.makefile("rb"):
            raise RuntimeError("the NATS client was not let in")

    def restore(self):
        """Makes again what was removed. What else has come into being stays, unless it is in the way."""
        if self.client:
            with contextlib.suppress(pika.exceptions.AMQPError):
                self.client.close()
        if self.node.ask("POST", "/v1/definitions", DEFINITIONS)["left_out"]:
            self.node.ask("DELETE", "/api/vhosts/shop")
            self.node.ask("POST", "/api/definitions", DEFINITIONS)
        self.connect()
        name = self.node.ask("GET", "/api/connections/username/alice")[-1]["name"]
        # Path parameters for which no example can be right.
        self.names = {"connection": name, "channel": f"{name} (1)", "port": self.node.port("amqp")}

    def connect(self):
        login = pika.PlainCredentials("alice", PASSWORD)
        where = pika.ConnectionParameters("127.0.0.1", self.node.port("amqp"), "shop", login, heartbeat=0)
        self.client = pika.BlockingConnection(where)
        channel = self.client.channel()
        properties = pika.BasicProperties(content_type="text/plain", headers={"try": 1}, delivery_mode=2, timestamp=1)
        for queue, body in (("orders", b"one"), ("orders", b"\xff"), ("orders", b"three"), ("archive", b"unread")):
            channel.basic_publish("", queue, body, properties)
        channel.basic_qos(prefetch_count=1)
        channel.basic_consume("orders", lambda *_: None)
