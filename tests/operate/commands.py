"""What commands do is looked at with clients, and in the event log."""
import json
import subprocess

import pika
from node import PATIENCE_S, Node, until


def bodies(channel, queue):
    return list(iter(lambda: channel.basic_get(queue, auto_ack=True)[2], None))


def scene_groups_are_declared_purged_and_deleted(stack):
    node = Node(stack)
    node.run("group declare short --class memory --bind jobs.* --arg x-max-length=3")
    node.run("group declare long --bind jobs.*")
    node.run("pub mqtt jobs/1 x --qos 1 --count 5")
    top = [(one["name"], one["class"], one["ready"]) for one in node.ask("top")["groups"]]
    assert top == [("long", "disk", 5), ("short", "memory", 3)], top
    assert node.ask("status")["summary"]["ready"] == 8
    assert "--force" in node.run("group delete long", [1])
    assert node.ask("group purge long")["messages"] == 5
    node.run("group delete long")
    node.run("group delete short --force")
    assert node.ask("group list")["groups"] == []
    node.run("group purge long", [1])
    node.run("group move long", [2])


def scene_a_move_keeps_order_and_stops_at_a_full_group(stack):
    node = Node(stack)
    node.run("group declare from --class quorum")
    node.run("group declare to --class disk --arg x-max-length=5")
    channel, sent = node.channel(), [b"%d" % number for number in range(9)]
    forged = {"x-death": [{"queue": "to", "reason": "rejected", "count": 1, "exchange": "", "routing-keys": ["to"]}]}
    for body in sent:
        channel.basic_publish("", "from", body, pika.BasicProperties(headers=forged))
    assert "no queue 'nowhere'" in node.run("group move from --to nowhere", [1])
    node.run("group move from --to from", [1])
    assert "no dead letter" in node.run("group move from --back", [1])
    assert node.ask("group move from --to to --count 2")["messages"] == 2
    assert node.ask("group move from --to to", [1])["messages"] == 3
    assert (bodies(channel, "to"), bodies(channel, "from")) == (sent[:5], sent[5:])


def scene_a_dead_letter_goes_back_with_its_topic_although_its_number_is_known(stack):
    node = Node(stack)
    node.run("group declare dead")
    node.run("group declare work --bind jobs.* --arg x-dead-letter-exchange= --arg x-dead-letter-routing-key=dead")
    node.run("pub mqtt jobs/1 again --qos 1 --header x-publisher-id=p --header x-publisher-seq=1")
    channel = node.channel()
    channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
    channel.close()
    until("the dead letter", lambda: "1 dead letters of work" in node.run("doctor"))
    node.process.terminate()
    node.process.wait(PATIENCE_S)
    node.start()
    worker = node.subscriber("$share/work/jobs/+")
    node.run("group move dead --back")
    message = worker.get(timeout=PATIENCE_S)
    assert (message.topic, message.payload, node.ready("dead")) == ("jobs/1", b"again", 0)


def scene_a_move_needs_the_rights_to_read_and_to_write(stack):
    node = Node(stack)
    node.run("group declare from")
    node.run("group declare to")
    node.run("pub amqp --queue from x")
    for user, rights in (("reader", "--read .* --write ^$"), ("writer", "--read ^$ --write .*")):
        node.run(f"user add {user} --password x {rights}")
        node.run(f"user tag {user} management")
        assert "refused" in node.run(f"group move from --to to --login {user}:x", [1])
    node.run("events --login reader:x", [1])
    assert node.ready("from") == 1
    node.run("user tag reader monitoring")
    node.run("events --login reader:x")
    node.run("export --login reader:x", [1])


def scene_who_deleted_a_queue_is_known_after_a_restart(stack):
    node = Node(stack)
    node.run("user add ada --password secret")
    node.run("group declare orders")
    node.run("group declare brief --arg x-expires=100")
    node.channel("ada", "secret").queue_delete("orders")
    assert "x-expires" in until("the expiry", lambda: node.ask("events deleted brief")["events"])[0]["user"]
    node.process.kill()
    node.process.wait()
    node.start()
    found = [(one["action"], one["user"], one["peer"][:9]) for one in node.ask("events orders")["events"]]
    assert found == [("group.deleted", "ada", "127.0.0.1"), ("group.declared", "guest", "127.0.0.1")], found
    assert node.ask("events user.added ada")["events"][0]["user"] == "(this machine)"
    assert "secret" not in node.run("events")


def scene_policies_apply_and_are_cleared(stack):
    node = Node(stack)
    node.run("group declare jobs")
    node.run("policy set short ^jobs max-length=2")
    node.run("pub amqp --queue jobs x --count 5")
    assert node.ready("jobs") == 2
    assert "at its length limit of 2" in node.run("doctor")
    assert node.ask("policy list")["policies"][0]["definition"] == {"max-length": 2}
    assert "max-lenght" in node.run("policy set wrong . max-lenght=2", [1])
    node.run("policy clear short")
    assert node.run("policy list") == "no policies\n"


def scene_connections_are_listed_by_name_and_closed(stack):
    node = Node(stack)
    node.subscriber("a", name="pump-7")
    channel = node.channel()
    assert "pump-7" in node.run("connection list")
    node.run("connection close 127.0.0.1:1", [1])
    node.run("connection close --user guest")
    try:
        channel.connection.sleep(PATIENCE_S)
    except pika.exceptions.ConnectionClosedByBroker:
        return
    raise AssertionError("the client stayed")


def scene_bench_logs_in_with_each_protocol(stack):
    node = Node(stack, "--set=access.anonymous=false", "--set=access.guest=false")
    node.run("user add ada --password x")
    lines = node.run("bench A1-2000 M2-5000 N1 --login ada:x --warm-up 0 --seconds 1 --json").splitlines()
    assert [json.loads(line)["scene"] for line in lines] == ["A1-2000", "M2-5000", "N1"]
    assert node.ask("group show bench-load")["acknowledged_total"] > 0
    node.run("bench M1 --login ada:wrong", [1])


def scene_bash_completes(stack):
    script = Node(stack).run("completion bash")
    script += 'COMP_WORDS=(braidmq group mo) COMP_CWORD=2; _braidmq braidmq mo group; echo "${COMPREPLY[@]}"'
    assert subprocess.run(["bash"], input=script, text=True, capture_output=True).stdout == "move\n"


def scene_pages_of_other_sites_are_refused(stack):
    node = Node(stack)
    assert node.status_of("POST", "/api/definitions", b"{}", Origin=f"http://{node.addresses['http']}") == 204
    assert node.status_of("POST", "/api/definitions", b"{}", Origin="http://evil.example") == 401
    assert node.status_of("POST", "/api/definitions", b"{}", Sec_Fetch_Site="same-site") == 401
    assert node.status_of("GET", "/api/users", Host="evil.example", User_Agent="Mozilla/5.0") == 401
    assert node.status_of("GET", "/v1/users", Host="evil.example", User_Agent="Mozilla/5.0") == 403
