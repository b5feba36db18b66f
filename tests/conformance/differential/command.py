"""Compares BraidMQ with a running RabbitMQ (--peer), or with the record of RabbitMQ's answers (without)."""

import argparse
import contextlib
import json
import lzma
import multiprocessing
import os
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from .comparison import follow, lead
from .report import Report
from .site import Site, own_vhost

RECORD = Path(__file__).with_name("record.jsonl.xz")
# A record is written only if RabbitMQ gives the same answers so many times more.
RECORD_CHECKS = 3
_worker = {}


def main():
    """Runs the command line, and returns its exit code."""
    options = _options()
    if options.peer:
        tasks = [(seed, None) for seed in options.seeds or range(200)]
    else:
        with lzma.open(options.record, "rt") as lines:
            tasks = [task for task in map(json.loads, lines) if not options.seeds or task[0] in options.seeds]
    report, lines = Report(options.show), []
    for result in _results(options, tasks):
        report.add(*result)
        if options.write_record:
            lines.append(json.dumps(result[:2], separators=(",", ":")) + "\n")
    if options.write_record and not report.failed:
        options.record.write_bytes(lzma.compress("".join(lines).encode()))
    return report.finish()


def _options():
    parser = argparse.ArgumentParser(description=__doc__)
    add, address = parser.add_argument, {"type": _address, "metavar": "HOST:PORT"}
    add("--peer", **address, help="AMQP of RabbitMQ")
    add("--peer-http", **address, help="its management API, which makes the vhosts (port 15672 of its host)")
    add("--broker", **address, default=os.environ.get("AMQP_PORT"), help="AMQP of BraidMQ ($AMQP_PORT)")
    add("--broker-http", **address, default=os.environ.get("HTTP_PORT"), help="its management API ($HTTP_PORT)")
    add("--seeds", "--seed", type=_seeds, metavar="N|FROM..TO", help="one seed, or a range without its end (0..200)")
    add("--show", action="store_true", help="print both transcripts")
    add("--workers", type=int, default=4, help="sequences at a time (4)")
    add("--patience", type=float, default=10, metavar="SECONDS", help="longest wait for what only RabbitMQ did (10)")
    add("--record", type=Path, default=RECORD, metavar="FILE", help="another record than the committed one")
    add("--write-record", action="store_true", help="write the record from the peer; needs no BraidMQ")
    options = parser.parse_args()
    if options.peer and not options.peer_http:
        options.peer_http = options.peer[0], 15672
    if options.write_record and not options.peer:
        parser.error("--write-record needs --peer")
    if not options.write_record and not (options.broker and options.broker_http):
        parser.error("run it under with-broker, or give --broker and --broker-http")
    return options


def _address(text):
    host, _, port = text.rpartition(":")
    return host or "127.0.0.1", int(port)


def _seeds(text):
    first, _, end = text.partition("..")
    return range(int(first), int(end or int(first) + 1))


def _results(options, tasks):
    brokers = {"peer": options.peer_http} if options.peer else {}
    if not options.write_record:
        brokers["broker"] = options.broker_http
    workers, vhosts = max(1, min(options.workers, len(tasks))), multiprocessing.SimpleQueue()
    with contextlib.ExitStack() as stack:
        for _ in range(workers):
            vhosts.put({role: stack.enter_context(own_vhost(address)) for role, address in brokers.items()})
        pool = ProcessPoolExecutor(workers, initializer=_begin, initargs=(options, vhosts))
        stack.callback(pool.shutdown, cancel_futures=True)
        yield from pool.map(_run, tasks)


def _begin(options, vhosts):
    _worker.update({role: Site(getattr(options, role), vhost) for role, vhost in vhosts.get().items()}, options=options)


def _run(task):
    (seed, transcript), options = task, _worker["options"]
    try:
        transcript = transcript or lead(_worker["peer"], seed)
        if not options.write_record:
            return seed, transcript, *follow(_worker["broker"], transcript, options.patience), None
        for _ in range(RECORD_CHECKS):
            answers, verdicts = follow(_worker["peer"], transcript, 0)
            if verdicts:
                break
        return seed, transcript, answers, verdicts, "RabbitMQ differs from itself" if verdicts else None
    except OSError as error:
        who = "BraidMQ" if transcript and not options.write_record else "RabbitMQ"
        return seed, transcript or [], [], {}, f"{who}: {error}"
