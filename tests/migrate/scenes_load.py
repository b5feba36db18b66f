"""The promise: with a backlog and live clients, through stops and crashes, none is lost, none comes twice without a
flag, and each queue keeps its order."""
from amqp_clients import QUORUM, Client, Consumer, Producer
from waiting import same, until

QUEUES = {"classic": None, "quorum": QUORUM, "shared": None}


class Load:
    def __init__(self, stage):
        self.source, self.each = Client(stage, stage.theirs), -(-stage.options.messages // len(QUEUES))
        if stage.options.mirrored:
            definition = {"ha-mode": "all", "ha-sync-mode": "automatic"}
            stage.theirs.api(f"policies/{stage.name}/ha", "PUT", pattern="classic|shared", definition=definition)
        for queue, arguments in QUEUES.items():
            self.source.fill(queue, self.each, arguments)
            if stage.options.mirrored and not arguments:
                path = f"queues/{stage.name}/{queue}"
                until("a mirror", lambda: stage.theirs.api(path).get("synchronised_slave_nodes"))
        stage.migrate("--definitions-only").report(0)
        self.producers = [Producer(stage, queue, self.each) for queue in QUEUES]
        self.consumers = [Consumer(stage, stage.ours, queue) for queue in QUEUES]
        self.straggler = Consumer(stage, stage.theirs, "shared", prefetch=1, work_s=0.05)
        until("a message for the consumer at the source", lambda: self.straggler.arrivals)

    def moves_until(self, share):
        """Until every queue has moved on, and one has no more than this share of its backlog at the source."""
        before = [(one, len(one.arrivals)) for one in self.consumers]
        until("messages at the target", lambda: all(len(one.arrivals) > count for one, count in before))
        until("a shorter backlog", lambda: min(map(self.source.ready, QUEUES)) <= self.each * share)

    def produces(self):
        before = [(one, one.confirmed) for one in self.producers]
        until("confirms", lambda: all(one.confirmed > count + 20 for one, count in before))

    def arrived(self):
        return sum(len(one.arrivals) for one in self.consumers)

    def twice(self):
        return sum(len(some) - len(dict(some)) for some in [list(one.arrivals) for one in self.consumers])

    def judge(self, target):
        for producer, consumer in zip(self.producers, self.consumers):
            last = producer.confirmed
            target.publish(consumer.queue, last)
            until(f"the end of {consumer.queue}", lambda: consumer.arrivals[-1][0] == last)
            elsewhere = self.straggler.arrivals if consumer.queue == "shared" else []
            same((consumer.queue, faults(last + 1, consumer.arrivals, elsewhere)), (consumer.queue, {}))


def faults(count, arrivals, elsewhere):
    seen, unflagged, disordered, last = set(), [], [], -1
    plain_elsewhere = {number for number, is_flagged in elsewhere if not is_flagged}
    for number, is_flagged in arrivals:
        if not is_flagged and (number in seen or number in plain_elsewhere):
            unflagged.append(number)
        if number not in seen:
            disordered += [(last, number)] if number < last else []
            last = number
        seen.add(number)
    lost = sorted(set(range(count)) - seen - set(dict(elsewhere)))
    found = {"lost": lost, "unflagged": unflagged, "disordered": disordered}
    return {name: numbers for name, numbers in found.items() if numbers}


def stop_and_resume(stage, load):
    moved = 0
    for share in (0.9, 0.75):
        migration = stage.migrate("--follow")
        load.moves_until(share)
        report = migration.stop(1)
        assert "consumers" in stage.row(report, "shared")["trouble"], report
        moved += sum(row["moved"] for row in report["rows"].values())
        until("what was reported as moved", lambda: load.arrived() >= moved)
        same((load.arrived(), load.twice()), (moved, 0))


def crash(stage, load):
    """The target stands still before each kill, so that there are messages under way."""
    migration = stage.migrate("--follow")
    load.moves_until(0.55)
    with stage.ours.process.frozen():
        load.produces()
        migration.kill()
    migration = stage.migrate("--follow").says("under way")
    until("the bridge", lambda: load.source.channel.queue_declare("classic", passive=True).method.consumer_count)
    load.moves_until(0.3)
    with stage.ours.process.frozen():
        load.produces()
        stage.ours.process.kill()
    stage.ours.start()
    load.moves_until(0.1)
    return migration


def under_load_through_stops_and_crashes(stage):
    planted = faults(4, [(1, False), (0, False), (0, True), (1, False), (2, False)], [(2, False)])
    same(planted, {"lost": [3], "unflagged": [1, 2], "disordered": [(1, 0)]})
    load = Load(stage)
    stop_and_resume(stage, load)
    migration = crash(stage, load)
    for client in (load.straggler, *load.producers):
        client.stop()
    until("an empty source", lambda: not any(map(load.source.ready, QUEUES)))
    for consumer, producer in zip(load.consumers[:2], load.producers):
        until("the last message", lambda: (producer.confirmed - 1) in dict(list(consumer.arrivals)))
    flagged = sum(row["flagged"] for row in migration.stop(0)["rows"].values())
    assert flagged, "the crashes met no message"
    load.judge(Client(stage, stage.ours))
    same([name for name in stage.ours.names("exchanges") if "migrate" in name], [])
    total, stayed = sum(one.confirmed for one in load.producers), len(load.straggler.arrivals)
    return f"{total} messages, {stayed} consumed at the source, {flagged} flagged by the bridge, {load.twice()} twice"


def stops_keep_the_order_of_quorum_queues(stage):
    """RabbitMQ 3 puts at the end of the queue what is on its way at a cancel. Some queues are long, some run dry."""
    source = Client(stage, stage.theirs)
    backlogs = {f"q{number}": number % 2 * 6000 for number in range(6)} if stage.theirs.is_real else {"q": 0}
    for queue, count in backlogs.items():
        source.fill(queue, count, QUORUM)
    stage.migrate("--definitions-only").report(0)
    target, producers = Client(stage, stage.ours), [Producer(stage, *one) for one in backlogs.items()]
    for _ in range(5 if stage.theirs.is_real else 1):
        before, migration = {queue: target.ready(queue) for queue in backlogs}, stage.migrate("--follow")
        until("messages at the target", lambda: all(target.ready(queue) > before[queue] for queue in backlogs))
        migration.stop(0, 1)
    for producer in producers:
        producer.stop()
    stage.migrate().report(0)
    for producer in producers:
        consumer, count = Consumer(stage, stage.ours, producer.queue), producer.confirmed
        until(f"all of {producer.queue}", lambda: len(consumer.arrivals) >= count)
        same(faults(count, [(number, False) for number, _ in consumer.arrivals], []), {})


SCENES = [under_load_through_stops_and_crashes, stops_keep_the_order_of_quorum_queues]
