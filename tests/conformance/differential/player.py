"""Plays steps against one broker, and gathers all that follows from each before the next one begins.

Channels 1 and 2 belong to the first connection, channel 3 to the second. Nothing sleeps, and no step is sent twice.
"""

import time

from . import codec
from .connection import SILENCE_S_MAX
from .notation import Notation

OBSERVER = 9
LOCKED = 405
# A classic queue of RabbitMQ tells its counts ahead of work that waits, so it is asked more often.
EXTRA_LOOKS = 2
# These move no message, unless they end a channel that reads.
STILL = ("exchange.", "queue.declare", "queue.bind", "queue.unbind", "channel.open", "channel.flow", "confirm.")
STILL += ("tx.select", "access.", "basic.qos")


def side_of(channel):
    """Returns the number of a channel's connection."""
    return int(channel == 3)


def ends_of(answer):
    """Returns the names of the events that end a channel or a connection."""
    return [event["is"] for event in answer if ".close" in event["is"]]


class Player:
    """One sequence in one broker."""

    def __init__(self, site, patience_s=0):
        self.site, self.patience_s = site, patience_s
        self.notation = Notation(site.vhost)
        self.connections = {0: site.connect()}
        self.queues = {}
        self.exchanges = set()
        self.published = {}
        self.readers = set()
        self.has_messages = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for connection in self.connections.values():
            connection.close()
        self.site.clear(self.queues, self.exchanges)

    def is_over(self):
        """Tells whether the first connection is gone. Its channels end in no fixed order, so the sequence ends."""
        return not self.connections[0].channels

    def play(self, step, is_behind=None):
        """Returns the answer to a step. What is expected and has not come after the barrier is still waited for."""
        side = side_of(step["on"])
        if side not in self.connections or not self.connections[side].channels:
            self.connections[side] = self.site.connect()
        connection, fields = self.connections[side], self.notation.spoken(step)
        self._send(connection, step, fields)
        ends = ends_of(connection.events)
        if not ends:
            self._note(connection, step, fields)
        if self.is_over() or "frames" in step:
            return self.notation.written([event for event in connection.events if event["on"] == 0])
        frees_nothing = not ends or ends == ["channel.close"] and step["on"] not in self.readers
        if step["do"].startswith(STILL) and frees_nothing:
            answer = self.notation.written(self._events())
        else:
            if ends and connection.channels and step["on"] in self.readers:
                # RabbitMQ puts back what was got only when the channel is gone, so its number is used once more.
                seen, connection.events = connection.events, []
                connection.call(step["on"], "channel.close", code=200)
                connection.events[:0] = seen
            for _ in range(0 if self.patience_s else EXTRA_LOOKS):
                self._counts()
            answer = self._barrier()
            deadline = time.monotonic() + self.patience_s
            while is_behind and is_behind(answer) and time.monotonic() < deadline:
                answer = self._barrier()
        for connection in self.connections.values():
            connection.events.clear()
        return answer

    def _send(self, connection, step, fields):
        name = step["do"]
        channel = 0 if name == "connection.close" else step["on"]
        if "frames" in step:
            connection.output += bytes.fromhex(step["frames"])
            connection.wait(channel, "connection.close")
        else:
            connection.send(channel, name, **fields)
        if "body" in step:
            connection.output += codec.content(channel, step["properties"], step["body"])
        if name + "-ok" in codec.FORMS and not fields.get("no_wait"):
            connection.wait(channel, name + "-ok", "basic.get-empty")
        elif name.endswith("-ok"):
            connection.wait(channel, "connection.close")
        else:
            _pass_channels(connection, {channel})

    def _note(self, connection, step, fields):
        name, channel = step["do"], step["on"]
        if name == "queue.declare" and not fields.get("passive"):
            replies = [event["queue"] for event in connection.events if event["is"] == "queue.declare-ok"]
            owner = side_of(channel) if fields.get("exclusive") else 0
            self.queues.setdefault(replies[0] if replies else fields["queue"], (owner, fields.get("arguments", {})))
        elif name == "exchange.declare" and not fields["exchange"].startswith("amq."):
            self.exchanges.add(fields["exchange"])
        elif name == "channel.open":
            self.published.pop(channel, None)
            self.readers.discard(channel)
        elif name in ("basic.consume", "basic.get"):
            self.readers.add(channel)
        elif name == "confirm.select":
            self.published.setdefault(channel, 0)
        elif name == "basic.publish":
            self.has_messages = True
            if channel in self.published:
                self.published[channel] += 1
                confirm = connection.wait(channel, "basic.ack", "basic.nack")
                # Only one publish is open at a time, so both values of the flag mean the same.
                if confirm and confirm["tag"] == self.published[channel]:
                    del confirm["multiple"]

    def _events(self):
        return [event for connection in self.connections.values() for event in connection.events]

    def _barrier(self):
        """Goes through queues, log, dead letters and channels, until a round finds all as the last one left it."""
        arguments = [arguments for _, arguments in self.queues.values()]
        has_letters = self.has_messages and any("x-dead-letter-exchange" in one for one in arguments)
        has_log = has_letters or any(one.get("x-queue-type") == "quorum" for one in arguments)
        deadline = time.monotonic() + SILENCE_S_MAX
        before = self._counts(), len(self._events())
        while time.monotonic() < deadline:
            if has_log:
                self._counts()
                self.site.pass_log()
            if has_letters:
                self._counts()
                self.site.pass_letters()
            counts = self._counts()
            for connection in self.connections.values():
                _pass_channels(connection, self.readers)
            after = counts, len(self._events())
            if after == before and not any(count.get("code") == LOCKED for count in counts):
                return self.notation.written(self._events() + counts)
            before = after
        raise TimeoutError("the queues did not come to rest")

    def _counts(self):
        """Asks each queue for its counts, and forgets those that are gone."""
        counts = []
        for queue, (owner, _) in list(self.queues.items()):
            connection = self.connections[owner if self.connections[owner].channels else 0]
            reply = connection.channels and connection.call(OBSERVER, "queue.declare", queue=queue, passive=True)
            if not reply:
                raise ConnectionError(f"a connection ended in a barrier: {connection.events}")
            if reply.get("code") == 404:
                del self.queues[queue]
            else:
                counts.append({**reply, "is": "counts"})
        return counts


def _pass_channels(connection, channels):
    channels = channels & connection.channels
    for channel in channels:
        connection.send(channel, "exchange.declare", exchange="amq.direct", passive=True)
    for channel in channels:
        connection.take(channel, "exchange.declare-ok")
