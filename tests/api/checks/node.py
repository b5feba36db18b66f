"""Nodes on free ports, with their files below the current folder."""

import contextlib
import os
import pathlib
import re
import subprocess
import tempfile
import time

import requests

LOGIN = ("api-tester", "the password of the tester")
WAIT_S = 90


def wait_for(what, attempt):
    until = time.monotonic() + WAIT_S
    while not (result := attempt()):
        if time.monotonic() > until:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.05)
    return result


@contextlib.contextmanager
def started(*flags):
    folder = pathlib.Path(tempfile.mkdtemp(dir="."))
    listeners = [f"--{name}listen=127.0.0.1:0" for name in ("", "amqp-", "mqtt-", "nats-", "http-", "cluster-")]
    command = [os.environ["BRAIDMQ"], "serve", "--data-dir", folder / "data", *listeners, *flags]
    environment = {"BRAIDMQ_USER": LOGIN[0], "BRAIDMQ_PASSWORD": LOGIN[1]}
    with open(folder / "log", "wb") as log:
        process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
    try:
        yield Node(process, folder / "log")
    finally:
        process.kill()
        process.wait()


class Node:
    def __init__(self, process, log):
        self.process, self.log = process, log
        wait_for("a node to be ready", self.is_ready)
        self.addresses = dict(re.findall(r"^listening (\w+) (\S+)", log.read_text(), re.MULTILINE))
        self.url = f"http://{self.addresses['http']}"
        self.session = requests.Session()
        self.session.trust_env = False

    def is_ready(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the node did not start: {self.log.read_text()}")
        return "ready" in self.log.read_text().splitlines()

    def port(self, protocol):
        return int(self.addresses[protocol].split(":")[1])

    def ask(self, method, path, body=None):
        """A request that has to succeed."""
        answer = self.session.request(method, self.url + path, json=body, auth=LOGIN, timeout=WAIT_S)
        if not answer.ok:
            raise RuntimeError(f"{method} {path}: {answer.status_code} {answer.text}")
        return answer.json() if answer.content else None

    def ailment(self):
        if panics := re.findall(r".*panicked.*\n.*", self.log.read_text()):
            return "\n".join(panics)
        self.ask("GET", "/api/users")
        health = self.session.get(f"{self.url}/healthz", timeout=WAIT_S).text
        return None if health == "ok\n" else health
