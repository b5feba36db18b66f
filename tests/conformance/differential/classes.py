"""The differences that are meant. CLASSES.md has the reason for each.

A detail explains one field of one event, and the sequence goes on. A parting explains all that the details leave of a
step's difference. What neither explains is unclassified.
"""

import json
import re
from dataclasses import replace

RETIRED = "x-queue-mode|x-queue-version|x-max-in-memory-length|x-max-in-memory-bytes"
RETRY = "x-delayed-retry-(type|min|max)"
# RabbitMQ's text and ours, behind the name of the code.
TEXTS = [
    (r"type 3, all octets = <<.*>>", "content frame on channel 0"),
    (r"type 8, all octets = <<>>", "heartbeat on a channel"),
    (r"type (\d+), all octets = <<>>: unknown_frame", r"unknown frame type \1"),
    (r"type 1, all octets = <<.*>>: \{invalid_frame_end_marker,0\}", "frame ends with octet 0 instead of 206"),
    (r"cannot decode <<.*>>", "(bytes are left over at|a value goes beyond) the end of the frame"),
    (r"(invalid expiration '.*': )(no_integer|\{.*\})", r"\1not a number of milliseconds up to \d+"),
    (r'invalid message: \{unacceptable_type_in_header,"(B?CC)",\w+\}', r"unacceptable type in header '\1': .*"),
    (r"Invalid x-match field (type|value) .*", ".*invalid x-match, expected .*"),
    (r"The binding key must be an integer: <<.*>>", "(.*invalid weight, |The binding key must be an integer).*"),
    (r'(.*)<<"quorum">>(.*)', r"\1quorum\2"),
    (r"(inequivalent arg .* of type )'(?:byte|short|long)'(.*)", r"\1'signedint'\2"),
]


def explain(difference):
    """Returns the classes of a difference, none if it is unclassified, and our answer with RabbitMQ's details."""
    names, ours = [], [dict(event) for event in difference.ours]
    for name, (field, is_meant) in DETAILS.items():
        for our, their in ((our, their) for our in ours for their in difference.theirs if our["is"] == their["is"]):
            if our.get(field) != their.get(field) and is_meant(difference, their, our):
                our[field] = their[field]
                names.append(name)
    if ours == difference.theirs:
        return sorted(set(names)), ours
    theirs = difference.theirs
    rest = replace(difference, theirs=_except(theirs, ours), ours=_except(ours, theirs))
    parting = next((name for name, is_meant in PARTINGS.items() if is_meant(rest)), None)
    return sorted({*names, parting}) if parting else [], ours


def _erlang_terms(_, their, our):
    both = f"{their['text']}\0{our['text']}"
    code = re.escape(their["text"].partition(" - ")[0])
    return any(re.fullmatch(f"{code} - {theirs}\0{code} - {ours}", both) for theirs, ours in TEXTS)


def _quorum_consumer_count(case, their, our):
    queue = our["queue"]
    is_right = our["consumers"] == len(case.after.consumers_of(queue))
    return their["queue"] == queue and case.before.is_quorum(queue) and is_right


def _fresh_dead_letter(case, their, our):
    is_same = (their["body"], their["properties"]) == (our["body"], our["properties"])
    is_letter = "x-death" in our["properties"].get("headers", {})
    return is_same and is_letter and their["redelivered"] and not case.before.was_delivered(their)


def _streams(case):
    is_stream = _arguments(case).get("x-queue-type") == "stream"
    return is_stream and _has(case.theirs, "queue.declare-ok") and _closes(case.ours, 406, "'stream' .*not implemented")


def _transient_queues(case):
    return _closes(case.theirs, 541, "transient_nonexcl_queues") and _goes_past(case, "durable")


def _retired_arguments(case):
    return _closes(case.theirs, 406, f"arg '({RETIRED})'") and _goes_past(case, RETIRED)


