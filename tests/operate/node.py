"""A node of a scene's own, its command line, and clients of it. All of it ends with the scene's stack."""
import base64
import json
import os
import queue
import shlex
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.request

import paho.mqtt.client as paho
import pika

BINARY = os.environ["BRAIDMQ"]
PATIENCE_S = 90
LISTENERS = ("listen", "amqp-listen", "mqtt-listen", "nats-listen", "http-listen", "cluster-listen")


def until(what, look):
    """The first true thing that `look` returns."""
    end = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < end, f"did not come: {what}"
        time.sleep(0.2)
    return found


class Node:
    def __init__(self, stack, *flags, disk_mb=None):
        self.stack, self.flags, self.addresses = stack, flags, {}
        self.folder = stack.enter_context(tempfile.TemporaryDirectory())
        if disk_mb:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={disk_mb}m", "braidmq", self.folder], check=True)
            stack.callback(subprocess.run, ["umount", "--lazy", self.folder])
        self.start()

    def start(self):
        free = [f"--{name}=127.0.0.1:0" for name in LISTENERS]
        self.process = self.spawn("serve", f"--data-dir={self.folder}/data", "--log-level=error", *free, *self.flags)
        for line in self.lines(self.process.stdout, "ready"):
            if line.startswith("listening"):
                _, name, self.addresses[name] = line.split()
        self.port = int(self.addresses["any"].split(":")[1])

    def lines(self, stream, last):
        """The lines of a process before the one that has `last` in it."""
        lines = queue.Queue()
        threading.Thread(target=lambda: [lines.put(line) for line in stream], daemon=True).start()
        while last not in (line := lines.get(timeout=PATIENCE_S)):
            yield line

    def spawn(self, *words, stderr=None):
        process = subprocess.Popen([BINARY, *words], stdout=subprocess.PIPE, stderr=stderr, text=True)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def run(self, line, codes=(0,)):
        """What `braidmq LINE` prints when it is aimed at this node."""
        words = shlex.split(line)
        words += ["--server", self.addresses["any"]] if words[0] in ("pub", "sub", "bench") else []
        environment = {**os.environ, "BRAIDMQ_HTTP": self.addresses["http"]}
        done = subprocess.run([BINARY, *words], env=environment, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode in codes, f"{line}: {done}"
        return done.stdout if "--json" in words else done.stdout + done.stderr

    def ask(self, line, codes=(0,)):
        return json.loads(self.run(f"{line} --json", codes))

    def ready(self, group):
        return self.ask(f"group show {group}")["ready"]

    def findings(self, check):
        return [one for one in self.ask("doctor", (0, 1))["findings"] if one["check"] == check]

    def status_of(self, method, path, body=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        headers["Authorization"] = "Basic " + base64.b64encode(b"guest:guest").decode()
        request = urllib.request.Request(f"http://{self.addresses['http']}{path}", body, headers, method=method)
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S).status
        except urllib.error.HTTPError as error:
            return error.code

    def channel(self, user="guest", password="guest"):
        login = pika.PlainCredentials(user, password)
        where = pika.ConnectionParameters("127.0.0.1", self.port, credentials=login, heartbeat=0)
        channel = pika.BlockingConnection(where).channel()
        channel.confirm_delivery()
        # A connection that nobody refers to would be closed.
        self.stack.callback(lambda: channel)
        return channel

    def subscriber(self, topic, name=""):
        """The messages that an MQTT client gets."""
        messages, subscribed = queue.Queue(), threading.Event()
        client = paho.Client(paho.CallbackAPIVersion.VERSION2, name, protocol=paho.MQTTv5, reconnect_on_failure=False)
        client.on_message = lambda _client, _data, message: messages.put(message)
        client.on_subscribe = lambda *_: subscribed.set()
        client.connect("127.0.0.1", self.port)
        client.subscribe(topic, 1)
        client.loop_start()
        self.stack.callback(client.disconnect)
        assert subscribed.wait(PATIENCE_S)
        return messages
