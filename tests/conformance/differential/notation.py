"""Writes answers without what a broker may choose freely: made names, times, and the order between consumers."""

import json
import re
import time

MADE_NAME = re.compile(r"amq\.(gen-|ctag-|rabbitmq\.reply-to\.)[\w+/=.-]+")
CLOCKS_APART_S_MAX = 3600


class Notation:
    """Translates between the names and tags of one broker and those of the transcript."""

    def __init__(self, vhost):
        self.vhost = vhost
        self.names = {}
        self.tags = {}

    def spoken(self, step):
        """Returns the fields of a step as this broker must hear them."""
        real = {written: name for name, written in self.names.items()}
        fields = {key: real.get(one, one) if isinstance(one, str) else one for key, one in step["fields"].items()}
        if step["do"] == "channel.open":
            self.tags.pop(step["on"], None)
        if "tag" in fields:
            fields["tag"] = self.tags.get(step["on"], {}).get(fields["tag"], fields["tag"])
        return fields

    def written(self, events):
        """Returns the events by channel and consumer. The tags that a channel gave are dealt out in that order."""
        text = MADE_NAME.sub(self._name, json.dumps(events).replace(self.vhost, "V"))
        events = json.loads(text, object_hook=_without_time)
        tags = {}
        for event in events:
            if event["is"] == "basic.deliver":
                tags.setdefault(event["on"], []).append(event["tag"])
        events.sort(key=lambda event: (event["on"], event.get("consumer", "")))
        for event in events:
            if event["is"] == "basic.deliver":
                real, event["tag"] = event["tag"], tags[event["on"]].pop(0)
                self.tags.setdefault(event["on"], {})[event["tag"]] = real
        return events

    def _name(self, match):
        return self.names.setdefault(match[0], f"amq.{match[1]}{len(self.names)}")


def _without_time(table):
    letter, seconds = table.get("time", [None, None])
    if letter == "T" and abs(seconds - time.time()) < CLOCKS_APART_S_MAX:
        table["time"] = ["T", "now"]
    return table
