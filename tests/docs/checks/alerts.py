"""Each alert fires when it should and not otherwise, uses metrics that a node has, and has its page."""

import pathlib
import re
import shutil
import tempfile
import urllib.request

import yaml
from suites import fetch

from . import DOCS, ROOT, isolation, pages

RULES_FILE = ROOT / "deploy/helm/braidmq/files/alerts.yaml"
RULES = {rule["alert"]: rule for group in yaml.safe_load(RULES_FILE.read_text())["groups"] for rule in group["rules"]}
# All as text: to YAML, the series 0x60 is a number.
CASES = yaml.load((ROOT / "tests/docs/alert-cases.yaml").read_text(), yaml.BaseLoader)
METRIC = re.compile(r"\b(?:braidmq|rabbitmq)_[a-z_]*[a-z]\b")
HEADINGS = ["What it means", "Find the cause", "What to do"]


def checks():
    return {
        "alerts: each fires, and stays quiet": with_promtool,
        "alerts: each has its page": without_page,
        "alerts: their metrics exist": lambda: isolation.call(unknown_metrics),
    }


def promtool():
    """The machine's own, or Debian's, only unpacked: installing the package would start a Prometheus."""

    def install(path):
        (path / "lists/partial").mkdir(parents=True)
        own_lists = ["-o", f"Dir::State::Lists={path}/lists", "-o", f"Dir::Cache={path}"]
        # Since Debian 13 it has a package of its own.
        wanted = "?or(?exact-name(prometheus),?exact-name(promtool))"
        fetch.run("apt-get", *own_lists, "update")
        fetch.run("apt-get", *own_lists, "download", wanted, cwd=path)
        for package in path.glob("*.deb"):
            fetch.run("dpkg-deb", "--extract", package, path)

    return shutil.which("promtool") or fetch.once(fetch.folder("docs-promtool"), "", install) / "usr/bin/promtool"


def promtool_test(alert, case, fires, job="braidmq"):
    labels = f'{{job="{job}",instance="a"}}'
    question = {
        "expr": f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})',
        "eval_time": "60m",
        "exp_samples": [{"labels": "{}", "value": 1}] if fires else [],
    }
    series = [{"series": name + labels, "values": values} for name, values in case.items()]
    return {"name": f"{job}: {case}", "interval": "1m", "input_series": series, "promql_expr_test": [question]}


def with_promtool():
    if untried := [alert for alert in RULES if not all(CASES.get(alert, {}).get(key) for key in ("fires", "quiet"))]:
        return f"alert-cases.yaml lacks cases for {untried}"
    tests = []
    for alert, cases in CASES.items():
        tests += [promtool_test(alert, case, True) for case in cases["fires"]]
        tests += [promtool_test(alert, case, False) for case in cases["quiet"]]
        # A RabbitMQ that the same Prometheus watches has metrics of the same names.
        tests += [promtool_test(alert, case, False, "rabbitmq") for case in cases["fires"] if case]
    (configuration,) = pages.blocks((DOCS / "alerts/README.md").read_text())
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(RULES_FILE, folder)
        pathlib.Path(folder, "prometheus.yml").write_text(configuration.text)
        pathlib.Path(folder, "tests.yml").write_text(yaml.safe_dump({"rule_files": [RULES_FILE.name], "tests": tests}))
        fetch.run(promtool(), "check", "config", "prometheus.yml", cwd=folder)
        fetch.run(promtool(), "test", "rules", "tests.yml", cwd=folder)
    return None


def without_page():
    index = DOCS / "alerts/README.md"
    named = {alert: ROOT / rule["annotations"]["runbook"] for alert, rule in RULES.items()}
    complaints = [f"no rule names {page.name}" for page in set(index.parent.glob("*.md")) - {index, *named.values()}]
    for alert, page in named.items():
        if re.findall(r"^##? (.*)", page.read_text(), re.MULTILINE) != [alert, *HEADINGS]:
            complaints.append(f"{page.name} needs the headings {[alert, *HEADINGS]}")
        if f"[{alert}]({page.name}) | {RULES[alert]['labels']['severity']} |" not in index.read_text():
            complaints.append(f"the index does not list {alert} with its severity")
    return "\n".join(complaints)


def unknown_metrics():
    node = isolation.start_node()
    with urllib.request.urlopen("http://127.0.0.1:15672/metrics") as page:
        served = set(re.findall(r"^\w+", page.read().decode(), re.MULTILINE))
    node.kill()
    expressions = " ".join(rule["expr"] for rule in RULES.values())
    used = set(re.findall(r"(\w+)\{", expressions) + METRIC.findall(expressions)) - {"up"}
    for page in [*DOCS.glob("alerts/*.md"), DOCS / "sizing.md"]:
        used.update(METRIC.findall(" ".join(pages.inline_code(page.read_text()))))
    return "\n".join(f"/metrics has no {name}" for name in sorted(used - served))
