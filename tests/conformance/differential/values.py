"""What sequences are made of: arguments, keys, properties and illegal frames. No time in here ends during a run."""

from .codec import BODY, HEADER, HEARTBEAT, METHOD, frame, header, method


def numbers(*values):
    """Returns the values as the integers of a table, as wide as clients write them."""
    return [["I" if abs(value) < 2**31 else "l", value] for value in values]


TIMES = numbers(3_600_000, 7_200_000)
COUNTS = numbers(1, 2, 5)
WRONG = numbers(-1, 0, 2**40) + ["wrong", "wrong", True, ["d", 1.5], ["V", None], ["A", []], {}]
CLASSIC_ARGUMENTS = {
    "x-expires": TIMES,
    "x-message-ttl": TIMES + [["l", 3_600_000]],
    "x-dead-letter-exchange": ["", "nowhere"],
    "x-dead-letter-routing-key": ["a", "b"],
    "x-max-length": COUNTS + [["b", 1], ["s", 2], ["l", 5]],
    "x-max-length-bytes": COUNTS,
    "x-max-priority": numbers(1, 2, 256),
    "x-overflow": ["drop-head", "reject-publish", "reject-publish-dlx"],
    "x-single-active-consumer": [True, False],
    "x-queue-type": ["classic"],
    "x-queue-leader-locator": ["client-local", "balanced"],
    "x-unknown": ["a", "b"],
}
QUEUE_ARGUMENTS = {
    **CLASSIC_ARGUMENTS,
    "x-queue-mode": ["lazy", "default"],
    "x-queue-version": numbers(2),
    "x-max-in-memory-length": COUNTS,
    "x-max-in-memory-bytes": COUNTS,
    "x-dead-letter-strategy": ["at-most-once", "at-least-once"],
    "x-delivery-limit": COUNTS,
    "x-quorum-initial-group-size": numbers(1, 3),
    "x-quorum-target-group-size": numbers(1, 3),
    "x-consumer-timeout": TIMES,
    "x-consumer-disconnected-timeout": TIMES,
    "x-delayed-retry-type": ["disabled", "failed", "returned", "all"],
    "x-delayed-retry-min": TIMES,
    "x-delayed-retry-max": TIMES,
    "x-max-age": ["1D"],
    "x-stream-max-segment-size-bytes": TIMES,
    "x-stream-filter-size-bytes": numbers(32),
    "x-initial-cluster-size": numbers(1),
}
LIMITS = {
    "x-max-length": numbers(0, 1, 2, 2, 3),
    "x-max-length-bytes": numbers(5, 10),
    "x-overflow": CLASSIC_ARGUMENTS["x-overflow"],
}
HARMLESS_ARGUMENTS = {"x-expires": TIMES, "x-message-ttl": TIMES, "x-single-active-consumer": [True]}
CONSUMER_ARGUMENTS = {
    "x-priority": numbers(-1, 1, 5, 5) + ["wrong"],
    "x-consumer-timeout": TIMES + numbers(-1) + ["wrong"],
    "x-stream-offset": ["first"],
    "x-cancel-on-ha-failover": [True],
}
HASH_ARGUMENTS = {"hash-header": ["h"], "hash-property": ["message_id", "correlation_id", "timestamp", "wrong"]}
EXCHANGE_TYPES = ["direct", "fanout", "topic", "topic", "headers"]
KEYS = ["a", "a", "b", "a.b", "a.b.c", "", "a..b"]
PATTERNS = KEYS + ["#", "#", "*", "a.*", "a.#", "#.b", "*.*.*", "#.#"]
WEIGHTS = ["2", "2", "2", "2", "0", "-1", "a"]
HEADERS = {"h": ["1", "1", ["I", 1], ["l", 1], ["V", None]], "i": [True, "2"], "x-h": ["1", "2"]}
MATCHES = {**HEADERS, "x-match": ["all", "any", "any", "all-with-x", "any-with-x", "wrong", ["I", 1]]}
RICH_HEADER = {"list": ["A", [["b", -1], ["u", 2], ["f", 0.5], ["x", "\xff\0"]]], "at": ["T", 7], "empty": {}}
PROPERTIES = {
    "content_type": ["text/plain", ""],
    "content_encoding": ["gzip"],
    "delivery_mode": [1, 2],
    "priority": [0, 1, 2, 5, 9, 200],
    "correlation_id": ["c"],
    "reply_to": ["r"],
    "expiration": ["3600000"],
    "message_id": ["m"],
    "timestamp": [0, 1_700_000_000],
    "type": ["t"],
    "user_id": ["guest"],
    "app_id": ["p"],
    "cluster_id": ["k"],
}
WRONG_PROPERTIES = [
    *({"expiration": text} for text in ("soon", "-1", "", "1.5", "999999999999999")),
    {"user_id": "other"},
    {"reply_to": "amq.rabbitmq.reply-to"},
    {"headers": {"CC": "a"}},
    {"headers": {"BCC": ["I", 1]}},
    {"headers": {"CC": ["A", [["I", 1]]]}},
]
# These end the connection in RabbitMQ, or make the two brokers part.
LAST_METHODS = [
    ("channel.open", {}),
    ("channel.flow", {"active": False}),
    ("basic.qos", {"size": 10}),
    ("basic.qos", {"count": 1, "is_global": True}),
    ("basic.recover", {"requeue": False}),
    ("basic.recover-async", {"requeue": False}),
    ("basic.qos-ok", {}),
    ("tx.commit-ok", {}),
    ("channel.flow-ok", {"active": True}),
    ("channel.close-ok", {}),
    ("connection.tune-ok", {}),
    ("queue.declare", {"queue": "transient"}),
    ("queue.declare", {"queue": "stream", "durable": True, "arguments": {"x-queue-type": "stream"}}),
]


def illegal_frames(channel):
    """Returns bytes that end a connection, by the name of what is wrong with them."""
    publish = frame(METHOD, channel, method("basic.publish", {"key": "nowhere"}))
    immediate = frame(METHOD, channel, method("basic.publish", {"immediate": True}))
    announce, qos = frame(HEADER, channel, header({}, 2)), method("basic.qos", {})
    return {
        "immediate": immediate + announce + frame(BODY, channel, b"ab"),
        "header without method": announce,
        "body without method": frame(BODY, channel, b"ab"),
        "body without header": publish + frame(BODY, channel, b"ab"),
        "method for header": publish + frame(METHOD, channel, qos),
        "method for body": publish + announce + frame(METHOD, channel, qos),
        "two headers": publish + announce + announce,
        "header of another class": publish + frame(HEADER, channel, b"\0\x32" + header({}, 0)[2:]),
        "channel not open": frame(METHOD, 20, qos),
        "method on channel 0": frame(METHOD, 0, qos),
        "body on channel 0": frame(BODY, 0, b"ab"),
        "heartbeat on a channel": frame(HEARTBEAT, channel, b""),
        "unknown frame type": frame(7, channel, b""),
        "unknown class": frame(METHOD, channel, b"\0\x63\0\x0a"),
        "unknown method": frame(METHOD, channel, b"\0\x3c\0\x63"),
        "short method": frame(METHOD, channel, qos[:-2]),
        "long method": frame(METHOD, channel, qos + b"\0"),
        "wrong frame end": frame(METHOD, channel, qos)[:-1] + b"\0",
    }
