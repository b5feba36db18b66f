"""mqtt_jobs.py publish | work: a work queue over MQTT 5 that survives a broker restart."""

import os
import queue
import sys
import time
import uuid

from paho.mqtt.client import CallbackAPIVersion, Client, MQTTv5
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties


def new_client(client_id):
    client = Client(CallbackAPIVersion.VERSION2, client_id, protocol=MQTTv5)
    session = Properties(PacketTypes.CONNECT)
    session.SessionExpiryInterval = 3600
    client.connect_async("127.0.0.1", 1883, clean_start=False, properties=session)
    return client


def publish():
    publisher_id = str(uuid.uuid4())  # New for each run, because the numbers start at 1 again.
    client, answers = new_client(publisher_id), queue.Queue()
    client.on_publish = lambda _client, _data, _id, reason, _properties: answers.put(reason)
    client.loop_start()  # Reconnects, and resends whatever has no PUBACK yet.
    for number in range(1, 21):
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty = [("x-publisher-id", publisher_id), ("x-publisher-seq", str(number))]
        while True:
            client.publish("jobs/new", f"job {number}", qos=1, properties=properties)
            reason = answers.get()
            if reason == "Success":  # A PUBACK can also say "refused" or "no subscribers".
                break
            print("trying again:", reason, file=sys.stderr)
            time.sleep(1)
    client.disconnect()
    client.loop_stop()


def handle(_client, _data, message):
    print("done:", message.payload.decode(), flush=True)  # Your work goes here. Paho acks when this returns.


def work():
    client = new_client(os.environ.get("WORKER", "worker-1"))
    client.on_connect = lambda *_: client.subscribe("$share/work/jobs/+", qos=1)
    client.on_message = handle
    client.loop_forever(retry_first_connection=True)


{"publish": publish, "work": work}[sys.argv[1]]()
