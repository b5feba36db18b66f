"""Plays a transcript of RabbitMQ against BraidMQ, and finds where the answers differ."""

from dataclasses import dataclass
from functools import partial

from .classes import explain
from .player import Player, ends_of
from .sequence import Sequence
from .view import View


@dataclass
class Difference:
    """Two answers to a step, the queue that it means, and what RabbitMQ's client knows before and after it."""

    step: dict
    queue: str
    theirs: list
    ours: list
    before: View
    after: View


def lead(site, seed):
    """Returns the transcript of a seed."""
    sequence, transcript = Sequence(seed), []
    with Player(site) as player:
        for step in sequence:
            answer = player.play(step)
            transcript.append([step, answer])
            if player.is_over():
                break
            sequence.view.learn(step, answer)
    return transcript


def follow(site, transcript, patience_s):
    """Returns the answers to the same steps, and the classes of those that differ, by place.

    It stops where the states of the two brokers have parted.
    """
    answers, verdicts = [], {}
    with Player(site, patience_s) as player:
        for place, (step, theirs) in enumerate(transcript):
            ours = player.play(step, partial(_is_behind, transcript, place))
            answers.append(ours)
            if ours != theirs:
                verdicts[place], ours = explain(_difference(transcript, place, ours))
                if _outline(ours) != _outline(theirs):
                    break
    return answers, verdicts


def _difference(transcript, place, ours):
    (step, theirs), before, after = transcript[place], View(), View()
    for pair in transcript[:place]:
        before.learn(*pair)
        after.learn(*pair)
    after.learn(step, theirs)
    return Difference(step, before.queue_of(step), theirs, ours, before, after)


def _outline(answer):
    """Returns what of an answer bears on later steps: all but codes, texts and properties."""
    keys = ("on", "is", "consumer", "tag", "body", "queue", "messages", "consumers")
    return [[event.get(key) for key in keys] for event in answer]


def _is_behind(transcript, place, ours):
    """Tells whether something that is still to come could make the answers the same."""
    theirs = transcript[place][1]
    if ours == theirs or ends_of(ours) != ends_of(theirs):
        return False
    names, ours = explain(_difference(transcript, place, ours))
    if names or _outline(ours) == _outline(theirs):
        return False
    came = [(event["is"], event.get("consumer"), event.get("body")) for event in ours if event["is"] != "counts"]
    return set(came) <= {(event["is"], event.get("consumer"), event.get("body")) for event in theirs}
