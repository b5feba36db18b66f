"""Ansible's modules for RabbitMQ (PyPI) in a playbook of ours. Each part of it runs twice: the second time nothing may change."""

import json

from . import fetch, program

NAME = "ansible"
TITLE = "Ansible `community.rabbitmq`, our playbook twice"
VERSION = "12.3.0"
SOURCE = "PyPI"
PEER = "RabbitMQ 4.3.6"
PEER_PASSES = 28
EXCLUDED = "modules that do not speak HTTP: most call `rabbitmqctl`"
FULL_ONLY = True

PINS = "requirements-ansible.txt"
PARTS = ["make", "remove", "end"]


def prepare(_folder):
    fetch.python_tools(PINS)


def run(folder, ports):
    outcomes = {}
    for part in PARTS:
        for suffix, has_to_change in (("", True), (" again", False)):
            for task in play(folder, ports, part):
                result = task["hosts"]["localhost"]
                is_good = not result.get("failed") and result["changed"] == has_to_change
                said = {key: result[key] for key in ("changed", "msg", "details") if key in result}
                outcomes[task["task"]["name"] + suffix] = None if is_good else program.why(json.dumps(said))
    return outcomes


def play(folder, ports, part):
    """Ansible's reports of the tasks with the tag `part`."""
    command = [fetch.python_tools(PINS).with_name("ansible-playbook"), f"--tags={part}", f"--extra-vars=http_port={ports['http']}"]
    environment = {"ANSIBLE_HOME": str(folder), "ANSIBLE_PIPELINING": "true", "ANSIBLE_STDOUT_CALLBACK": "ansible.posix.json", "LC_ALL": "C.UTF-8"}
    is_good, output = program.run([*command, fetch.HERE / "ansible_playbook.yml"], folder, environment)
    if not is_good:
        raise SystemExit(f"run-suites: the playbook did not run:\n{output[-4000:]}")
    report, _ = json.JSONDecoder().raw_decode(output, output.index("{\n"))
    return report["plays"][0]["tasks"]
