"""Faults are planted. `braidmq doctor` has to name the cause of each, and to forget it when it is mended."""
import contextlib
import os
import signal
import subprocess
import tempfile

from node import Node, until


def scene_a_consumer_that_never_acknowledges(stack):
    first = Node(stack)
    node = Node(stack, "--join", first.addresses["peers"], "--set", "groups.partitions=0")
    node.run("group declare jobs --class disk")
    node.run("pub amqp --queue jobs x --count 9")
    channel = node.channel()
    channel.basic_qos(prefetch_count=3)
    channel.basic_consume("jobs", lambda *_: None, consumer_tag="sleeper")
    [finding] = until("the finding", lambda: node.findings("acknowledgements"))
    [member] = node.ask("group show jobs")["members"]
    assert f"'sleeper' at {member['peer']} holds 3" in finding["what"] and finding["group"]["name"] == "jobs", finding
    assert "holds 3 unacknowledged" in node.run("group explain jobs")
    first.run(f"connection close {member['peer']}")
    until("all messages back", lambda: node.ready("jobs") == 9)
    assert not node.findings("acknowledgements")
    node.channel().basic_get("jobs")
    assert [member["protocol"] for member in node.ask("group show jobs")["members"]] == ["amqp"]


def scene_a_node_that_lags(stack):
    first = Node(stack)
    nodes = [first] + [Node(stack, "--join", first.addresses["peers"]) for _ in range(2)]
    until("three voters", lambda: all(one["votes"] for one in first.ask("cluster status")["nodes"]))
    first.run("group declare orders --class quorum")
    until("three replicas", lambda: all(one["decides_in"] >= 3 for one in first.ask("cluster status")["nodes"]))
    slow = 2 if first.ask("group show orders")["leader"] == 3 else 3
    channel = first.channel()
    nodes[slow - 1].process.send_signal(signal.SIGSTOP)
    for _ in range(300):
        channel.basic_publish("", "orders", b"x")
    assert [one["node"] for one in until("the lag", lambda: first.findings("lag"))] == [slow]
    assert f"node {slow}: it does not answer" in first.run("doctor", [1])
    assert first.ask("events")["silent_nodes"] == [slow]
    nodes[slow - 1].process.send_signal(signal.SIGCONT)
    until("its return", lambda: not first.findings("lag") and not first.findings("health"))


def scene_each_node_knows_who_the_members_of_a_replicated_group_are(stack):
    first = Node(stack)
    nodes = [first] + [Node(stack, "--join", first.addresses["peers"]) for _ in range(2)]
    first.run("group declare jobs --class quorum --bind jobs.*")
    nodes[1].channel().basic_consume("jobs", print, consumer_tag="worker")
    nodes[2].subscriber("$share/jobs/jobs/+", name="pump")
    wanted = [("amqp", "worker"), ("mqtt", "pump")]
    for node in nodes:
        until(wanted, lambda: [(one["protocol"], one["label"]) for one in node.ask("group show jobs")["members"]] == wanted)


def scene_a_filter_with_a_typing_error(stack):
    node = Node(stack)
    node.run("group declare right --bind sensors.*.heat")
    node.run("group declare wrong --bind sensros.*.heat")
    for topic in ("$share/shared/sensors/+/haet", "sensors/*/heat", "alarms/#", "sensors/8/heat"):
        node.subscriber(topic)
    assert not node.findings("filters")
    node.run("pub mqtt sensors/7/heat 21 --qos 1")
    found = sorted(one["what"].split("'")[1::2] for one in node.findings("filters"))
    assert found == [[wrong, "sensors/7/heat"] for wrong in ("sensors/*/heat", "sensors/+/haet", "sensros.*.heat")], found


def scene_a_full_disk(stack):
    node = Node(stack, disk_mb=200)
    node.run("group declare orders")
    assert not node.findings("disk")
    with contextlib.suppress(OSError), open(f"{node.folder}/ballast", "wb") as ballast:
        ballast.write(bytes(200 << 20))
    node.spawn("pub", "amqp", "--queue=orders", "x" * 100_000, "--count=600", "--server", node.addresses["any"])
    until("the finding", lambda: [one for one in node.findings("disk") if one["severity"] == "failure"])
    assert "the disk is full" in node.run("status", [1])
    os.remove(f"{node.folder}/ballast")
    until("room", lambda: not node.findings("disk"))


def scene_a_queue_that_nobody_reads(stack):
    node = Node(stack)
    node.run("group declare forgotten")
    assert not node.findings("readers")
    node.run("pub amqp --queue forgotten x --count 4")
    assert "group forgotten: nobody reads it, and it holds 4" in node.run("doctor")
    node.run("doctor --strict", [1])


def scene_a_certificate_that_ends_and_a_node_that_is_gone(stack):
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    making = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -days 3 -keyout key -out certificate"
    subprocess.run(making.split(), cwd=folder, check=True, capture_output=True)
    settings = [f"tls.{name}_file={folder}/{name}" for name in ("certificate", "key")]
    settings += [f"listen.{name}=off" for name in ("amqps", "mqtts", "wss")]
    node = Node(stack, *(f"--set={setting}" for setting in settings))
    assert "expires in" in until("the finding", lambda: node.findings("certificates"))[0]["what"]
    node.process.kill()
    node.process.wait()
    assert "cannot connect" in node.ask("doctor", [1])["findings"][0]["what"]
