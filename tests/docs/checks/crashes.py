"""Takes a publisher and a worker through two `kill -9` of the broker, each at the worst moment.

They reach the broker through a relay, which loses chosen bytes just before the kill:

1. Job 7 never reaches the broker. It arrives only if the publisher sends it again.
2. Job 14 reaches the broker, but its delivery and its confirm are lost. With AMQP and MQTT the publisher's second try
   must be dropped as a duplicate, so the job arrives only if the broker was still waiting for the worker's ack.
"""

import asyncio
import contextlib
import re
import subprocess
import urllib.request

from suites import sandbox

from . import isolation

JOBS = [f"done: job {number}" for number in range(1, 21)]
PORT_OFFSET, PATIENCE_S = 100, 90


class Relay:
    def __init__(self, port):
        self.port = port
        self.lost = {what: asyncio.Event() for what in ("publish", "delivery", "confirm")}

    async def serve(self, from_client, to_client):
        """Once something is lost on a connection, so is all that follows it in that direction."""
        is_mute = is_deaf = has_published = False

        def passes_up(data):
            nonlocal is_mute, has_published
            has_published |= b"job 14" in data
            is_mute |= b"job 7" in data and self.lose_once("publish")
            return not is_mute

        def passes_down(data):
            nonlocal is_deaf
            is_deaf |= b"job 14" in data and self.lose_once("delivery")
            is_deaf |= has_published and self.lose_once("confirm")
            return not is_deaf

        with contextlib.closing(to_client), contextlib.suppress(OSError, asyncio.CancelledError):
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self.port + PORT_OFFSET)
            await asyncio.gather(copy(from_client, to_node, passes_up), copy(from_node, to_client, passes_down))

    def lose_once(self, what):
        is_first = not self.lost[what].is_set()
        self.lost[what].set()
        return is_first

    async def listen(self):
        return await asyncio.start_server(self.serve, "127.0.0.1", self.port)


async def copy(reader, writer, passes):
    with contextlib.closing(writer):
        while data := await reader.read(1 << 16):
            if passes(data):
                writer.write(data)


async def within(what, awaitable):
    try:
        return await asyncio.wait_for(awaitable, PATIENCE_S)
    except TimeoutError:
        raise TimeoutError(f"waited in vain for {what}") from None


def metric(name):
    address = f"http://127.0.0.1:{sandbox.PORTS['http'] + PORT_OFFSET}/metrics"
    with urllib.request.urlopen(address, timeout=PATIENCE_S) as page:
        return int(re.search(rf"^braidmq_messages_{name} (\d+)", page.read().decode(), re.MULTILINE)[1])


async def until(condition):
    while not condition():
        await asyncio.sleep(0.1)


async def scene(protocol, command, folder):
    def start_node():
        return asyncio.to_thread(isolation.start_node, "--port-offset", str(PORT_OFFSET))

    def start(role, **streams):
        return subprocess.Popen(f"exec {command} {role}", shell=True, cwd=folder, **streams)

    def done():
        with open("worker.txt", encoding="utf-8") as lines:
            return list(dict.fromkeys(re.findall(r"^done: .*", lines.read(), re.MULTILINE)))

    relay, has_confirms = Relay(sandbox.PORTS[protocol]), protocol != "nats"
    if not has_confirms:
        relay.lost["confirm"].set()
    node, listener = await start_node(), await relay.listen()
    # The publisher goes first: it must not take "nobody is listening" for success.
    publisher = start("publish")
    await within("the first publish", until(lambda: metric("published_total")))
    with open("worker.txt", "w", encoding="utf-8") as output:
        start("work", stdout=output)
    for losses in (["publish"], ["delivery", "confirm"]):
        for what in losses:
            await within(f"the {what} that is to be lost", relay.lost[what].wait())
        listener.close()
        node.kill()
        node.wait()
        node, listener = await start_node(), await relay.listen()
    await within("the publisher's end", until(lambda: publisher.poll() is not None))
    if publisher.returncode:
        return f"the publisher ended with {publisher.returncode}"
    await within("the last job", until(lambda: JOBS[-1] in done()))
    await within("the worker's acks", until(lambda: metric("ready") + metric("unacked") == 0))
    if done() != JOBS:
        return f"jobs are missing or out of order: {done()}"
    return "job 14 was not known as a duplicate" if has_confirms and not metric("dropped_duplicate_total") else None


def survive(protocol, command, folder):
    try:
        return asyncio.run(scene(protocol, command, folder))
    except TimeoutError as error:
        return str(error)
