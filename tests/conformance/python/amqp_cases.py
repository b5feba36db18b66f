"""What users of other AMQP brokers ran into, as far as no other test asserts it. The table is in ../CASES.md.

Runs as clients.py does. No scenario judges by how long something took: each waits for an answer or for a state.
"""

import asyncio
import contextlib
import os
import socket
import sys
import time

import clients
import pika
import pika.compat
import pika.exceptions
from clients import PATIENCE_S, amqp_channel, unique

KINDS = ("classic", "quorum")
POLL_S = 0.01
SCENARIOS = []


def scenario(function):
    """Gives `function` a channel with confirms, and a thread so that the runner's bound in time holds."""

    def connected():
        with amqp_channel() as channel:
            channel.confirm_delivery()
            function(channel)

    async def run():
        await asyncio.to_thread(connected)

    run.__name__ = function.__name__
    SCENARIOS.append(run)
    return function


def declare(channel, kind, arguments=None, bodies=()):
    name = unique(kind)
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind, **(arguments or {})})
    for body in bodies:
        channel.basic_publish("", name, str(body))
    return name


def dead_letters_to(name):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": name}


def counts(channel, name):
    return channel.queue_declare(name, passive=True).method


def until(channel, condition):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        assert time.monotonic() < deadline, "it did not come about"
        channel.connection.process_data_events(POLL_S)
    return result


def get(channel, name, **options):
    return until(channel, lambda: got if (got := channel.basic_get(name, **options))[0] else None)


def consume(channel, name, **options):
    """The list that the deliveries come to."""
    inbox = []
    channel.basic_consume(name, lambda _channel, *delivery: inbox.append(delivery), **options)
    return inbox


def take(channel, inbox, number):
    until(channel, lambda: len(inbox) >= number)
    return [inbox.pop(0) for _ in range(number)]


def failures(properties):
    return (properties.headers or {}).get("x-delivery-count")


def refusal(channel, name, **options):
    """Declares on another channel of the connection: the code and text that close it, or 200."""
    other = channel.connection.channel()
    try:
        other.queue_declare(name, **options)
    except pika.exceptions.ChannelClosedByBroker as error:
        return error.reply_code, error.reply_text
    other.close()
    return 200, ""


@contextlib.contextmanager
def crashing_channel():
    """A channel whose socket ends without a word of AMQP. pika has no public way to do that."""
    with amqp_channel() as channel:
        yield channel
        channel.connection._impl._transport._sock.shutdown(socket.SHUT_RDWR)
        with contextlib.suppress(pika.exceptions.AMQPConnectionError):
            until(channel, lambda: channel.connection.is_closed)


@scenario
def an_exclusive_name_is_locked_and_then_its_next_owners(channel):
    name = unique("exclusive")
    with crashing_channel() as owner:
        owner.queue_declare(name, exclusive=True)
        for durable in (False, True):
            assert refusal(channel, name, exclusive=True, durable=durable)[0] == 405

    def is_ours():
        code, text = refusal(channel, name, exclusive=True)
        assert code in (200, 405), text
        return code == 200

    until(channel, is_ours)
    channel.basic_publish("", name, b"kept", mandatory=True)
    assert get(channel, name)[2] == b"kept"


@scenario
def the_end_of_a_former_owner_spares_the_new_queue(channel):
    name, witness = unique("exclusive"), unique("witness")
    with crashing_channel() as former:
        former.queue_declare(name, exclusive=True)
        former.queue_declare(witness, exclusive=True)
        former.queue_delete(name)
        channel.queue_declare(name, exclusive=True)
        channel.basic_publish("", name, b"kept")
    until(channel, lambda: refusal(channel, witness, passive=True)[0] == 404)
    assert get(channel, name)[2] == b"kept"


@scenario
def what_expired_behind_the_head_is_never_delivered(channel):
    for kind in KINDS:
        grave = declare(channel, kind)
        name, clock = (declare(channel, kind, dead_letters_to(grave)) for _ in range(2))
        for body, expiration in (("long", "3600000"), ("short", "1"), ("last", None)):
            channel.basic_publish("", name, body, pika.BasicProperties(expiration=expiration))
        # A later message that lives longer is dead: by the broker's own clock `short` has expired.
        channel.basic_publish("", clock, b"clock", pika.BasicProperties(expiration="100"))
        dead = []
        while b"clock" not in dead:
            dead.append(get(channel, grave)[2])
        assert [body for _, _, body in take(channel, consume(channel, name), 2)] == [b"long", b"last"], kind
        assert b"short" in dead or get(channel, grave)[2] == b"short", kind


@scenario
def a_crash_and_nacks_keep_the_order(channel):
    for kind in KINDS:
        name = declare(channel, kind, bodies=range(8))
        with crashing_channel() as lost:
            lost.basic_qos(prefetch_count=5)
            take(lost, consume(lost, name), 5)
        until(channel, lambda name=name: counts(channel, name).message_count == 8)
        for _ in range(5):
            method, _, body = get(channel, name)
            assert (body, method.redelivered) == (b"0", True), (kind, body)
            channel.basic_nack(method.delivery_tag)
        order = [(int(body), method.redelivered) for method, _, body in take(channel, consume(channel, name), 8)]
        assert order == [(number, number < 5) for number in range(8)], (kind, order)


