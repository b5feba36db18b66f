"""What a client knows from the answers so far. It makes steps likely to be legal, and classes narrow."""

from dataclasses import dataclass, field


@dataclass
class Channel:
    """An open channel. `mixed` has the tags that went to several consumers in one step, in no fixed order."""

    consumers: dict = field(default_factory=dict)
    unacked: list = field(default_factory=list)
    mixed: set = field(default_factory=set)
    uncommitted: set = field(default_factory=set)
    prefetch: int = 0
    last_queue: str = ""
    is_transactional: bool = False


class View:
    """Channels, and the fields that queues, exchanges and bindings were made with."""

    def __init__(self):
        self.channels, self.queues, self.exchanges = {}, {}, {}
        self.bindings, self.filled = [], []
        self.delivered, self.holders, self.had_full_window = [], {}, set()
        self.body_bytes_max = 0

    def arguments(self, queue):
        """Returns the arguments of a queue."""
        return self.queues.get(queue, {}).get("arguments", {})

    def is_quorum(self, queue):
        """Tells whether a queue is a quorum queue."""
        return self.arguments(queue).get("x-queue-type") == "quorum"

    def queue_of(self, step):
        """Returns the queue that a step means."""
        return step["fields"].get("queue") or self.channels.get(step["on"], Channel()).last_queue

    def consumers_of(self, queue):
        """Returns the fields of a queue's consumers."""
        consumers = [one for channel in self.channels.values() for one in channel.consumers.values()]
        return [one for one in consumers if one["queue"] == queue]

    def consumer(self, event):
        """Returns the fields of the consumer that an event is for."""
        return self.channels.get(event["on"], Channel()).consumers.get(event.get("consumer"), {})

    def was_delivered(self, event):
        """Tells whether this very message came before. Those without a body cannot be told apart."""
        return bool(event["body"]) and (event["body"], event["properties"]) in self.delivered

    def learn(self, step, answer):
        """Takes in a step and its answer."""
        if any(".close" in event["is"] for event in answer):
            self.channels.pop(step["on"], None)
        else:
            self._succeeded(step, answer)
        counts = {event["queue"]: event["messages"] for event in answer if event["is"] == "counts"}
        if counts or step["do"] == "queue.delete":
            self.queues = {name: fields for name, fields in self.queues.items() if name in counts}
            self.filled = [name for name, messages in counts.items() if messages]
        for number, channel in self.channels.items():
            deliveries = [event for event in answer if event["on"] == number and event["is"] == "basic.deliver"]
            if len({event["consumer"] for event in deliveries}) > 1:
                channel.mixed.update(event["tag"] for event in deliveries)
        for event in answer:
            if event["is"] == "basic.cancel" and event["on"] in self.channels:
                self.channels[event["on"]].consumers.pop(event["consumer"], None)
            elif "redelivered" in event and event["on"] in self.channels:
                self._received(event, self.consumer(event) or {**step["fields"], "queue": self.queue_of(step)})

    def _received(self, event, reader):
        self.delivered.append((event["body"], event["properties"]))
        if reader.get("no_ack"):
            return
        channel = self.channels[event["on"]]
        channel.unacked.append(event["tag"])
        self.holders.setdefault(reader["queue"], set()).add(event.get("consumer", event["tag"]))
        if 0 < reader.get("prefetch", 0) <= len(channel.unacked) or reader.get("prefetch") and channel.is_transactional:
            self.had_full_window.add(reader["queue"])

    def _succeeded(self, step, answer):
        name, fields = step["do"], step["fields"]
        channel = self.channels.setdefault(step["on"], Channel())
        reply = next((event for event in answer if event["is"] == name + "-ok"), fields)
        if channel.is_transactional and ("body" in step or "tag" in fields):
            channel.uncommitted.add("publish" if "body" in step else "settle")
        if name == "queue.declare":
            channel.last_queue = reply["queue"]
            self.queues.setdefault(reply["queue"], fields)
        elif name == "exchange.declare" and not fields.get("passive"):
            self.exchanges.setdefault(fields["exchange"], fields)
        elif name == "exchange.delete":
            self.exchanges.pop(fields["exchange"], None)
        elif name.endswith(".bind"):
            self.bindings.append((name, fields))
        elif name == "basic.consume":
            window = {"prefetch": channel.prefetch}
            channel.consumers[reply["consumer"]] = {**fields, "queue": self.queue_of(step), **window}
        elif name == "basic.cancel":
            channel.consumers.pop(fields["consumer"], None)
        elif name == "basic.qos":
            channel.prefetch = fields.get("count", 0)
        elif name == "basic.publish":
            self.body_bytes_max = max(self.body_bytes_max, len(step["body"]))
        elif name in ("tx.commit", "tx.rollback"):
            channel.uncommitted.clear()
        elif name.startswith("basic.recover") or fields.get("tag") == 0:
            channel.unacked.clear()
        elif "tag" in fields:
            first = 0 if fields.get("multiple") else fields["tag"]
            channel.unacked = [tag for tag in channel.unacked if not first <= tag <= fields["tag"]]
        elif name == "tx.select":
            channel.is_transactional = True
