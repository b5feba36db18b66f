"""Users, vhosts, policies, exchanges, queues and bindings: clients find what they are used to."""
from amqp_clients import QUORUM, Client
from waiting import mentions, same, until

QUEUES = {
    "plain": None,
    "quorum": {**QUORUM, "x-delivery-limit": 5},
    "lazy": {"x-queue-mode": "lazy", "x-message-ttl": 3600000, "x-dead-letter-exchange": "orders"},
    "single": {"x-single-active-consumer": True, "x-queue-type": "classic"},
}


def declare(client):
    client.channel.exchange_declare("orders", "topic", durable=True)
    for queue, arguments in QUEUES.items():
        client.fill(queue, 0, arguments)


def furnish(stage, broker, vhost):
    stage.add_vhost(broker, vhost)
    broker.api(f"users/{stage.name}", "PUT", password="old secret", tags="")
    stage.remove_later(f"users/{stage.name}")
    broker.api(f"permissions/{vhost}/{stage.name}", "PUT", configure=".*", write=".*", read=".*")
    broker.api(f"policies/{vhost}/limit", "PUT", pattern="^plain$", priority=1, definition={"max-length": 99})
    client = Client(stage, broker, vhost)
    declare(client)
    client.channel.queue_bind("plain", "orders", "new.*")
    for queue, arguments in QUEUES.items():
        client.fill(queue, 3, arguments)


def use(broker, client, vhost):
    declare(client)
    client.channel.confirm_delivery()
    client.channel.basic_publish("orders", "new.one", b"3")
    same([client.numbers(queue) for queue in QUEUES], [[0, 1, 2, 3]] + [[0, 1, 2]] * 3)
    same(broker.api(f"policies/{vhost}/limit")["definition"], {"max-length": 99})


def old_clients_work_at_the_target(stage):
    second = f"{stage.name}-second"
    furnish(stage, stage.theirs, second)
    Client(stage, stage.theirs).fill("plain", 1)
    if stage.options.mirrored:
        for name, more in (("single", {}), ("lazy", {"max-length": 50})):
            stage.theirs.api(f"policies/{second}/{name}", "PUT", pattern=name, definition={"ha-mode": "all", **more})
    report = stage.migrate().report(0)
    use(stage.ours, Client(stage, stage.ours, second, (stage.name, "old secret")), second)
    same(Client(stage, stage.ours).numbers("plain"), [0])
    if stage.options.mirrored:
        mentions(report["notes"], "no mirroring")
        same(stage.ours.api(f"policies/{second}/lazy")["definition"], {"max-length": 50})
        same(stage.ours.api(f"queues/{second}/single")["policy"], "single")
    again = stage.migrate("--definitions-only").report(0)
    same((again["definitions"], [note for note in again["notes"] if "stays as" in note]), ({}, []))


def what_was_made_here_goes_back(stage):
    second = f"{stage.name}-second"
    furnish(stage, stage.ours, second)
    report = stage.migrate("--back").report(int(stage.theirs.is_real))
    if stage.theirs.is_real:
        same([line.split(" of ")[0] for line in report["left_out"]], ["the password"])
        stage.theirs.api(f"users/{stage.name}", "PUT", password="old secret", tags="")
    use(stage.theirs, Client(stage, stage.theirs, second, (stage.name, "old secret")), second)


def a_dry_run_changes_nothing_and_a_choice_no_more_than_it_names(stage):
    source = Client(stage, stage.theirs)
    stage.add_vhost(stage.theirs, f"{stage.name}-second")
    for queue in ("orders", "other"):
        source.fill(queue, 5)
    until("statistics", lambda: [one.get("messages") for one in stage.theirs.api(f"queues/{stage.name}")] == [5, 5])
    before = [broker.api("definitions") for broker in (stage.theirs, stage.ours)]
    report = stage.migrate("--their-login guest:guest --dry-run").report(0)
    same((stage.row(report, "orders")["found"], report["definitions"]["queues"]), (5, 2))
    same([broker.api("definitions") for broker in (stage.theirs, stage.ours)], before)
    text = stage.migrate(f"--vhost {stage.name} --queues '^orders'", as_json=False).text(0)
    assert f"orders in {stage.name} 5 5 0 0 5" in " ".join(text.split()), text
    same((source.ready("other"), stage.ours.names("vhosts")), (5, ["/", stage.name]))


SCENES = [
    old_clients_work_at_the_target,
    what_was_made_here_goes_back,
    a_dry_run_changes_nothing_and_a_choice_no_more_than_it_names,
]
