"""Makes what a suite expects to find, through the management API: the same calls serve our broker and a peer."""

import base64
import http.client
import json
import urllib.parse

ANSWER_TIMEOUT_S = 60
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def put(ports, path, body):
    """PUT as guest, to the path with the parts `path`."""
    target = "/api/" + "/".join(urllib.parse.quote(part, safe="") for part in path)
    headers = {"Authorization": f"Basic {base64.b64encode(b'guest:guest').decode()}", "Content-Type": "application/json"}
    connection = http.client.HTTPConnection("127.0.0.1", ports["http"], timeout=ANSWER_TIMEOUT_S)
    try:
        connection.request("PUT", target, json.dumps(body), headers)
        answer = connection.getresponse()
        if answer.status >= 300:
            raise SystemExit(f"run-suites: PUT {target}: {answer.status} {answer.read().decode()}")
    finally:
        connection.close()


def user(ports, name, password, tags=""):
    """A user who may do everything in the default vhost."""
    put(ports, ["users", name], {"password": password, "tags": tags})
    put(ports, ["permissions", "/", name], EVERYTHING)


def vhost(ports, name):
    """A vhost in which guest may do everything."""
    put(ports, ["vhosts", name], {})
    put(ports, ["permissions", name, "guest"], EVERYTHING)
