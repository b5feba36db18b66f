"""The chart for a matrix of values: each object as Kubernetes wants it, and each setting one that the broker knows."""

import re
import tomllib

import helm_python
import kubernetes_validate
import yaml

from . import CHART

VERSIONS = ["1.28", "1.34"]

# Objects of operators that Kubernetes has no schema for.
FOREIGN = ("monitoring.coreos.com/", "cert-manager.io/")

USERS = [{"name": "ada"}, {"name": "sensor", "password": 'a "<quoted>" \\ one', "write": r"^amq\.topic$", "tags": "monitoring"}]

GOOD = {
    "as it is": {},
    "one node without TLS": {"replicas": 1, "tls": {"from": "off"}},
    "users and settings": {"users": USERS, "config": "[limits]\nconnections_max = 5000\n"},
    "everything watched": {"monitoring": {"serviceMonitor": True, "rules": True, "dashboard": True, "labels": {"release": "prometheus"}}},
    "a certificate of cert-manager": {"tls": {"from": "cert-manager", "issuer": {"name": "company", "kind": "ClusterIssuer"}, "names": ["mq.example.org"]}},
    "secrets of one's own": {"configSecret": "a", "keysSecret": "b", "tls": {"from": "secret", "secret": "c"}},
    "closed and placed": {
        "networkPolicy": {"enabled": True, "clients": [{"podSelector": {"matchLabels": {"uses": "mq"}}}]},
        "nodeSelector": {"disk": "ssd"},
        "tolerations": [{"key": "mq", "operator": "Exists"}],
        "affinity": {"nodeAffinity": {}},
        "priorityClassName": "high",
        "image": {"pullSecrets": [{"name": "registry"}]},
        "podAnnotations": {"a": "b"},
        "podLabels": {"c": "d"},
    },
    "for the world": {"service": {"type": "LoadBalancer", "annotations": {"x": "y"}, "loadBalancerSourceRanges": ["10.0.0.0/8"]}, "storage": {"class": "fast", "size": "1Ti"}},
    "an address in the certificate": {"tls": {"names": ["192.0.2.7", "mq.example.org"]}},
}

PAGE = (CHART.parents[2] / "docs/kubernetes.md").read_text()
for number, block in enumerate(re.findall(r"```yaml[^\n]*\n(.*?)```", PAGE, re.DOTALL), 1):
    GOOD[f"example {number} of docs/kubernetes.md"] = yaml.safe_load(block)

BAD = {
    "a number in words": {"replicas": "three"},
    "no node": {"replicas": 0},
    "a mistyped key": {"tsl": {"from": "off"}},
    "an unknown way to a certificate": {"tls": {"from": "heaven"}},
    "a certificate that nobody names": {"tls": {"from": "secret"}},
    "a user that no Secret can have": {"users": [{"name": "a b"}]},
    "a mistyped field of a user": {"users": [{"name": "a", "wirte": ".*"}]},
}


def run():
    passed = failed = 0
    for expected, table in ((True, GOOD), (False, BAD)):
        for name, values in table.items():
            complaint = check(values) if expected else refused(values)
            passed, failed = passed + (not complaint), failed + bool(complaint)
            print(f"{'FAIL' if complaint else 'ok  '} {name}{': ' if complaint else ''}{complaint or ''}", flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


def check(values):
    """What is wrong with the chart for `values`; None: nothing."""
    try:
        objects = render(values)
    except helm_python.HelmError as error:
        return str(error)
    for found in objects:
        if found["apiVersion"].startswith(FOREIGN):
            continue
        for version in VERSIONS:
            try:
                kubernetes_validate.validate(found, version, strict=True)
            except Exception as error:  # noqa: BLE001  (it has many kinds, and each says what is wrong)
                return f"{found['kind']} {found['metadata']['name']}, Kubernetes {version}: {error}"
    return unknown_settings(objects) or wrong_users(objects, values) or wrong_rules(objects, values)


def refused(values):
    try:
        render(values)
    except helm_python.HelmError:
        return None
    return "it is taken"


def render(values):
    """All objects of the chart, without the notes."""
    with helm_python.Chart.load(CHART) as chart:
        # Rendering alone does not look at the schema.
        chart.validate_schema(values)
        manifests = chart.render(values=values, name="mq")
    texts = (text for path, text in manifests.items() if path.endswith(".yaml"))
    return [found for text in texts for found in yaml.safe_load_all(text) if found]


def unknown_settings(objects):
    """A variable for the broker that names none of its keys."""
    keys = tomllib.loads((CHART.parents[1] / "braidmq.toml").read_text())
    known = {f"BRAIDMQ_{name}".upper() for name, value in keys.items() if not isinstance(value, dict)}
    known |= {f"BRAIDMQ_{section}_{key}".upper() for section, of in keys.items() if isinstance(of, dict) for key in of}
    known |= {"BRAIDMQ_CONFIG", "BRAIDMQ_USER", "BRAIDMQ_PASSWORD"}
    (nodes,) = (found for found in objects if found["kind"] == "StatefulSet")
    names = [variable["name"] for variable in nodes["spec"]["template"]["spec"]["containers"][0]["env"]]
    unknown = [name for name in names if name.startswith("BRAIDMQ_") and name not in known]
    return f"the broker does not know {unknown}" if unknown else None


def wrong_rules(objects, values):
    """The alerts are those of the plain file, about the nodes of this release alone."""
    if not values.get("monitoring", {}).get("rules"):
        return None
    (rules,) = (found["spec"] for found in objects if found["kind"] == "PrometheusRule")
    plain = yaml.safe_load((CHART / "files/alerts.yaml").read_text())
    restored = re.sub(r'namespace="[^"]*",service="mq-braidmq-nodes"', 'job="braidmq"', str(rules))
    return None if "job=" not in str(rules) and restored == str(plain) else f"the alerts became {rules}"


def wrong_users(objects, values):
    """The configuration has to say what the values do, whatever characters are in a password."""
    texts = [found["stringData"]["braidmq.toml"] for found in objects if "braidmq.toml" in found.get("stringData", {})]
    for text in texts:
        written = tomllib.loads(text).get("users", [])
        for user, wanted in zip(written, values.get("users", []), strict=True):
            made_up = re.fullmatch(r"[A-Za-z0-9]{32}", user["password"]) if "password" not in wanted else True
            if not made_up or user != {**user, **wanted}:
                return f"{wanted} became {user}"
    return None
