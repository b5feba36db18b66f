"""Prints transcripts, differences and the sum of a run."""

import collections
import json
import re

from .classes import CLASSES

FAILURES_SHOWN_MAX = 20


class Report:
    """Counts the results of sequences as they come."""

    def __init__(self, shows_all):
        self.shows_all = shows_all
        self.counts = collections.Counter()
        self.failed = []

    def add(self, seed, transcript, answers, verdicts, error):
        """Takes the result of one sequence."""
        self.counts.update(name for names in verdicts.values() for name in names or ["unclassified"])
        self.counts.update(sequences=1, steps=len(transcript), compared=len(answers))
        self.counts.update(event["is"] for answer in answers for event in answer)
        if error or not all(verdicts.values()):
            self.failed.append(seed)
        for place, (step, theirs) in enumerate(transcript):
            is_wrong = place in verdicts and not verdicts[place]
            if self.shows_all or is_wrong and len(self.failed) <= FAILURES_SHOWN_MAX:
                print(f"seed {seed} step {place}: {_line({**step, **step['fields']})}")
                _print_answers(theirs, answers[place] if place < len(answers) else [])
                if place in verdicts:
                    print(f"    => {', '.join(verdicts[place]) or 'UNCLASSIFIED'}")
        if error:
            print(f"seed {seed}: {error}")

    def finish(self):
        """Prints the sum, and returns the exit code."""
        counts = self.counts
        messages = counts["basic.deliver"] + counts["basic.get-ok"] + counts["basic.return"]
        closes = counts["channel.close"] + counts["connection.close"]
        print(f"{counts['compared']} of {counts['steps']} steps compared, with {messages} messages and {closes} closes")
        for name in [*CLASSES, "unclassified"]:
            print(f"{counts[name]:7} {name}")
        if self.failed:
            print("first seeds that failed:", *self.failed[:100])
        print(f"{counts['sequences'] - len(self.failed)} passed, {len(self.failed)} failed")
        return int(bool(self.failed) or not counts["sequences"])


def _print_answers(theirs, ours):
    for who, answer in [("both", ours)] if theirs == ours else [("RabbitMQ", theirs), ("BraidMQ", ours)]:
        for event in answer:
            print(f"    {who:8} {_line(event)}")


def _line(entry):
    rest = [f"{key}={json.dumps(one)}" for key, one in entry.items() if key not in ("on", "do", "is", "fields")]
    line = " ".join([f"[{entry['on']}]", entry.get("do") or entry["is"], *rest])
    return re.sub(r"(m\d\d)\1+", lambda match: f"{match[1]} x {len(match[0]) // 3}", line)
