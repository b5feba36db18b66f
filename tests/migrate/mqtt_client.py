"""A client of MQTT 5 whose topics are below the scene's name."""
import threading

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from brokers import HOST
from waiting import PATIENCE_S, until


def properties(packet=PacketTypes.PUBLISH, **values):
    made = Properties(packet)
    for name, value in values.items():
        setattr(made, name, value)
    return made


class Client:
    def __init__(self, stage, broker, topic=None):
        self.prefix, self.messages, self.subscribed = f"{stage.name}/", [], threading.Event()
        self.client = paho.Client(paho.CallbackAPIVersion.VERSION2, protocol=paho.MQTTv5, reconnect_on_failure=False)
        self.client.on_message = lambda _client, _data, message: self.messages.append(message)
        self.client.on_subscribe = lambda *_: self.subscribed.set()
        self.client.connect(HOST, broker.port, properties=properties(PacketTypes.CONNECT, ReceiveMaximum=65535))
        self.client.loop_start()
        stage.stack.callback(self.client.disconnect)
        until("CONNACK", self.client.is_connected)
        if topic:
            self.client.subscribe(self.prefix + topic, 1)
            assert self.subscribed.wait(PATIENCE_S), "no SUBACK"

    def publish(self, topic, body, qos=1, **more):
        sent = self.client.publish(self.prefix + topic, body, qos, **more)
        sent.wait_for_publish(PATIENCE_S)
        assert sent.is_published(), f"no PUBACK for {topic}"

    def retain(self, bodies):
        """With QoS 0 and 1 in turn."""
        for number, (topic, body) in enumerate(bodies.items()):
            self.client.publish(self.prefix + topic, body, number % 2, retain=True)
            if number % 30 == 0:
                self.publish("read", b"")
        self.publish("read", b"")

    def awaits(self, count):
        until(f"{count} messages", lambda: len(self.messages) >= count)
        return self.messages

    def latest(self):
        return {one.topic.removeprefix(self.prefix): one.payload for one in list(self.messages)}
