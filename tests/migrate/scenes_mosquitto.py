"""Retained messages, and the bridge of MQTT."""
from mqtt_client import Client, properties
from waiting import mentions, same, until


def clear_later(stage, topics):
    if stage.theirs.is_real:
        stage.stack.callback(Client(stage, stage.theirs).retain, dict.fromkeys(topics, b""))


def follow(stage, more=""):
    return stage.migrate(f"--topic '{stage.name}/#' --follow {more}").says(f"published to {stage.name}/#: under way")


def retain_many(stage, size_bytes):
    bodies = {f"{number % 50}/{number}": b"%*d" % (size_bytes, number) for number in range(stage.options.retained)}
    clear_later(stage, bodies)
    Client(stage, stage.theirs).retain(bodies)
    return bodies


def all_retained_messages_are_copied(stage):
    bodies = retain_many(stage, 100)
    same(stage.migrate("--dry-run").report(0)["rows"]["retained in #"]["found"], len(bodies))
    row = stage.migrate().report(0)["rows"]["retained in #"]
    same((row["moved"], row["left"], row["at_target"]), (len(bodies), 0, len(bodies)))
    reader = Client(stage, stage.ours, "#")
    same({(one.retain, one.qos - int(one.payload) % 2) for one in reader.awaits(len(bodies))}, {(True, 0)})
    same(reader.latest(), bodies)
    same(stage.migrate().report(0)["rows"]["retained in #"]["moved"], 0)
    return f"{len(bodies)} messages"


def what_the_source_drops_is_not_lost_in_silence(stage):
    """Mosquitto drops what neither the socket nor its max_queued_messages has room for."""
    bodies = retain_many(stage, 4000)
    report = stage.migrate(f"--topic '{stage.name}/#'").report(0, int(stage.theirs.is_real))
    copied = report["rows"][f"retained in {stage.name}/#"]["at_target"]
    if copied != len(bodies):
        mentions(report["left_out"], "max_queued_messages")
    return f"{copied} of {len(bodies)} messages, complete: {report['complete']}"


def properties_are_kept_there_and_back(stage):
    values = {"ContentType": "a/b", "ResponseTopic": "r", "CorrelationData": b"\xff", "PayloadFormatIndicator": 1}
    values["UserProperty"] = [("k", "1"), ("k", "2")]
    ways = {"a.b/ü//*": ("", stage.theirs, stage.ours), "back": ("--back", stage.ours, stage.theirs)}
    clear_later(stage, ways)
    for topic, (line, source, target) in ways.items():
        given = properties(MessageExpiryInterval=3600, **values)
        Client(stage, source).publish(topic, b"body", 2, retain=True, properties=given)
        stage.migrate(line).report(0)
        found = Client(stage, target, topic).awaits(1)[0]
        same({name: getattr(found.properties, name) for name in values}, values)
        same((found.payload, hasattr(found.properties, "MessageExpiryInterval")), (b"body", True))


def the_bridge_is_stopped_and_resumed(stage):
    writer, reader = Client(stage, stage.theirs), Client(stage, stage.ours, "#")
    clear_later(stage, ["state"])
    migration = follow(stage).says("retained in")
    with stage.ours.process.frozen():
        for number in range(300):
            writer.publish("live", str(number), number % 2)
        migration.child.terminate()
        migration.says("stopping")
    migration.report(0)
    same(sorted(int(one.payload) for one in reader.awaits(300)), list(range(300)))
    for number in range(300, 350):
        writer.publish("state", str(number), retain=True)
    migration = follow(stage).says("retained in")
    writer.publish("live", "350")
    migration.stop(0)
    same([int(one.payload) for one in reader.awaits(351)[300:]], list(range(300, 351)))


def what_changes_during_the_copy_arrives(stage):
    writer, reader, bodies = Client(stage, stage.theirs), Client(stage, stage.ours, "state/#"), {}
    migration = stage.migrate(f"--topic '{stage.name}/#' --follow")

    def change():
        for topic in (f"state/{len(bodies)}", "state/last"):
            bodies[topic] = b"%d" % len(bodies)
            writer.publish(topic, bodies[topic], 0, retain=True)
        return "retained in" in migration.said() and "published to" in migration.said()

    until("the copy", change)
    clear_later(stage, bodies)
    until("the last value of each topic", lambda: reader.latest() == bodies)
    migration.stop(0)
    same(Client(stage, stage.ours, "state/last").awaits(1)[0].payload, bodies["state/last"])


def both_directions_make_no_loop(stage):
    clear_later(stage, ["state"])
    clients = [Client(stage, broker, "#") for broker in (stage.theirs, stage.ours)]
    clients[0].publish("state", "0", retain=True)
    migrations = [follow(stage, "--back").says("retained in"), follow(stage)]
    for number in range(1, 11):
        clients[number % 2].awaits(number)
        clients[number % 2].publish("live", str(number))
    same([one.stop(0)["rows"][f"published to {stage.name}/#"]["moved"] for one in migrations], [5, 5])
    for client in clients:
        same([int(one.payload) for one in client.awaits(11)], list(range(11)))


def what_a_stopped_bridge_misses_is_not_lost_in_silence(stage):
    follow(stage).stop(0)
    writer = Client(stage, stage.theirs)
    for number in range(1099):
        writer.client.publish(f"{stage.name}/live", str(number), 1)
    writer.publish("live", "last")
    report = follow(stage).says("retained in").stop(0, int(stage.theirs.is_real))
    moved = report["rows"][f"published to {stage.name}/#"]["moved"]
    if moved != 1100:
        mentions(report["left_out"] + [note for note in report["notes"] if "had dropped" in note], "dropped")
    return f"{moved} of 1100 messages, complete: {report['complete']}"


SCENES = [
    all_retained_messages_are_copied,
    what_the_source_drops_is_not_lost_in_silence,
    properties_are_kept_there_and_back,
    the_bridge_is_stopped_and_resumed,
    what_changes_during_the_copy_arrives,
    both_directions_make_no_loop,
    what_a_stopped_bridge_misses_is_not_lost_in_silence,
]
