"""Clients of AMQP. The body of a numbered message is its number, padded to 100 bytes."""
import contextlib
import threading

import pika
from pika.adapters.utils.connection_workflow import AMQPConnectorException

from brokers import HOST
from waiting import PATIENCE_S, until

PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUORUM = {"x-queue-type": "quorum"}
BROKEN = (pika.exceptions.AMQPError, AMQPConnectorException, OSError)


class Client:
    def __init__(self, stage, broker, vhost=None, login=("guest", "guest")):
        where = pika.ConnectionParameters(HOST, broker.port, vhost or stage.name, pika.PlainCredentials(*login))
        where.heartbeat = 0
        self.channel = pika.BlockingConnection(where).channel()
        if not isinstance(threading.current_thread(), Live):
            stage.stack.callback(self.close)

    def close(self):
        with contextlib.suppress(*BROKEN):
            self.channel.connection.close()

    def publish(self, queue, number):
        self.channel.basic_publish("", queue, b"%100d" % number, PERSISTENT)

    def fill(self, queue, count, arguments=None, **flags):
        self.channel.queue_declare(queue, durable=True, arguments=arguments, **flags)
        for number in range(count):
            self.publish(queue, number)
        until(f"{count} messages in {queue}", lambda: self.ready(queue) >= count)

    def ready(self, queue):
        return self.channel.queue_declare(queue, passive=True).method.message_count

    def get(self, queue):
        return until(f"a message in {queue}", lambda: (got := self.channel.basic_get(queue, True))[0] and got)

    def numbers(self, queue):
        """Takes all that waits."""
        return [int(self.get(queue)[2]) for _ in range(self.ready(queue))]


class Live(threading.Thread):
    """A client that works until it is stopped."""

    def __init__(self, stage, broker, queue):
        super().__init__(daemon=True)
        self.connect, self.queue, self.stopping = lambda: Client(stage, broker), queue, threading.Event()
        stage.stack.callback(self.stop)
        self.start()

    def stop(self):
        self.stopping.set()
        self.join(PATIENCE_S)


class Producer(Live):
    """All numbers below `confirmed` are the broker's."""

    def __init__(self, stage, queue, first):
        self.confirmed = first
        super().__init__(stage, stage.theirs, queue)

    def run(self):
        with contextlib.closing(self.connect()) as client:
            client.channel.confirm_delivery()
            while not self.stopping.wait(0.01):
                client.publish(self.queue, self.confirmed)
                self.confirmed += 1


class Consumer(Live):
    """Connects again and again. `arrivals` has each number, and whether it had one of the two flags."""

    def __init__(self, stage, broker, queue, prefetch=200, work_s=0):
        self.arrivals, self.prefetch, self.work_s = [], prefetch, work_s
        super().__init__(stage, broker, queue)

    def run(self):
        while not self.stopping.wait(0.1):
            with contextlib.suppress(*BROKEN), contextlib.closing(self.connect()) as client:
                client.channel.basic_qos(prefetch_count=self.prefetch)
                client.channel.basic_consume(self.queue, self.take)
                while not self.stopping.wait(self.work_s):
                    client.channel.connection.process_data_events(0.1)

    def take(self, channel, method, properties, body):
        is_flagged = method.redelivered or (properties.headers or {}).get("x-migration-redelivered") is True
        self.arrivals.append((int(body), is_flagged))
        channel.basic_ack(method.delivery_tag)
