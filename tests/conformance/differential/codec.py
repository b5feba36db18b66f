"""Frames, methods, properties and field tables of AMQP 0-9-1, as far as the test needs them.

In a table a text, a flag and a table stand for themselves. Any other value is a pair of its type's letter and itself.
Texts are Latin-1, so that every byte has a character.
"""

import io
import struct

METHOD, HEADER, BODY, HEARTBEAT = 1, 2, 3, 8
FRAME_BYTES_MAX = 8192
CHANNELS_MAX = 100
CLOSE = "code:H text:s class:H method:H"
TUNE = "channels:H frame:I heartbeat:H"
LINK = "ticket:H destination:s source:s key:s no_wait arguments:F"
# A field is a bit, a short text (s), a long text (S), a table (F), or a number with the letter of `struct`.
FORMS = {
    "connection.start": (10, 10, "major:B minor:B properties:F mechanisms:S locales:S"),
    "connection.start-ok": (10, 11, "properties:F mechanism:s response:S locale:s"),
    "connection.tune": (10, 30, TUNE),
    "connection.tune-ok": (10, 31, TUNE),
    "connection.open": (10, 40, "vhost:s reserved:s insist"),
    "connection.open-ok": (10, 41, "reserved:s"),
    "connection.close": (10, 50, CLOSE),
    "connection.close-ok": (10, 51, ""),
    "channel.open": (20, 10, "reserved:s"),
    "channel.open-ok": (20, 11, "reserved:S"),
    "channel.flow": (20, 20, "active"),
    "channel.flow-ok": (20, 21, "active"),
    "channel.close": (20, 40, CLOSE),
    "channel.close-ok": (20, 41, ""),
    "access.request": (30, 10, "realm:s exclusive passive active write read"),
    "access.request-ok": (30, 11, "ticket:H"),
    "exchange.declare": (40, 10, "ticket:H exchange:s type:s passive durable auto_delete internal no_wait arguments:F"),
    "exchange.declare-ok": (40, 11, ""),
    "exchange.delete": (40, 20, "ticket:H exchange:s if_unused no_wait"),
    "exchange.delete-ok": (40, 21, ""),
    "exchange.bind": (40, 30, LINK),
    "exchange.bind-ok": (40, 31, ""),
    "exchange.unbind": (40, 40, LINK),
    "exchange.unbind-ok": (40, 51, ""),
    "queue.declare": (50, 10, "ticket:H queue:s passive durable exclusive auto_delete no_wait arguments:F"),
    "queue.declare-ok": (50, 11, "queue:s messages:I consumers:I"),
    "queue.bind": (50, 20, "ticket:H queue:s exchange:s key:s no_wait arguments:F"),
    "queue.bind-ok": (50, 21, ""),
    "queue.purge": (50, 30, "ticket:H queue:s no_wait"),
    "queue.purge-ok": (50, 31, "messages:I"),
    "queue.delete": (50, 40, "ticket:H queue:s if_unused if_empty no_wait"),
    "queue.delete-ok": (50, 41, "messages:I"),
    "queue.unbind": (50, 50, "ticket:H queue:s exchange:s key:s arguments:F"),
    "queue.unbind-ok": (50, 51, ""),
    "basic.qos": (60, 10, "size:I count:H is_global"),
    "basic.qos-ok": (60, 11, ""),
    "basic.consume": (60, 20, "ticket:H queue:s consumer:s no_local no_ack exclusive no_wait arguments:F"),
    "basic.consume-ok": (60, 21, "consumer:s"),
    "basic.cancel": (60, 30, "consumer:s no_wait"),
    "basic.cancel-ok": (60, 31, "consumer:s"),
    "basic.publish": (60, 40, "ticket:H exchange:s key:s mandatory immediate"),
    "basic.return": (60, 50, "code:H text:s exchange:s key:s"),
    "basic.deliver": (60, 60, "consumer:s tag:Q redelivered exchange:s key:s"),
    "basic.get": (60, 70, "ticket:H queue:s no_ack"),
    "basic.get-ok": (60, 71, "tag:Q redelivered exchange:s key:s messages:I"),
    "basic.get-empty": (60, 72, "reserved:s"),
    "basic.ack": (60, 80, "tag:Q multiple"),
    "basic.reject": (60, 90, "tag:Q requeue"),
    "basic.recover-async": (60, 100, "requeue"),
    "basic.recover": (60, 110, "requeue"),
    "basic.recover-ok": (60, 111, ""),
    "basic.nack": (60, 120, "tag:Q multiple requeue"),
    "confirm.select": (85, 10, "no_wait"),
    "confirm.select-ok": (85, 11, ""),
    "tx.select": (90, 10, ""),
    "tx.select-ok": (90, 11, ""),
    "tx.commit": (90, 20, ""),
    "tx.commit-ok": (90, 21, ""),
    "tx.rollback": (90, 30, ""),
    "tx.rollback-ok": (90, 31, ""),
}
FIELDS = {name: [word.partition(":")[::2] for word in form[2].split()] for name, form in FORMS.items()}
NAMES = {struct.pack(">HH", *form[:2]): name for name, form in FORMS.items()}
PROPERTIES = [
    word.split(":")
    for word in "content_type:s content_encoding:s headers:F delivery_mode:B priority:B correlation_id:s reply_to:s "
    "expiration:s message_id:s timestamp:Q type:s user_id:s app_id:s cluster_id:s".split()
]
KIND_OF_LETTER = dict(zip("tbBsuIilfdTSxF", "?bBhHiIqfdQSSF"))
PLAIN_LETTERS = {str: "S", bool: "t", dict: "F"}


