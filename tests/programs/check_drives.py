"""Scales an encrypted cluster from 1 to 3, 5 and 3 nodes under load, on small ext4 file systems.

usage: check_drives.py BINARIES

One drive fills up, one is frozen, one is unmounted, and metadata uses up a reserve. No request to a
ready node may fail, every file must be intact, and each preview must be within 10% of what
happened. Needs root.
"""

import hashlib
import json
import os
import random
import subprocess
import sys
import threading
import time
import urllib.request
from collections import Counter
from contextlib import contextmanager

from harness import HOST, Site, free_port, require, retry

DRIVE_MIB = {1: (450, 300), 2: (350, 250), 3: (400, 200), 4: (300, 250), 5: (350, 300)}
CONTENT_MIB = 120
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Cluster(Site):
    def __init__(self):
        super().__init__(
            SCAIDRIVE_UPKEEP_FREE_PERCENT="10",
            SCAIDRIVE_CHUNKS_CARE_SECONDS="2",
            SCAIDRIVE_PUBLIC_URL=f"http://{HOST}:8000",
        )
        self.ports = {node: free_port() for node in DRIVE_MIB}
        self.processes, self.files, self.failures = {}, {}, []
        self.requests, self.slowest, self.lock = 0, 0, threading.Lock()

    def prepare(self):
        for node, sizes in DRIVE_MIB.items():
            for letter, mib in zip("ab", sizes, strict=True):
                drive = f"{node}{letter}"
                (self.home / drive).mkdir()
                self.run(f"mkfs.ext4 -q -m 0 -b 4096 {drive}.img {mib}M")
                self.run(f"mount -o loop {drive}.img {drive}")
                self.callback(subprocess.run, ["umount", self.home / drive])
        self.run("scaidrived encryption new-key content.key")
        self.environment["SCAIDRIVE_ENCRYPTION_KEY_FILE"] = str(self.home / "content.key")
        self.serve(1)
        self.admin("encryption enable --recovery-key-file recovery.key --wait")
        self.token = self.admin("token --user a@example.com --create").strip()
        url = f"http://{HOST}:{self.ports[1]}"
        self.run("scaidrive share create Team", SCAIDRIVE_URL=url, SCAIDRIVE_TOKEN=self.token)

    def options(self, node):
        return f"{self.node_options(f'{node}a', self.ports[node])} --data-dir {node}b"

    def admin(self, line):
        return self.run(f"scaidrived {line} --data-dir 1a")

    def serve(self, node):
        process = self.start(f"scaidrived serve {self.options(node)} --json", subprocess.PIPE)
        assert process.stdout.readline(), (self.home / "log").read_text()
        retry(lambda: OPENER.open(f"http://{HOST}:{self.ports[node]}/api/v1/ready").close())
        self.processes[node] = process

    def take_out(self, node):
        """Ends the load on a node, as a load balancer would, and returns its process."""
        with self.lock:
            return self.processes.pop(node)

    def stop(self, node):
        process = self.take_out(node)
        process.terminate()
        process.wait()

    def dav(self, node, name, content=None):
        url = f"http://{HOST}:{self.ports[node]}/dav/Team/{name}"
        headers = {"Authorization": f"Bearer {self.token}"}
        message = urllib.request.Request(url, content, headers, method="PUT" if content else "GET")
        started = time.monotonic()
        with OPENER.open(message, timeout=60) as response:
            body = response.read()
        self.requests += 1
        self.slowest = max(self.slowest, time.monotonic() - started)
        return body

    def upload(self, node, size):
        name, content = os.urandom(8).hex(), os.urandom(size)
        self.dav(node, name, content)
        self.files[name] = hashlib.sha256(content).digest()

    def verify(self, node, names):
        for name in names:
            assert hashlib.sha256(self.dav(node, name)).digest() == self.files[name], name

    @contextmanager
    def load(self):
        def work():
            while not done.wait(1):
                with self.lock:
                    writer, reader = random.choices(list(self.processes), k=2)
                    try:
                        self.upload(writer, random.choice([2_000, 70_000]))
                        self.verify(reader, [random.choice(list(self.files))])
                    except Exception as error:
                        self.failures.append(f"{time.ctime()}, nodes {writer}, {reader}: {error}")

        done, thread = threading.Event(), threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def drives(self):
        return json.loads(self.admin("drive list --json"))["drives"]

    def appended_bytes(self):
        """Returns the bytes in pack files, and those that compaction has freed since the start."""
        status = json.loads(self.admin("status --json"))["cluster"]
        packs = sum(node["drives"]["pack_bytes"] for node in status["nodes"])
        return packs + status["garbage"]["compacted_bytes"]

    def change(self, title, join=(), drain=()):
        self.admin("layout stage")
        for node in join:
            token, via = self.admin("join-token").strip(), f"{HOST}:{self.cluster_ports['1a']}"
            self.run(f"scaidrived join {self.options(node)} --via {via} --token {token}")
            self.serve(node)
        before = retry(self.appended_bytes)
        drains = " ".join(f"--drain-node {node}" for node in drain)
        preview = json.loads(self.admin(f"layout apply {drains} --yes --json"))
        self.admin("status --wait")
        # Each node moves the last replaced shards to its trash a moment later.
        print(f"{title}: {retry(lambda: self.compare(preview, before), seconds=5)}")
        for node in drain:
            self.take_out(node)
            self.admin(f"remove {node}")

    def compare(self, preview, before):
        written, live = self.appended_bytes() - before, Counter()
        for drive in self.drives():
            live[drive["node_id"]] += drive["live_bytes"]
        pairs = [(live[node["node_id"]], node["bytes_after"]) for node in preview["nodes"]]
        pairs.append((written, preview["bytes_to_write"]))
        error = max(abs(real - shown) / max(real, 1 << 20) for real, shown in pairs)
        ratio = written / live.total()
        assert ratio <= 1.1 and error <= 0.1, pairs
        return f"wrote {ratio:.2f} x the stored bytes; the preview is off by {error:.1%}"

    def fill(self, drive, free_bytes):
        space = os.statvfs(self.home / drive)
        if (excess := space.f_bavail * space.f_frsize - free_bytes) > 0:
            with open(self.home / drive / "filler", "ab") as filler:
                os.posix_fallocate(filler.fileno(), filler.tell(), excess)

    def exhaust_reserve(self, node):
        """Writes metadata until it has used up the reserve of a node whose first drive is full."""
        process = self.take_out(node)
        padding = "x" * 200
        for _ in range(100):
            # The node frees retired shards and its log first.
            self.fill(f"{node}a", 3 << 20)
            for _ in range(50):
                self.dav(1, os.urandom(8).hex() + padding, b"the same content")
            assert process.poll() is None, f"node {node} has exited"
            if f"node {node}: paused" in (verdict := self.verdict()):
                break
        assert "paused" in verdict, verdict
        print(verdict)
        self.upload(1, 2 << 20)
        (self.home / f"{node}a/filler").unlink()
        self.admin("status --wait")
        self.verify(node, list(self.files)[-2:])
        self.processes[node] = process

    def verdict(self):
        return self.run("sh -c 'scaidrived status --data-dir 1a || true'").splitlines()[0]

    def use_with(self, path, state):
        def is_listed():
            assert (path, state) in [(drive["path"], drive["state"]) for drive in self.drives()]

        for node in list(self.processes):
            self.upload(node, 2 << 20)
        retry(is_listed)
        verdict = self.verdict()
        assert verdict.startswith("DEGRADED") and f"drive {path}" in verdict, verdict
        print(verdict)


