"""amqp_jobs.py publish | work: a work queue over AMQP that survives a broker restart."""

import sys
import time
import uuid

import pika

URL = "amqp://guest:guest@127.0.0.1:5672/%2F"
PUBLISHER_ID = str(uuid.uuid4())  # New for each run, because the numbers start at 1 again.
unconfirmed = list(range(1, 21))


def publish(channel):
    channel.confirm_delivery()
    while unconfirmed:
        number = unconfirmed[0]
        headers = {"x-publisher-id": PUBLISHER_ID, "x-publisher-seq": number}
        properties = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent, headers=headers)
        # Waits for the confirm. Raises if the message is refused or reaches no queue.
        channel.basic_publish("amq.topic", "jobs.new", f"job {number}", properties, mandatory=True)
        unconfirmed.pop(0)


def work(channel):
    channel.basic_qos(prefetch_count=10)
    for delivery, _properties, body in channel.consume("work"):
        print("done:", body.decode(), flush=True)  # Your work goes here, before the ack.
        channel.basic_ack(delivery.delivery_tag)
    raise pika.exceptions.ConsumerCancelled()


role = {"publish": publish, "work": work}[sys.argv[1]]
while True:
    try:
        with pika.BlockingConnection(pika.URLParameters(URL)) as connection:
            channel = connection.channel()
            channel.queue_declare("work", durable=True)
            channel.queue_bind("work", "amq.topic", "jobs.*")
            role(channel)
        break
    except (pika.exceptions.AMQPError, OSError) as error:
        print("trying again:", repr(error), file=sys.stderr)
        time.sleep(1)
