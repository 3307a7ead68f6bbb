"""Forwards audit events to a real OpenSearch, and compares each index with the audit log.

usage: check_opensearch.py BINARIES

The steps in audit_actions.txt cause most kinds of event, and the node forwards them. For each of
the product's other actions, audit_samples.py makes an event, which this script sends itself.
"""

import base64
import hmac
import json
import os
import re
import shutil
import socket
import time
from datetime import UTC, datetime
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from string import Template
from threading import Thread

from audit_samples import product_actions, sample_events
from harness import HOST, Node, Site, free_port, request, require, retry

HERE = Path(__file__).resolve().parent
DEFAULT_INDEX = "scaidrive-audit"
ENDPOINTS = ("authorization_endpoint", "token_endpoint", "jwks_uri")
DATES = {name: {"type": "date"} for name in ("expires_at", "name", "old_name")}
# The mapping of `payload` in each index, or None if the index does not exist yet.
INDEXES = {
    DEFAULT_INDEX: None,
    "guessed-types": None,
    "wrong-types": {"properties": DATES},
    "strict": {"dynamic": "strict", "properties": {}},
}


def start_opensearch(site):
    """Starts a copy, because OpenSearch writes to its own directory. Returns its URL."""
    installed = Path(shutil.which("opensearch")).resolve().parents[1]
    home, port = site.home / "opensearch", free_port()
    shutil.copytree(installed, home)
    (home / "plugins").mkdir(exist_ok=True)
    (home / "config/opensearch.yml").write_text(
        f"discovery.type: single-node\nnetwork.host: {HOST}\nhttp.port: {port}\n"
        f"transport.port: {free_port()}\ncluster.routing.allocation.disk.threshold_enabled: false\n"
    )
    site.environment |= {
        "OPENSEARCH_JAVA_HOME": str(installed.parents[1] / "lib/jvm"),
        "OPENSEARCH_JAVA_OPTS": "-Xms512m -Xmx512m -XX:TieredStopAtLevel=1",
        "OPENSEARCH_TMPDIR": str(home),
    }
    # OpenSearch does not run as root.
    user = "nobody" if os.geteuid() == 0 else None
    if user:
        site.home.chmod(0o755)
        site.run(f"chown -R {user} opensearch")
    process = site.start("opensearch/bin/opensearch", user=user)
    url = f"http://{HOST}:{port}"

    def version():
        if process.poll() is not None:
            raise SystemExit((site.home / "log").read_text())
        return request("GET", url)["version"]["number"]

    print("OpenSearch", retry(version, 600))
    return url


def start_node(site):
    site.run("scaidrived encryption new-key content.key")
    site.environment["SCAIDRIVE_ENCRYPTION_KEY_FILE"] = str(site.home / "content.key")
    return site.start_node()


