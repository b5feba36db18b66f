"""The bridge of NATS."""
import asyncio
import threading

import nats

from brokers import HOST
from waiting import PATIENCE_S, same, until

LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()


def call(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, LOOP).result(PATIENCE_S)


class Client:
    def __init__(self, stage, broker, subject=None, queue=""):
        self.messages = []
        self.client = call(nats.connect(f"{HOST}:{broker.port}", connect_timeout=PATIENCE_S, allow_reconnect=False))
        stage.stack.callback(lambda: call(self.client.close()))
        if subject:
            self.subscription = call(self.client.subscribe(subject, queue, self.take))
            self.flush()

    async def take(self, message):
        self.messages.append(message)

    def flush(self):
        # The library's first PING can overtake what it has buffered.
        for _ in range(2):
            call(self.client.flush(PATIENCE_S))

    def publish(self, subject, numbers, **more):
        for number in numbers:
            call(self.client.publish(subject, b"%d" % number, **more))
        self.flush()

    def numbers(self, count=0):
        until(f"{count} messages", lambda: len(self.messages) >= count)
        return [int(one.data) for one in self.messages]


def a_queue_group_is_handed_over(stage):
    producer, old = Client(stage, stage.theirs), Client(stage, stage.theirs, "jobs.>", "workers")
    stage.migrate("--subject 'jobs.>' --queue workers --dry-run").report(0)
    same(stage.ours.names("queues"), [])
    migration = stage.migrate("--subject 'jobs.>' --queue workers").says("under way")
    producer.publish("jobs.a", range(300), headers={"Key": "value"})
    call(old.subscription.drain())
    producer.publish("jobs.b", range(300, 600))
    moved = migration.stop(0)["rows"]["jobs.>"]["moved"]
    assert 300 < moved < 600, f"the bridge's share was {moved}"
    new = Client(stage, stage.ours, "jobs.>", "workers")
    same(new.numbers(moved), sorted(set(range(600)) - set(old.numbers())))
    same((new.messages[0].subject, new.messages[0].headers), ("jobs.a", {"Key": "value", "x-migrated": "true"}))
    return f"{moved} of 600 by the bridge"


def replies_return_even_after_the_signal(stage):
    for line, source, target in (("", stage.theirs, stage.ours), ("--back", stage.ours, stage.theirs)):
        migration = stage.migrate(f"--subject 'jobs.>' --queue workers {line}").says("under way")
        asker, worker = Client(stage, source, "_INBOX.asker"), Client(stage, target, "jobs.>", "workers")
        asker.publish("jobs.a", [1, 2], reply="_INBOX.asker")
        same(worker.numbers(2), [1, 2])
        call(worker.subscription.drain())
        worker.publish(worker.messages[0].reply, [10])
        same(asker.numbers(1), [10])
        migration.child.terminate()
        migration.says("stopping")
        worker.publish(worker.messages[1].reply, [20])
        same(migration.report(0)["rows"]["replies"]["moved"], 2)
        same(asker.numbers(2), [10, 20])


def both_directions_make_no_loop(stage):
    migrations = [stage.migrate(f"--subject 'news.>' {line}").says("under way") for line in ("", "--back")]
    clients = [Client(stage, broker, "news.>") for broker in (stage.theirs, stage.ours)]
    for number in range(10):
        clients[number % 2].publish("news.a", [number])
        same([client.numbers(number + 1) for client in clients], [list(range(number + 1))] * 2)
    same([one.stop(0)["rows"]["news.>"]["moved"] for one in migrations], [5, 5])


SCENES = [a_queue_group_is_handed_over, replies_return_even_after_the_signal, both_directions_make_no_loop]