def frame(kind, channel, payload):
    """Returns the bytes of one frame."""
    return struct.pack(">BHI", kind, channel, len(payload)) + payload + b"\xce"


def method(name, fields):
    """Returns the payload of a method. Fields that are not given are zero or empty."""
    payload, bits = bytearray(struct.pack(">HH", *FORMS[name][:2])), 0
    for field, kind in FIELDS[name]:
        if kind:
            payload += _write(kind, fields.get(field))
            continue
        if not bits:
            payload.append(0)
        payload[-1] |= bool(fields.get(field)) << bits
        bits += 1
    return bytes(payload)


def header(properties, size_bytes):
    """Returns the payload of a content header."""
    flags = sum(0x8000 >> place for place, (name, _) in enumerate(PROPERTIES) if name in properties)
    values = b"".join(_write(kind, properties[name]) for name, kind in PROPERTIES if name in properties)
    return struct.pack(">HHQH", 60, 0, size_bytes, flags) + values


def content(channel, properties, body):
    """Returns the frames of a content."""
    room = FRAME_BYTES_MAX - 8
    pieces = [frame(BODY, channel, body[start : start + room].encode("latin-1")) for start in range(0, len(body), room)]
    return frame(HEADER, channel, header(properties, len(body))) + b"".join(pieces)


def read_method(payload):
    """Returns the fields of a method, with its name under `is`."""
    name, source, octet = NAMES[payload[:4]], io.BytesIO(payload[4:]), None
    event = {"is": name}
    for field, kind in FIELDS[name]:
        if kind:
            event[field] = _read(kind, source)
        else:
            octet = _read("B", source) if octet is None else octet >> 1
            event[field] = bool(octet & 1)
    return event


def read_header(payload):
    """Returns the properties of a content and the size of its body."""
    size_bytes, flags = struct.unpack_from(">QH", payload, 4)
    source = io.BytesIO(payload[14:])
    present = [entry for place, entry in enumerate(PROPERTIES) if flags & 0x8000 >> place]
    return {name: _read(kind, source) for name, kind in present}, size_bytes


def _sized(kind, data):
    return _write(kind, len(data)) + data


def _write(kind, value):
    if kind in "sS":
        return _sized("B" if kind == "s" else "I", (value or "").encode("latin-1"))
    if kind == "F":
        return _sized("I", b"".join(_write("s", name) + _write_value(one) for name, one in (value or {}).items()))
    return struct.pack(">" + kind, value or 0)


def _write_value(value):
    letter, value = value if isinstance(value, list) else (PLAIN_LETTERS[type(value)], value)
    if letter == "A":
        return b"A" + _sized("I", b"".join(map(_write_value, value)))
    return b"V" if letter == "V" else letter.encode() + _write(KIND_OF_LETTER[letter], value)


def _read(kind, source):
    if kind in "sS":
        return source.read(_read("B" if kind == "s" else "I", source)).decode("latin-1")
    if kind == "F":
        table, end = {}, _read("I", source) + source.tell()
        while source.tell() < end:
            name = _read("s", source)
            table[name + " (again)" if name in table else name] = _read_value(source)
        return table
    return struct.unpack(">" + kind, source.read(struct.calcsize(">" + kind)))[0]


def _read_value(source):
    letter = source.read(1).decode()
    if letter == "A":
        values, end = [], _read("I", source) + source.tell()
        while source.tell() < end:
            values.append(_read_value(source))
        return ["A", values]
    value = None if letter == "V" else _read(KIND_OF_LETTER[letter], source)
    return value if letter in "StF" else [letter, value]