def authenticator_code(secret):
    """Returns the current code of RFC 6238."""
    key = base64.b32decode(secret + "=" * (-len(secret) % 8))
    digest = hmac.digest(key, (int(time.time()) // 30).to_bytes(8, "big"), "sha1")
    number = int.from_bytes(digest[digest[-1] & 15 :][:4], "big") & 0x7FFFFFFF
    return f"{number % 1_000_000:06}"


def flatten(name, value):
    """Yields a variable for each field and list position in a response."""
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from flatten(f"{name}_{key}", inner)
    else:
        yield name, value


def run_step(node, step):
    if step.startswith("ann: "):
        token = node.site.run("scaidrived token --user ann@example.com --data-dir data").strip()
        return run_step(Node(node.site, node.url, token), step.removeprefix("ann: "))
    verb, rest = step.split(" ", 1)
    if verb == "curl":
        return node.site.run(f"curl -sS --oauth2-bearer {node.token} {rest}")
    if verb == "anonymous":
        return node.site.run(rest)
    if verb == "scaidrived":
        return node.site.run(f"{step} --data-dir data")
    if verb == "scaidrive":
        return node.cli(rest)
    if verb == "GET":
        header = f"-H 'Authorization: Bearer {node.token}'"
        return node.site.run(f"curl -fsS -o download {header} {node.url}/api/v1{rest}")
    path, _, body = rest.partition(" ")
    return node.api(verb, path, json.loads(body or "null"))


class Provider(BaseHTTPRequestHandler):
    """Does what a tenant's identity provider must do before it can be saved."""

    def do_GET(self):
        issuer = f"http://{HOST}:{self.server.server_port}"
        key = {"kty": "RSA", "kid": "1", "alg": "RS256", "e": "AQAB", "n": "_" * 344}
        self.respond(200, dict.fromkeys(ENDPOINTS, issuer) | {"issuer": issuer, "keys": [key]})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.respond(400, {"error": "invalid_grant"})

    def respond(self, status, body):
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


def start_provider(site):
    server = site.enter_context(HTTPServer((HOST, 0), Provider))
    Thread(target=server.serve_forever).start()
    site.callback(server.shutdown)
    return f"http://{HOST}:{server.server_port}"


def cause_events(node):
    closed = node.site.enter_context(socket.socket())
    closed.bind((HOST, 0))
    me, home = node.api("GET", "/users/me"), node.site.home
    values = {"me": me["id"], "tenant": me["tenant_id"], "closed": closed.getsockname()[1]}
    values |= {"url": node.url, "issuer": start_provider(node.site)}
    for name in ("one", "two"):
        (home / name).write_text(name)
    for name in ("backups", "export"):
        (home / name).mkdir()
    steps = (HERE / "audit_actions.txt").read_text().replace("\n  ", " ")
    for name, step in re.findall(r"^(?:(\w+) = )?(\w.*)", steps, re.MULTILINE):
        now = datetime.now(UTC).isoformat(timespec="milliseconds")
        code = authenticator_code(values.get("setup_secret", ""))
        response = run_step(node, Template(step).substitute(values, now=now, home=home, code=code))
        if name:
            response = json.loads(response) if isinstance(response, str) else response
            values |= dict(flatten(name, response)) | {name: response.get("id")}


def compare(url, index, events):
    request("POST", f"{url}/{index}/_refresh")
    hits = request("GET", f"{url}/{index}/_search?size=10000")["hits"]["hits"]
    stored, as_text = {hit["_id"]: hit["_source"] for hit in hits}, 0
    for event in events:
        document = stored.get(event["event_id"], {})
        if "payload_json" in document:
            document["payload"] = json.loads(document.pop("payload_json"))
            as_text += 1
        assert document == event | {"@timestamp": event["timestamp"]}, (index, event, document)
    assert (as_text == 0) == (index == DEFAULT_INDEX), (index, as_text)
    print(f"{index}: all {len(events)} events are stored, {as_text} with payload_json")


def check_set_aside(url, node):
    """An index that takes `user_agent` for a number accepts only reduced copies."""
    index = f"{url}/rejecting"
    request("PUT", index, {"mappings": {"properties": {"user_agent": {"type": "integer"}}}})
    sink = node.cli(f"webhook add {index}/_bulk --type elastic --events share.created").strip()
    node.cli(f"webhook retry {sink} --from 1")

    def listed(count):
        found = node.api("GET", f"/webhooks/{sink}/deliveries?set_aside=true")["deliveries"]
        assert len(found) == count, found
        return found

    events = node.api("GET", "/enterprise/audit/events?action=share.created")["events"]
    first, *rest = retry(partial(listed, sum(bool(event["user_agent"]) for event in events)))
    assert "[user_agent]" in first["error"], first
    node.cli(f"webhook dismiss {sink} --event {first['event_number']}")
    request("DELETE", index)
    node.cli(f"webhook resend {sink}")
    retry(partial(listed, 0))
    for delivery in rest:
        assert request("GET", f"{index}/_source/{delivery['event_id']}")["user_agent"]
    print(f"{len(rest)} set-aside events were resent. The reason was: {first['error']}")


def stored_actions(url):
    query = {"size": 0, "aggs": {"all": {"terms": {"field": "action.keyword", "size": 10_000}}}}
    found = request("POST", f"{url}/{DEFAULT_INDEX}/_search", query)
    return {bucket["key"] for bucket in found["aggregations"]["all"]["buckets"]}


def check(site):
    url, node = start_opensearch(site), start_node(site)
    cause_events(node)
    check_set_aside(url, node)
    for index, payload in INDEXES.items():
        if payload:
            request("PUT", f"{url}/{index}", {"mappings": {"properties": {"payload": payload}}})
        sink = node.cli(f"webhook add {url}/{index}/_bulk --type elastic").strip()
        node.cli(f"webhook retry {sink} --from 1")
        node.cli(f"webhook test {sink}")
    events = [json.loads(line) for line in node.cli("audit export").splitlines()]
    for index in INDEXES:
        retry(partial(compare, url, index, events), 120)
    actions, caused = product_actions(), {event["action"] for event in events}
    caused.add("webhook.test")
    assert caused <= actions.keys(), f"product_actions() misses {caused - actions.keys()}"
    uncaused = {action: keys for action, keys in actions.items() if action not in caused}
    samples = list(sample_events(uncaused, events))
    for sample in samples:
        document = sample | {"@timestamp": sample["timestamp"]}
        request("PUT", f"{url}/{DEFAULT_INDEX}/_create/{sample['event_id']}", document)
    compare(url, DEFAULT_INDEX, events + samples)
    missing = actions.keys() - stored_actions(url)
    assert not missing, f"the index has no event of {missing}"
    print(f"All {len(actions)} actions are stored. The node caused and forwarded {len(caused)}.")
    print(f"{len(samples)} are samples:", *(sample["action"] for sample in samples))


if __name__ == "__main__":
    require(["opensearch", "curl"], "conda-forge has opensearch.")
    with Site() as site:
        check(site)
