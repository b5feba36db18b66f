"""RabbitMQ's Java client and Spring AMQP in tests of ours (the folder `java`), and short runs of PerfTest; all from Maven Central."""

import shutil

from . import fetch, junit, program

NAME = "java"
TITLE = "Java client, Spring AMQP, PerfTest, our tests"
VERSION = "5.25.0, 3.2.5, 2.22.1"
SOURCE = "Maven"
PEER = "RabbitMQ 4.3.6"
# It refuses Spring's anonymous queue for its x-queue-master-locator.
PEER_PASSES = 14
FULL_ONLY = True

TESTS = fetch.HERE / "java"
COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
CLASSES = "classes:fetched/target/dependency/*"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", CLASSES]

# Each ends when its consumer has all messages.
LOADS = {
    "defaults": "",
    "quorum queue with confirms": "--quorum-queue --queue perf-quorum --confirm 50 --qos 100 --multi-ack-every 10",
    "transactions": "--flag persistent --ptxsize 50 --ctxsize 50",
    "bodies of several frames": "--size 200000 --confirm 10 --qos 10",
    "polling": "--polling --polling-interval 1",
}
LOAD_TIMEOUT_S = 90


def prepare(folder):
    def install(path):
        shutil.copy(TESTS / "pom.xml", path)
        fetch.run("mvn", "--batch-mode", "--quiet", COPY, cwd=path)

    if not (shutil.which("mvn") and shutil.which("javac")):
        fetch.debian_packages(["maven", "default-jdk-headless"])
    fetch.once(folder / "fetched", (TESTS / "pom.xml").read_text(), install)
    shutil.rmtree(folder / "classes", ignore_errors=True)
    fetch.run("javac", "-cp", CLASSES, "-d", "classes", *TESTS.glob("*.java"), cwd=folder)


def run(folder, ports):
    url, out = f"amqp://guest:guest@127.0.0.1:{ports['amqp']}/%2f", folder / "TEST-junit-jupiter.xml"
    out.unlink(missing_ok=True)
    command = [*JAVA, "org.junit.platform.console.ConsoleLauncher", "execute", "--scan-classpath=classes", "--reports-dir=."]
    _, output = program.run(command, folder, {"AMQP_URL": url})
    if not out.exists():
        raise SystemExit(f"run-suites: JUnit did not run:\n{output[-4000:]}")
    outcomes = junit.read(out)
    for name, flags in LOADS.items():
        command = [*JAVA, "com.rabbitmq.perf.PerfTest", "--uri", url, "--pmessages", "500", "--cmessages", "500", *flags.split()]
        is_good, output = program.run(command, folder, timeout_s=LOAD_TIMEOUT_S)
        outcomes[f"PerfTest::{name}"] = None if is_good and "Consumer reached message limit" in output else program.why(output)
    return outcomes
