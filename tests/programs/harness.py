"""Runs a node beside another program, on loopback and in a temporary directory.

The first argument of every check is the directory that holds `scaidrived` and `scaidrive`.
"""

import itertools
import json
import os
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

BINARIES = Path(sys.argv[1]).resolve()
HOST = "127.0.0.1"
# Apart from the ports of Samba, the browser tests and the Rust tests.
PORTS = range(10_100, 12_000)
# Processes that run at the same time start far apart.
PORT_STEPS = itertools.count(os.getpid() * 997)
SETTINGS = {
    "PATH": f"{BINARIES}:{os.environ['PATH']}",
    "SCAIDRIVE_EGRESS_ALLOW": HOST,
    "SCAIDRIVE_SEARCH_ENABLED": "false",
    "SCAIDRIVE_UPKEEP_FREE_PERCENT": "0",
}


def require(programs, advice):
    if missing := [name for name in programs if not shutil.which(name)]:
        sys.exit(f"Put {', '.join(missing)} on PATH. {advice}")


def free_port():
    """Returns a port that the kernel does not assign to another server before this one starts."""
    for step in itertools.islice(PORT_STEPS, len(PORTS)):
        port = PORTS[step % len(PORTS)]
        with suppress(OSError), socket.create_server((HOST, port)):
            return port
    raise OSError("no port is free")


def retry(action, seconds=60):
    """Repeats `action` until it neither fails an assertion nor fails to connect."""
    for _ in range(2 * seconds):
        with suppress(AssertionError, OSError):
            return action()
        time.sleep(0.5)
    return action()


def request(method, url, body=None, token=None):
    """Sends and returns JSON. An error status fails an assertion."""
    headers = {"Content-Type": "application/json"}
    if token:
        headers["Authorization"] = f"Bearer {token}"
    data = None if body is None else json.dumps(body).encode()
    message = urllib.request.Request(url, data, headers, method=method)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(message, timeout=120) as response:
            return json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        raise AssertionError(f"{method} {url}: {error.code} {error.read().decode()}") from None


class Node:
    """A running node, used as the super administrator a@example.com."""

    def __init__(self, site, url, token, process=None):
        self.site, self.url, self.token, self.process = site, url, token, process

    def cli(self, line):
        variables = {"SCAIDRIVE_URL": self.url, "SCAIDRIVE_TOKEN": self.token}
        return self.site.run(f"scaidrive {line}", **variables)

    def api(self, method, path, body=None):
        return request(method, f"{self.url}/api/v1{path}", body, self.token)


class Site(ExitStack):
    """A temporary directory and the processes that run in it, which log to its file `log`."""

    def __init__(self, command_seconds=600, **variables):
        super().__init__()
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.environment = SETTINGS | {"HOME": str(self.home)} | variables
        self.command_seconds, self.cluster_ports = command_seconds, {}

    def run(self, line, stderr=subprocess.PIPE, **variables):
        done = subprocess.run(
            shlex.split(line), cwd=self.home, env=self.environment | variables, text=True,
            stdout=subprocess.PIPE, stderr=stderr, timeout=self.command_seconds,
        )
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return done.stdout

    def start(self, line, stdout=subprocess.DEVNULL, **options):
        with open(self.home / "log", "a") as log:
            process = subprocess.Popen(
                shlex.split(line), cwd=self.home, env=self.environment, stdout=stdout, stderr=log,
                **options,
            )
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def node_options(self, data, port=0):
        cluster_port = self.cluster_ports.setdefault(data, free_port())
        return (
            f"--data-dir {data} --listen {HOST}:{port} --metrics-listen {HOST}:0 "
            f"--cluster-listen {HOST}:{cluster_port}"
        )

    def start_node(self, data="data", options="", port=0):
        is_new = not (self.home / data).exists()
        line = f"scaidrived {self.node_options(data, port)} {options} --json"
        process = self.start(line, subprocess.PIPE)
        ready = process.stdout.readline()
        assert ready, (self.home / "log").read_text()
        if is_new:
            self.run(f"scaidrived user add a@example.com --role super_admin --data-dir {data}")
        token = self.run(f"scaidrived token --user a@example.com --data-dir {data}")
        return Node(self, json.loads(ready)["url"], token.strip(), process)
