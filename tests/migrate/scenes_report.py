"""A migration does not call itself complete while the source has something."""
from amqp_clients import Client
from waiting import mentions, same, until


def a_message_that_a_client_holds_is_reported(stage):
    source = Client(stage, stage.theirs)
    source.fill("held", 3)
    source.channel.basic_get("held")
    same(stage.row(stage.migrate().report(1), "held")["left"], 1)


def a_queue_that_came_later_is_reported(stage):
    source = Client(stage, stage.theirs)
    source.fill("early", 1)
    migration = stage.migrate("--follow").says("under way")
    target = Client(stage, stage.ours)
    until("the first queue", lambda: target.ready("early"))
    source.fill("late", 2)
    mentions(migration.stop(1)["left_out"], "queue late")
    stage.migrate().report(0)
    same(target.numbers("late"), [0, 1])


def queues_that_stay_are_reported(stage):
    source = Client(stage, stage.theirs)
    queues = {"private": {"exclusive": True}, "passing": {"auto_delete": True}}
    if stage.theirs.is_real:
        queues["stream"] = {"arguments": {"x-queue-type": "stream"}}
    for queue, flags in queues.items():
        source.fill(queue, 2, **flags)
    report = stage.migrate().report(1)
    for queue in queues:
        mentions(report["left_out"], f"messages of queue {queue}")
        same(source.ready(queue), 2)
    same(stage.ours.names("queues"), [])


def mistakes_have_exit_codes(stage):
    assert f":{stage.theirs.port}" in stage.migrate("--their-login guest:wrong").text(1)
    assert f":{stage.ours.port}" in stage.migrate("--login guest:wrong").text(1)
    assert "no vhost" in stage.migrate("--vhost nowhere").text(1)
    stage.migrate("--queues '('").text(2)
    stage.ours.process.kill()
    assert "cannot connect" in stage.migrate().text(1)


SCENES = [
    a_message_that_a_client_holds_is_reported,
    a_queue_that_came_later_is_reported,
    queues_that_stay_are_reported,
    mistakes_have_exit_codes,
]
