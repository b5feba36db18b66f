"""One AMQP connection on a raw socket. It answers closes, and keeps all that comes until somebody takes it."""

import contextlib
import socket
import struct

from . import codec

SILENCE_S_MAX = 60
CAPABILITIES = {"consumer_cancel_notify": True, "publisher_confirms": True, "basic.nack": True}


class Connection:
    """A connection that is logged in as guest."""

    def __init__(self, address, vhost):
        self.socket = socket.create_connection(address, SILENCE_S_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.output = b"AMQP\0\0\x09\x01"
        self.events = []
        self.channels = {0}
        self.take(0, "connection.start")
        login = {"mechanism": "PLAIN", "response": "\0guest\0guest", "locale": "en_US"}
        self.send(0, "connection.start-ok", properties={"capabilities": CAPABILITIES}, **login)
        self.take(0, "connection.tune")
        self.send(0, "connection.tune-ok", channels=codec.CHANNELS_MAX, frame=codec.FRAME_BYTES_MAX)
        self.demand(0, "connection.open", vhost=vhost)

    def send(self, channel, name, **fields):
        """Notes a method. It leaves with the next wait."""
        self.output += codec.frame(codec.METHOD, channel, codec.method(name, fields))
        if name == "channel.open":
            self.channels.add(channel)

    def wait(self, channel, *names):
        """Returns the first event of one of these names, or nothing if the channel ends without one."""
        while True:
            for event in self.events:
                if event["on"] == channel and event["is"] in names:
                    return event
            if channel not in self.channels:
                return None
            try:
                self._flush()
                self._receive()
            except TimeoutError:
                self._end()
                raise TimeoutError(f"no {' or '.join(names)} came on channel {channel}") from None
            except (ConnectionError, EOFError):
                self.events.append({"on": 0, "is": "socket.closed"})
                self._end()

    def take(self, channel, *names):
        """Waits for an event, and keeps it out of the transcript."""
        event = self.wait(channel, *names)
        if event:
            self.events.remove(event)
        return event

    def call(self, channel, name, **fields):
        """Returns the reply to a method, or the close of its channel. The channel is opened if it is not open."""
        if channel not in self.channels:
            self.send(channel, "channel.open")
            self.take(channel, "channel.open-ok")
        self.send(channel, name, **fields)
        return self.take(channel, name + "-ok", "channel.close")

    def demand(self, channel, name, **fields):
        """Calls a method that must not fail."""
        reply = self.call(channel, name, **fields)
        if not reply or reply["is"] != name + "-ok":
            raise ConnectionError(f"{name} was refused: {reply or self.events}")

    def close(self):
        """Ends the connection in order, if it is still there."""
        if self.channels:
            self.call(0, "connection.close", code=200)

    def _flush(self):
        output, self.output = self.output, b""
        if output:
            self.socket.sendall(output)

    def _end(self):
        with contextlib.suppress(ConnectionError):
            self._flush()
        self.channels.clear()
        self.input.close()
        self.socket.close()

    def _frame(self, expected_kind):
        start = self.input.read(7)
        if len(start) < 7:
            raise EOFError
        kind, channel, size_bytes = struct.unpack(">BHI", start)
        rest = self.input.read(size_bytes + 1)
        if kind != expected_kind or rest[size_bytes:] != b"\xce" or size_bytes + 8 > codec.FRAME_BYTES_MAX:
            raise OSError(f"a wrong frame came: {start + rest[:40]!r}")
        return channel, rest[:-1]

    def _receive(self):
        channel, payload = self._frame(codec.METHOD)
        event = {"on": channel, **codec.read_method(payload)}
        name = event["is"]
        if name in ("basic.deliver", "basic.get-ok", "basic.return"):
            event["properties"], size_bytes = codec.read_header(self._frame(codec.HEADER)[1])
            event["body"] = ""
            while len(event["body"]) < size_bytes:
                event["body"] += self._frame(codec.BODY)[1].decode("latin-1")
        self.events.append(event)
        if name.endswith(".close"):
            self.send(channel, name + "-ok")
        if name.startswith("channel.close"):
            self.channels.discard(channel)
        if name.startswith("connection.close"):
            self._end()