def _retry_arguments(case):
    if _closes(case.theirs, 406, f"invalid arg '{RETRY}' .* rabbit_classic_queue"):
        return _goes_past(case, "durable")
    if _closes(case.ours, 406, f"inequivalent arg '{RETRY}'"):
        return not case.before.is_quorum(case.queue)
    arguments = _arguments(case)
    if _closes(case.ours, 406, "invalid arg 'x-delivery-limit' .*expected integer"):
        return not isinstance(arguments["x-delivery-limit"], list) or arguments["x-delivery-limit"][0] not in "bBsuIil"
    kind = arguments.get("x-delayed-retry-type", "all")
    shortest = _milliseconds(arguments.get("x-delayed-retry-min", ["I", 1]))
    longest = _milliseconds(arguments.get("x-delayed-retry-max", ["I", shortest]))
    is_sound = kind in ("all", "disabled", "failed", "returned") and 0 < shortest <= longest
    return not is_sound and _closes(case.ours, 406, f"invalid arg '{RETRY}'")


def _redeclare_without_type(case):
    is_refused = _closes(case.theirs, 406, "arg 'x-queue-type' .* received 'classic' but current is 'quorum'")
    return is_refused and "x-queue-type" not in _arguments(case) and _goes_past(case, "x-queue-type")


def _quorum_conditional_delete(case):
    if not _closes(case.theirs, 540, "if-(unused|empty) flag set are not supported by quorum queues"):
        return False
    fields = case.step["fields"]
    reasons = ["in use"] if fields.get("if_unused") and case.before.consumers_of(case.queue) else []
    reasons += ["not empty"] if fields.get("if_empty") and case.queue in case.before.filled else []
    return _closes(case.ours, 406, "|".join(reasons)) if reasons else not _has(case.ours, ".*close")


def _quorum_exclusive_consumer(case):
    consumers = case.after.consumers_of(case.queue)
    is_shared = len(consumers) > 1 or case.before.arguments(case.queue).get("x-single-active-consumer")
    is_conflict = is_shared and any(consumer.get("exclusive") for consumer in consumers)
    is_taken = case.step["do"] == "basic.consume" and not _has(case.theirs, ".*close")
    return is_taken and is_conflict and case.before.is_quorum(case.queue) and _closes(case.ours, 403, "exclusive use")


def _quorum_exact_limit(case):
    arguments = case.before.arguments("q0")
    is_weighed = case.before.is_quorum("q0") and "x-max-length-bytes" in arguments
    if is_weighed and _length(case.theirs) < _length(case.ours) <= arguments["x-max-length-bytes"][1] // len("m00"):
        return True
    is_limited = case.before.is_quorum("q0") and arguments.get("x-overflow") == "reject-publish"
    if not is_limited or case.step["do"] not in ("basic.publish", "tx.commit"):
        return False
    counts = [event["messages"] for event in case.theirs if event.get("queue") == "q0"]
    taken = [event["body"] for event in case.theirs if event["is"] == "basic.deliver"]
    length = max(counts, default=len(taken))
    size_bytes = length * case.after.body_bytes_max
    limits = (("x-max-length", length), ("x-max-length-bytes", size_bytes))
    is_over = any(name in arguments and amount > arguments[name][1] for name, amount in limits)
    has_less = all(
        event["is"] == "basic.nack" or event.get("queue") == "q0" and event["messages"] < length for event in case.ours
    )
    return is_over and (has_less or _closes(case.ours, 406, "partial tx completion"))


def _unknown_method(case):
    code = {"unknown class": 540, "unknown method": 503}.get(case.step["do"])
    return code and _has(case.theirs, "socket.closed") and _closes(case.ours, code, "unknown class|unimplemented")


