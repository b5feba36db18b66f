"""The common commands of the rabbitmqadmin that is written in Python (upstream archive of Debian's source package of RabbitMQ)."""

import re
import shlex
import subprocess
import sys
import time

from . import fetch, program

NAME = "rabbitmqadmin"
TITLE = "rabbitmqadmin (Python), our commands"
VERSION = "4.0.5"
DEBIAN_VERSION = "4.0.5-6+deb13u2"
SOURCE = "Debian source"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 54
FULL_ONLY = True

# RabbitMQ's lists follow what happens by some seconds.
LIST_PATIENCE_S = 12
LIST_PAUSE_S = 1

# Somebody to be listed and closed.
CLIENT = """
import amqp, sys
connection = amqp.Connection(f"127.0.0.1:{sys.argv[1]}")
connection.connect()
channel = connection.channel()
channel.basic_consume(channel.queue_declare(exclusive=True).queue, consumer_tag="listener")
print(connection.sock.getsockname()[1], flush=True)
while True:
    connection.drain_events()
"""

# In their order, each with what it has to print. Refusals begin with stars.
COMMANDS = {
    "show overview": r"^\d+\.\d+\S*\t\S+\t\d+\t\d+$",
    "list nodes": r"\tdisc\t\d+$",
    "list connections": r"\tguest\t1$",
    "list channels": r" \(1\)\tguest$",
    "list consumers consumer_tag ack_required": r"^listener\tTrue$",
    "close connection name=CONNECTION": "closed",
    "declare vhost name=yard": "declared",
    "declare user name=porter password=a-long-one tags=monitoring": "declared",
    "declare permission vhost=yard user=porter configure=^p write=.* read=.*": "declared",
    "list users name tags": r"^porter\t.*monitoring",
    "list permissions user vhost configure": r"^porter\tyard\t\^p$",
    "-V yard declare exchange name=gate type=topic": "declared",
    "-V yard declare queue name=trucks queue_type=quorum": "declared",
    """-V yard declare queue name=vans 'arguments={"x-max-length":9}'""": "declared",
    "-V yard declare queue name=vans": r"\*\*\* .*inequivalent arg 'x-max-length'",
    "-V yard declare binding source=gate destination=vans routing_key=van": "declared",
    "-V yard list exchanges": r"^gate\ttopic$",
    "-V yard list bindings": r"^gate\tvans\tvan$",
    """-V yard publish exchange=gate routing_key=van payload=first 'properties={"headers":{"size":3}}'""": "published$",
    "-V yard publish routing_key=vans payload=second": "published$",
    "-V yard publish exchange=gate routing_key=none payload=lost": "NOT routed",
    "-V yard list queues": r"^vans\t2$",
    "-V yard --sort=name --sort-reverse list queues name type": r"^vans\tclassic\ntrucks\tquorum$",
    "-V yard list queues name message_stats.publish": r"^vans\t2$",
    "list vhosts": r"^yard\t2$",
    "-V yard get queue=vans": r"^van\tgate\t1\tfirst\t5\tstring\t.*False$",
    "-V yard -f pretty_json get queue=vans ackmode=ack_requeue_false": r'"size": 3[\s\S]*"redelivered": true',
    "-V yard purge queue name=vans": "purged",
    "-V yard -f raw_json get queue=vans": r"^\[\]$",
    """-V yard declare policy name=brief pattern=. 'definition={"message-ttl":9000}' apply-to=queues""": "declared",
    """-V yard declare operator_policy name=short pattern=. 'definition={"max-length":5}' apply-to=queues""": "declared",
    "declare vhost_limit vhost=yard name=max-queues value=7": "declared",
    "list policies": r"^yard\tbrief\t.*9000",
    "list operator_policies": r"^yard\tshort\t.*max-length",
    "list vhost_limits": r'^yard\t.*"max-queues": 7',
    "list parameters": "",
    "-V yard -f table list queues name policy operator_policy": r"vans\W+brief\W+short",
    "export all.json": "Exported",
    "-V yard export yard.json": "Exported",
    "-V yard delete binding source=gate destination_type=queue destination=vans properties_key=van": "deleted",
    "-V yard delete queue name=vans": "deleted",
    "-V yard delete queue name=none": r"\*\*\* Not found",
    "-V yard import yard.json": "Uploaded",
    "-V yard list bindings source destination": r"^gate\tvans$",
    "-V yard delete exchange name=gate": "deleted",
    "import all.json": "Uploaded",
    "-V yard -u porter -p a-long-one list exchanges": r"^gate\ttopic$",
    "-u porter -p wrong list queues": r"\*\*\* Access refused",
    "-V yard delete policy name=brief": "deleted",
    "-V yard delete operator_policy name=short": "deleted",
    "delete vhost_limit vhost=yard name=max-queues": "deleted",
    "delete permission vhost=yard user=porter": "deleted",
    "delete user name=porter": "deleted",
    "delete vhost name=yard": "deleted",
}


def prepare(folder):
    fetch.python_tools()
    fetch.once(folder / "fetched", DEBIAN_VERSION, lambda path: fetch.debian_source("rabbitmq-server", DEBIAN_VERSION, path))


def run(folder, ports):
    tool = [sys.executable, folder / "fetched/source/deps/rabbitmq_management/bin/rabbitmqadmin"]
    tool += ["--host=127.0.0.1", f"--port={ports['http']}", "--format=tsv"]
    for exported in ("all.json", "yard.json"):
        (folder / exported).unlink(missing_ok=True)
    command = [fetch.python_tools(), "-c", CLIENT, str(ports["amqp"])]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as client:
        try:
            listing, ours = [*tool, "list", "connections", "name"], rf"^\S+:{client.stdout.readline().strip()} .*$"
            name = "unlisted" if check(listing, folder, ours) else shlex.quote(re.search(ours, fetch.run(*listing), re.MULTILINE)[0])
            return {line: check([*tool, *shlex.split(line.replace("CONNECTION", name))], folder, wanted) for line, wanted in COMMANDS.items()}
        finally:
            client.kill()


def check(command, folder, wanted):
    """None if `command` prints what is `wanted`; what only reads is asked again for a while."""
    until = time.monotonic() + (LIST_PATIENCE_S if {"list", "show"} & set(command) else 0)
    while True:
        is_good, output = program.run(command, folder)
        if is_good != wanted.startswith(r"\*") and re.search(wanted, output, re.MULTILINE):
            return None
        if time.monotonic() >= until:
            return program.why(output)
        time.sleep(LIST_PAUSE_S)