@scenario
def a_single_active_consumer_gets_again_what_it_nacks(channel):
    channel.basic_qos(prefetch_count=1)
    for kind in KINDS:
        inbox = consume(channel, declare(channel, kind, {"x-single-active-consumer": True}, range(3)))
        for turn in range(5):
            [(method, _, body)] = take(channel, inbox, 1)
            assert (body, method.redelivered) == (b"0", turn > 0), (kind, turn, body)
            channel.basic_nack(method.delivery_tag)


@scenario
def crashes_count_towards_the_limit_and_nacks_do_not(channel):
    grave = declare(channel, "quorum")
    name = declare(channel, "quorum", {"x-delivery-limit": 2, **dead_letters_to(grave)}, ["tried"])
    for _ in range(5):
        method, properties, _ = get(channel, name)
        assert failures(properties) is None, properties
        channel.basic_nack(method.delivery_tag)
    for expected in (None, 1, 2):
        with crashing_channel() as lost:
            [(_, properties, _)] = take(lost, consume(lost, name), 1)
            assert failures(properties) == expected, properties
    _, properties, body = get(channel, grave)
    assert (body, properties.headers["x-death"][0]["reason"]) == (b"tried", "delivery_limit")


@scenario
def a_passive_declare_looks_at_the_name_alone_and_counts_consumers(channel):
    for kind, other_kind in (KINDS, reversed(KINDS)):
        name = declare(channel, kind)
        inbox = consume(channel, name)
        assert refusal(channel, unique("missing"), passive=True)[0] == 404
        channel.basic_publish("", name, b"alive")
        assert take(channel, inbox, 1)[0][2] == b"alive"
        different = {"exclusive": True, "auto_delete": True, "arguments": {"x-queue-type": other_kind}}
        assert refusal(channel, name, passive=True, **different)[0] == 200, kind
        with amqp_channel() as other:
            consume(other, name)
            assert counts(channel, name).consumer_count == 2, kind


@scenario
def a_redeclare_compares_values_and_not_widths(channel):
    def with_ttl(name, value):
        return refusal(channel, name, durable=True, arguments={"x-queue-type": "quorum", "x-message-ttl": value})

    name = declare(channel, "quorum", {"x-message-ttl": 60000})
    # pika writes a small `int` in 32 bits and its `long` in 64.
    assert with_ttl(name, pika.compat.long(60000))[0] == 200
    code, text = with_ttl(name, 70000)
    assert code == 406 and all(word in text for word in ("x-message-ttl", "'60000'", "'70000'")), text
    for target, value in ((name, "60000"), (name, -1), (unique("negative"), -1)):
        code, text = with_ttl(target, value)
        assert code == 406 and "x-message-ttl" in text, (value, text)


@scenario
def a_channel_prefetch_holds_and_grows_on_a_quorum_queue(channel):
    name = declare(channel, "quorum", bodies=range(6))
    channel.basic_qos(prefetch_count=2, global_qos=True)
    inbox = consume(channel, name)
    take(channel, inbox, 2)
    assert counts(channel, name).message_count == 4
    channel.basic_qos(prefetch_count=5, global_qos=True)
    take(channel, inbox, 3)
    assert counts(channel, name).message_count == 1


@scenario
def a_queue_that_another_deletes_cancels_its_consumer(channel):
    cancelled = []
    channel.add_on_cancel_callback(lambda frame: cancelled.append(frame.method.consumer_tag))
    for kind in KINDS:
        name = declare(channel, kind)
        consume(channel, name, consumer_tag=kind)
        with amqp_channel() as other:
            other.queue_delete(name)
        assert take(channel, cancelled, 1) == [kind]


@scenario
def an_ack_of_zero_settles_all_and_one_after_auto_ack_is_refused(channel):
    name = declare(channel, "quorum", bodies=range(3))
    with channel.connection.channel() as other:
        take(other, consume(other, name), 3)
        other.basic_ack(0, multiple=True)
    assert channel.basic_get(name)[0] is None
    channel.basic_publish("", name, b"settled")
    other = channel.connection.channel()
    [(method, _, _)] = take(other, consume(other, name, auto_ack=True), 1)
    code = None
    # Not flushed by itself, so that the close is the answer to the next call, however soon it comes.
    other._impl.basic_ack(method.delivery_tag)
    try:
        counts(other, name)
    except pika.exceptions.ChannelClosedByBroker as error:
        code = error.reply_code
    assert code == 406
    assert channel.basic_get(name)[0] is None


@scenario
def a_timeout_is_no_failure_and_spares_the_channels_other_consumer(channel):
    slow = declare(channel, "quorum", {"x-consumer-timeout": 200}, ["held"])
    calm = declare(channel, "quorum", bodies=["before"])
    inbox = consume(channel, calm)
    take(channel, inbox, 1)
    cancelled = []
    channel.add_on_cancel_callback(cancelled.append)
    consume(channel, slow)
    take(channel, cancelled, 1)
    method, properties, body = get(channel, slow, auto_ack=True)
    assert (body, method.redelivered, failures(properties)) == (b"held", True, None), properties
    channel.basic_publish("", calm, b"after")
    assert take(channel, inbox, 1)[0][2] == b"after"


if __name__ == "__main__":
    clients.SCENARIOS[:] = SCENARIOS
    code = asyncio.new_event_loop().run_until_complete(clients.main())
    sys.stdout.flush()
    # A thread of a scenario that failed must not keep the process.
    os._exit(code)
