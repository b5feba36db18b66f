"""What becomes of the messages of a queue."""
import datetime
import decimal

from pika import BasicProperties

from amqp_clients import QUORUM, Client
from waiting import same, until

HEADERS = {
    "text": "grüß", "number": -7, "large": 2**40, "truth": True, "nothing": None, "bytes": b"\xff\x00",
    "decimal": decimal.Decimal("1.25"), "list": [1, "two"], "table": {"inner": {"deep": 1}},
    "time": datetime.datetime(2020, 1, 2, tzinfo=datetime.timezone.utc),
}
PROPERTIES = {
    "content_type": "a/b", "content_encoding": "raw", "delivery_mode": 2, "priority": 3, "correlation_id": "c",
    "reply_to": "r", "expiration": "3600000", "message_id": "m", "timestamp": 1234, "type": "t", "app_id": "a",
}


def properties_and_keys_are_kept_there_and_back(stage):
    source, large = Client(stage, stage.theirs), bytes(range(256)) * 2000
    source.channel.confirm_delivery()
    for queue in ("one", "twö/ 2"):
        source.fill(queue, 0)
        source.channel.queue_bind(queue, "amq.topic", "a.#")
    source.channel.basic_publish("amq.topic", "a.b", large, BasicProperties(headers=HEADERS, **PROPERTIES))
    source.channel.basic_publish("", "one", b"", BasicProperties(headers={"CC": ["twö/ 2"]}, user_id="guest"))
    for line, broker, queue in (("", stage.ours, "one"), ("--back", stage.theirs, "twö/ 2")):
        stage.migrate(line).report(0)
        target = Client(stage, broker)
        same(target.ready(queue), 2)
        method, properties, body = target.get(queue)
        wanted = BasicProperties(headers={**HEADERS, "x-original-exchange": "amq.topic"}, **PROPERTIES)
        same((method.routing_key, vars(properties), body), ("a.b", vars(wanted), large))
        method, properties, body = target.get(queue)
        same((method.routing_key, properties.user_id, body), ("one", None, b""))
        same(properties.headers, {"CC": ["twö/ 2"], "x-original-user-id": "guest", "x-original-exchange": ""})


def priorities_hold_and_publishers_numbers_drop_nothing(stage):
    source = Client(stage, stage.theirs)
    source.fill("ranked", 0, {"x-max-priority": 5})
    source.channel.confirm_delivery()
    for number in range(1, 7):
        headers = {"x-publisher-id": "p", "x-publisher-seq": number}
        source.channel.basic_publish("", "ranked", str(number), BasicProperties(priority=number % 3, headers=headers))
    stage.migrate().report(0)
    target = Client(stage, stage.ours)
    same(target.get("ranked")[1].headers, {"x-original-publisher-id": "p", "x-original-publisher-seq": "2"})
    same(target.numbers("ranked"), [5, 1, 4, 3, 6])


def a_full_target_is_waited_for(stage):
    source = Client(stage, stage.theirs)
    source.fill("narrow", 20)
    stage.add_vhost(stage.ours, stage.name)
    target = Client(stage, stage.ours)
    target.fill("narrow", 0, {"x-max-length": 12, "x-overflow": "reject-publish"})
    same(stage.row(stage.migrate().says("full").stop(1), "narrow")["moved"], 12)
    nothing_is_left_behind(stage)
    migration = stage.migrate().says("full")
    same([int(target.get("narrow")[2]) for _ in range(20)], list(range(20)))
    migration.report(0)
    same((source.ready("narrow"), target.ready("narrow")), (0, 0))


def a_target_that_would_drop_the_backlog_does_not_get_it(stage):
    source = Client(stage, stage.theirs)
    source.fill("narrow", 20)
    stage.add_vhost(stage.ours, stage.name)
    Client(stage, stage.ours).fill("narrow", 0, {"x-max-length": 12})
    assert "max-length" in stage.migrate().text(1)
    same(source.ready("narrow"), 20)


def more_queues_than_connections_take_turns(stage):
    source, queues = Client(stage, stage.theirs), [f"q{number}" for number in range(70)]
    for queue in queues:
        source.fill(queue, 2)
    migration = stage.migrate("--follow").says("under way")
    target = Client(stage, stage.ours)
    for queue in queues:
        until(f"the backlog of {queue}", lambda: target.ready(queue) == 2)
    for queue in queues:
        source.publish(queue, 2)
    for queue in queues:
        until(f"another turn of {queue}", lambda: target.ready(queue) == 3)
    migration.stop(0)
    same([target.numbers(queue) for queue in queues], [[0, 1, 2]] * 70)
    nothing_is_left_behind(stage)


def a_second_migration_waits_for_the_first(stage):
    source = Client(stage, stage.theirs)
    source.fill("one", 1, QUORUM)
    first = stage.migrate("--follow")
    until("the first at work", lambda: source.ready("one") == 0)
    second, target = stage.migrate().says("another migration"), Client(stage, stage.ours)
    for number in range(1, 100):
        source.publish("one", number)
    until("all messages", lambda: target.ready("one") == 100)
    same([stage.row(report, "one")["moved"] for report in (first.stop(0), second.report(0))], [100, 0])
    same(target.numbers("one"), list(range(100)))


def nothing_is_left_behind(stage):
    for broker in (stage.theirs, stage.ours):
        same([name for name in broker.names("exchanges") if "migrate" in name], [])
        until("the end of the locks", lambda: not any("migrate" in name for name in broker.names("queues")))


SCENES = [
    properties_and_keys_are_kept_there_and_back,
    priorities_hold_and_publishers_numbers_drop_nothing,
    a_full_target_is_waited_for,
    a_target_that_would_drop_the_backlog_does_not_get_it,
    more_queues_than_connections_take_turns,
    a_second_migration_waits_for_the_first,
]
