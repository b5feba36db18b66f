"""Makes the steps of a seed. Each is chosen with RabbitMQ's answers so far in view, so that sequences get deep.

Names have roles, which keep races out. Only `q0` has dead letters, and `dead` gets nothing else. `trial` takes any
argument and no message. `hash` is bound to one queue. Nobody reads a queue whose messages expire at once.
"""

from . import values
from .codec import CHANNELS_MAX
from .dice import Dice
from .view import View

COMMON = {
    "publish": 8, "get": 3, "consume": 2, "settle": 6, "cancel": 1, "qos": 1, "mode": 1, "close": 1, "rare": 2,
    "declare_queue": 1, "remove": 1, "bind": 1,
}
FLOW = {"publish": 16, "get": 7, "consume": 5, "settle": 20, "recover": 1}
THEMES = {
    "flow": FLOW,
    "letters": FLOW,
    "routing": {"publish": 18, "declare_exchange": 5, "bind": 8, "link": 4, "unbind": 3, "delete_exchange": 1},
    "arguments": {"try_arguments": 25, "declare_queue": 4, "declare_exchange": 5},
}


class Sequence:
    """The steps of one seed. Whoever plays them tells `view` each answer."""

    def __init__(self, seed):
        self.dice = dice = Dice(seed)
        self.view = View()
        self.theme = dice.pick([*THEMES, "flow", "letters"])
        self.has_quorum = self.theme != "routing" and dice.chance(0.18)
        self.expires_at_once = self.theme == "letters" and not self.has_quorum and dice.chance(0.12)
        self.channels = [1, 1, 1, 2] + [3, 3] * dice.chance(0.25)
        self.on, self.count = 1, 0

    def __iter__(self):
        dice = self.dice
        moves = [name for name, weight in {**COMMON, **THEMES[self.theme]}.items() for _ in range(weight)]
        opening, length = self._opening(), dice.pick(range(18, 30))
        while self.count < length:
            self.on = dice.pick(self.channels)
            if self.on not in self.view.channels:
                yield self._step("channel.open")
            if opening:
                step = opening.pop(0)()
            elif not self.view.queues:
                step = self._declare_queue("q0")
            elif self._channel().is_transactional and dice.chance(0.3):
                step = self._step(dice.pick(["tx.commit"] * 3 + ["tx.rollback"]))
            else:
                step = getattr(self, "_" + dice.pick(moves))()
            if step:
                yield self._commit_before(step) or step
        if self.on in self.view.channels and dice.chance(0.3):
            yield self._last()

    def _commit_before(self, step):
        """Returns a commit in the place of a step whose outcome an open transaction would leave to the broker."""
        kind = {"publish"} if "body" in step else {"settle"} if "tag" in step["fields"] else set()
        changes_routes = step["do"].startswith(("exchange.", "queue.declare", "queue.bind", "queue.unbind"))
        is_plain = not any(self.view.arguments(one) or self.view.consumers_of(one)[1:] for one in self.view.queues)
        for number, channel in self.view.channels.items():
            is_race = number == self.on and len(channel.uncommitted | kind) > 1 and not is_plain
            if is_race or changes_routes and "publish" in channel.uncommitted:
                return {"on": number, "do": "tx.commit", "fields": {}}
        return None

    def _opening(self):
        moves = [lambda: self._declare_queue("q0")]
        if self.theme == "letters":
            moves.append(lambda: self._step("queue.declare", queue="dead", durable=True))
            moves.append(lambda: self._step("queue.bind", queue="dead", exchange="amq.fanout"))
        if self.theme == "routing":
            moves += [lambda: self._declare_queue("q1"), self._declare_exchange, self._bind, self._bind]
            moves.append(self._consume)
        elif self.theme != "arguments":
            likely = (self._qos, self._mode, self._publish, self._publish, self._consume)
            moves += [move for move in likely if self.dice.chance(0.5)]
        return moves

    def _step(self, name, **fields):
        self.count += 1
        return {"on": self.on, "do": name, "fields": {key: one for key, one in fields.items() if one != {}}}

    def _channel(self):
        return self.view.channels[self.on]

    def _queue(self, *barred):
        names = [name for name in self.view.queues if name not in barred]
        if self.dice.chance(0.04) and self._channel().last_queue not in barred:
            return ""
        return self.dice.pick(names) if names and self.dice.chance(0.96) else "missing"

    def _queue_to_read(self):
        return self._queue("trial", "q0") if self.expires_at_once else self._queue("trial")

    def _exchange(self):
        if self.dice.chance(0.06):
            return self.dice.pick(["", "missing"])
        return self.dice.pick(list(self.view.exchanges) * 6 + ["amq.direct", "amq.topic", "amq.headers"])

    def _declare_queue(self, name=None):
        dice = self.dice
        name = name or dice.pick(["q0", "q1", "q1", ""])
        if name in self.view.queues and dice.chance(0.7):
            return self._step("queue.declare", **{**self.view.queues[name], **dice.flags(passive=0.3)})
        arguments = {**dice.some(values.HARMLESS_ARGUMENTS, 0.1), **dice.some(values.LIMITS, 0.17)}
        if name == "q0" and self.has_quorum and self.theme != "arguments":
            flags = {"durable": True}
            arguments.update({"x-queue-type": "quorum"}, **dice.some({"x-delivery-limit": values.numbers(0, 1)}, 0.4))
        else:
            flags = dice.flags(exclusive=0.15 if 3 in self.channels else 0.6, auto_delete=0.12, no_wait=0.05)
            flags["durable"] = "exclusive" not in flags or dice.chance(0.2)
            arguments.update(dice.some({"x-max-priority": values.numbers(2, 5)}, 0.12))
        if name == "q0" and self.theme == "letters":
            arguments.update(self._dead_letters(arguments))
        if not name:
            flags.pop("no_wait", None)
        return self._step("queue.declare", queue=name, arguments=arguments, **flags)

    def _dead_letters(self, arguments):
        targets = [("amq.fanout",), ("amq.fanout",), ("amq.fanout", "b"), ("", "dead"), ("", "dead"), ("nowhere",)]
        if not any(name.startswith(("x-max-", "x-queue-type")) for name in arguments) and not self.expires_at_once:
            targets += [("", "q0")] * 2
        target = dict(zip(("x-dead-letter-exchange", "x-dead-letter-routing-key"), self.dice.pick(targets)))
        return {**target, "x-message-ttl": ["I", 0]} if self.expires_at_once else target

    def _try_arguments(self):
        dice, current = self.dice, self.view.queues.get("trial")
        if current and dice.chance(0.3):
            return self._step("queue.delete", queue="trial")
        fields = dict(current or {"queue": "trial", "durable": True, "exclusive": not self.has_quorum})
        arguments = dict(fields.get("arguments", {"x-queue-type": "quorum"} if self.has_quorum else {}))
        if dice.chance(0.15):
            flag = dice.pick(["durable", "exclusive", "auto_delete"])
            fields[flag] = not fields.get(flag)
        if current and arguments and dice.chance(0.2):
            del arguments[dice.pick(arguments)]
        for _ in range(dice.pick([0, 1, 1, 1, 2])):
            names = values.QUEUE_ARGUMENTS if self.has_quorum or dice.chance(0.3) else values.CLASSIC_ARGUMENTS
            name = dice.pick(arguments if current and arguments and dice.chance(0.4) else names)
            arguments[name] = dice.pick(values.WRONG if dice.chance(0.3) else values.QUEUE_ARGUMENTS[name])
        return self._step("queue.declare", **{**fields, "arguments": arguments})

    def _remove(self):
        if self.dice.chance(0.4):
            return self._step("queue.purge", queue=self._queue(), **self.dice.flags(no_wait=0.1))
        flags = self.dice.flags(if_unused=0.3, if_empty=0.3, no_wait=0.1)
        return self._step("queue.delete", queue=self._queue(), **flags)

    def _declare_exchange(self):
        dice = self.dice
        name = dice.pick(["e0", "e0", "e1", "e1", "hash"])
        flags = dice.flags(durable=0.3, auto_delete=0.15, internal=0.06, no_wait=0.05, passive=0.05)
        kind = "x-consistent-hash" if name == "hash" else dice.pick(values.EXCHANGE_TYPES)
        if name in self.view.exchanges and dice.chance(0.7):
            kind = self.view.exchanges[name]["type"]
        arguments = dice.some({"alternate-exchange": ["e0", "e1", "e1", "amq.topic", "missing", ["I", 1]]}, 0.3)
        if name == "hash":
            arguments.update(dice.some(values.HASH_ARGUMENTS, 0.12))
        return self._step("exchange.declare", exchange=name, type=kind, arguments=arguments, **flags)

    def _delete_exchange(self):
        return self._step("exchange.delete", exchange=self._exchange(), **self.dice.flags(if_unused=0.5, no_wait=0.1))

    def _match(self, exchange):
        kind = self.view.exchanges.get(exchange, {}).get("type", exchange.removeprefix("amq."))
        key = self.dice.pick(values.PATTERNS if kind == "topic" else values.KEYS)
        arguments = self.dice.some(values.MATCHES, 0.5 if kind == "headers" else 0.03)
        return {"key": key, "arguments": arguments, **self.dice.flags(no_wait=0.05)}

    def _bind(self):
        exchange = self._exchange()
        if exchange == "hash":
            return self._step("queue.bind", queue="q0", exchange=exchange, key=self.dice.pick(values.WEIGHTS))
        return self._step("queue.bind", queue=self._queue("dead", "trial"), exchange=exchange, **self._match(exchange))

    def _link(self):
        source, destination = self._exchange(), self._exchange()
        # A binding between two of the broker's own exchanges would outlive the sequence.
        if source == "hash" or source.startswith("amq.") and destination.startswith("amq."):
            return None
        return self._step("exchange.bind", source=source, destination=destination, **self._match(source))

    def _unbind(self):
        if not self.view.bindings or self.dice.chance(0.2):
            return self._step("queue.unbind", queue=self._queue(), exchange=self._exchange(), key="a")
        name, fields = self.dice.pick(self.view.bindings)
        return self._step(name.replace("bind", "unbind"), **{key: fields[key] for key in fields if key != "no_wait"})

    def _publish(self):
        dice = self.dice
        if dice.chance(0.9 if self.theme == "routing" else 0.1):
            exchange, key = self._exchange(), dice.pick(values.KEYS)
            if self.theme == "routing" and self.view.bindings and dice.chance(0.6):
                bound = dice.pick(self.view.bindings)[1]
                exchange, key = bound.get("exchange") or bound["source"], dice.pick([key, bound["key"]])
        else:
            exchange, key = "", self._queue("dead", "trial")
        properties = dice.some(values.PROPERTIES, dice.pick([0, 0.1, 0.5]))
        properties.update(dice.some({"priority": values.PROPERTIES["priority"]}, 0.15))
        if dice.chance(0.5):
            copies = [["A", ["q0"]], ["A", ["q1", "a"]], ["A", ["b"]], ["A", []]]
            extras = dice.some({"CC": copies, "BCC": copies, "rich": [values.RICH_HEADER]}, 0.12)
            properties["headers"] = {**dice.some(values.HEADERS, 0.5), **extras}
        if not exchange and dice.chance(0.03):
            properties.update(dice.pick(values.WRONG_PROPERTIES))
        body = f"m{self.count:02}" * dice.pick([1] * 40 + [0, 3000])
        step = self._step("basic.publish", exchange=exchange, key=key, **dice.flags(mandatory=0.4))
        return {**step, "properties": properties, "body": body}

    def _get(self):
        queue = self._queue_to_read()
        if queue not in self.view.filled and self.dice.chance(0.7):
            return None
        return self._step("basic.get", queue=queue, **self.dice.flags(no_ack=0.15))

    def _consume(self):
        dice = self.dice
        flags = dice.flags(no_ack=0.15, exclusive=0.07, no_local=0.04, no_wait=0.05)
        tag = "" if "no_wait" not in flags and dice.chance(0.1) else f"c{self.count}"
        arguments = dice.some(values.CONSUMER_ARGUMENTS, 0.02) or dice.some({"x-priority": values.COUNTS}, 0.1)
        return self._step("basic.consume", queue=self._queue_to_read(), consumer=tag, arguments=arguments, **flags)

    def _cancel(self):
        tag = self.dice.pick(list(self._channel().consumers) * 5 + ["unknown"])
        return self._step("basic.cancel", consumer=tag, **self.dice.flags(no_wait=0.1))

    def _settle(self):
        dice, channel = self.dice, self._channel()
        name = dice.pick(["basic.ack", "basic.nack", "basic.reject"])
        if dice.chance(0.03):
            tag = dice.pick(tag for tag in (0, 1, 2, 999) if tag not in channel.mixed)
        elif channel.unacked:
            tag = dice.pick(channel.unacked)
        else:
            return None
        flags = {} if name == "basic.ack" else dice.flags(requeue=0.35 if self.theme == "letters" else 0.7)
        if name != "basic.reject" and dice.chance(0.3):
            flags["multiple"] = True
            tag = 0 if tag in channel.mixed or dice.chance(0.2) else tag
        return self._step(name, tag=tag, **flags)

    def _recover(self):
        return self._step(self.dice.pick(["basic.recover", "basic.recover", "basic.recover-async"]), requeue=True)

    def _qos(self):
        return self._step("basic.qos", count=self.dice.pick([0, 1, 1, 2, 3]))

    def _mode(self):
        if self.dice.chance(0.4):
            return self._step("tx.select")
        return self._step("confirm.select", **self.dice.flags(no_wait=0.1))

    def _close(self):
        return self._step("connection.close" if self.on == 3 and self.dice.chance(0.6) else "channel.close", code=200)

    def _rare(self):
        dice = self.dice
        odd_queue = {"queue": dice.pick(["amq.q", "new\nline", self._queue("q0", "q1", "dead", "trial", "missing")])}
        odd_exchange = {"exchange": dice.pick(["", "amq.direct", "amq.new", "e0"]), "durable": dice.chance(0.7)}
        name, fields = dice.pick([
            ("tx.commit", {}),
            ("tx.rollback", {}),
            ("channel.flow", {"active": True}),
            ("access.request", {"realm": "/data"}),
            ("queue.declare", {"queue": self._queue(), "passive": True}),
            ("queue.declare", {**odd_queue, "exclusive": True}),
            ("exchange.declare", {**odd_exchange, "type": dice.pick(["direct", "topic", "wrong"])}),
            ("exchange.declare", {**odd_exchange, "passive": True}),
            ("basic.consume", {"queue": "amq.rabbitmq.reply-to", "no_ack": dice.chance(0.7)}),
        ])
        return self._step(name, **fields)

    def _last(self):
        dice = self.dice
        consumers = [tag for tag, fields in self._channel().consumers.items() if fields["queue"] in self.view.queues]
        if consumers and dice.chance(0.1):
            return self._step("basic.consume", queue=self._queue_to_read(), consumer=dice.pick(consumers))
        if dice.chance(0.03):
            return {**self._step("channel.open"), "on": CHANNELS_MAX + 1}
        if dice.chance(0.4):
            name, fields = dice.pick(values.LAST_METHODS)
            return self._step(name, **fields)
        name, frames = dice.pick(values.illegal_frames(self.on).items())
        return {**self._step(name), "frames": frames.hex()}