def _routed_at_commit(case):
    if case.step["do"] == "tx.commit":
        return _closes(case.theirs, 506, r"failed to deliver message: \{not_found") and _has(case.ours, "tx.commit-ok")
    is_refused = _closes(case.theirs, 404, "no exchange") or _closes(case.theirs, 403, "internal exchange")
    is_kept = case.step["do"] == "basic.publish" and case.before.channels[case.step["on"]].is_transactional
    return is_refused and is_kept and all(event["is"] == "counts" for event in case.ours)


def _turn_after_full_window(case):
    if not all(event["is"] == "basic.deliver" for event in case.theirs + case.ours):
        return False
    served = [case.after.consumer(event) for event in case.theirs + case.ours]
    ranks = {(one.get("queue"), str(one.get("arguments", {}).get("x-priority"))) for one in served}
    if len(ranks) != 1 or _messages(case.theirs) != _messages(case.ours):
        return False
    queue = served[0].get("queue")
    is_shared = not case.before.arguments(queue).get("x-single-active-consumer")
    return is_shared and queue in case.after.had_full_window and any(one is not served[0] for one in served)


def _order_of_returns(case):
    events = case.theirs + case.ours
    if not events or len(case.theirs) != len(case.ours) or not all(event.get("redelivered") for event in events):
        return False
    queues = {case.after.consumer(event).get("queue", case.queue) for event in events}
    places = [[(event.get("consumer"), event["body"]) for event in one] for one in (case.theirs, case.ours)]
    if places[0] == places[1]:
        return False
    is_permuted = _messages(case.theirs) == _messages(case.ours)
    if all(map(case.before.is_quorum, queues)):
        has_more = any(queue in case.after.filled for queue in queues)
        return len(case.ours) > 1 and is_permuted or has_more and _bodies(case.theirs) != _bodies(case.ours)
    is_batch = case.step["do"] in ("basic.recover", "basic.recover-async", "basic.nack", "tx.commit")
    has_holders = all(len(case.before.holders.get(queue, ())) > 1 for queue in queues)
    return is_batch and has_holders and is_permuted and len(case.ours) > 1


def _except(events, others):
    return [event for event in events if event not in others]


def _length(events):
    return max((event["messages"] for event in events if event["is"] == "counts" and event["queue"] == "q0"), default=0)


def _arguments(case):
    return case.step["fields"].get("arguments", {})


def _milliseconds(value):
    return value[1] if isinstance(value, list) and value[0] == "I" else 0


def _has(events, name):
    return any(re.fullmatch(name, event["is"]) for event in events)


def _closes(events, code, text):
    return any(event.get("code") == code and re.search(text, event["text"]) for event in events)


def _goes_past(case, names):
    """Tells whether we take a declare, or refuse it for something else than these names."""
    return _has(case.ours, "queue.declare-ok") or _closes(case.ours, 406, f"(arg|property) '(?!({names})')")


def _bodies(events):
    return sorted(event["body"] for event in events)


def _messages(events):
    keys = ("body", "properties", "redelivered", "exchange", "key")
    return sorted(json.dumps([event[key] for key in keys], sort_keys=True) for event in events)


DETAILS = {
    "erlang-terms": ("text", _erlang_terms),
    "quorum-consumer-count": ("consumers", _quorum_consumer_count),
    "fresh-dead-letter": ("redelivered", _fresh_dead_letter),
}
PARTINGS = {
    "streams": _streams,
    "transient-queues": _transient_queues,
    "retired-arguments": _retired_arguments,
    "retry-arguments": _retry_arguments,
    "redeclare-without-type": _redeclare_without_type,
    "quorum-conditional-delete": _quorum_conditional_delete,
    "quorum-exclusive-consumer": _quorum_exclusive_consumer,
    "quorum-exact-limit": _quorum_exact_limit,
    "unknown-method": _unknown_method,
    "routed-at-commit": _routed_at_commit,
    "turn-after-full-window": _turn_after_full_window,
    "order-of-returns": _order_of_returns,
}
CLASSES = [*DETAILS, *PARTINGS]