def check(cluster):
    cluster.change("1 to 3 nodes", join=(2, 3))

    cluster.fill("2b", 64 << 10)
    cluster.use_with("2b", "full")
    (cluster.home / "2b/filler").unlink()

    cluster.run("fsfreeze --freeze 3b")
    try:
        cluster.use_with("3b", "hung")
    finally:
        cluster.run("fsfreeze --unfreeze 3b")
    cluster.admin("status --wait")

    cluster.change("3 to 5 nodes", join=(4, 5))

    cluster.stop(4)
    cluster.run("umount 4b")
    cluster.serve(4)
    cluster.use_with("4b", "missing")
    assert not list((cluster.home / "4b").iterdir()), "the mount point was written to"
    cluster.stop(4)
    cluster.run("mount -o loop 4b.img 4b")
    cluster.serve(4)
    cluster.admin("status --wait")

    cluster.change("5 to 3 nodes", drain=(4, 5))
    cluster.exhaust_reserve(2)


def main():
    require(["mkfs.ext4", "fsfreeze"], "They are in the Debian packages e2fsprogs and util-linux.")
    if os.geteuid() != 0:
        sys.exit("Run this as root: it mounts file systems.")
    with Cluster() as cluster:
        cluster.prepare()
        for _ in range(CONTENT_MIB // 4):
            cluster.upload(1, 4 << 20)
        try:
            with cluster.load():
                check(cluster)
            assert not cluster.failures, cluster.failures
        except Exception:
            print((cluster.home / "log").read_text()[-6_000:])
            raise
        print(cluster.admin("drive list"))
        cluster.stop(3)
        cluster.verify(1, cluster.files)
        print(f"{len(cluster.files)} files are intact without one more node.")
        print(f"{cluster.requests} requests succeeded. The slowest took {cluster.slowest:.1f} s.")


main()
