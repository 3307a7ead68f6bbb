"""Follows the runbooks on nodes with production settings, and checks what `status` says meanwhile.

usage: check_runbooks.py BINARIES [SCENARIO]...

Every command is looked up in its page before it runs. The scenarios are the functions in
`SCENARIOS`, and the black-box tests run each of them.
"""

import json
import os
import shutil
import sys
import time

from harness import require, retry
from production import SETTINGS_PATH, Cluster

CONFIG = f"--config {SETTINGS_PATH} --data-dir DATA"
SERVE = f"scaidrived serve {CONFIG}"
RECOVER = f"scaidrived recover --survivor --accept-loss {CONFIG}"
DRAIN_AND_REMOVE = ["scaidrived drain 3 --data-dir DATA", "scaidrived remove 3 --data-dir DATA"]
NODES, QUORUM, RESTORE, FILES, UPGRADE, CLOCK = (
    f"runbooks/{name}.md"
    for name in ["lost-node", "lost-quorum", "restore", "lost-files", "upgrade", "wrong-clock"]
)
DRIVES, ENCRYPTION = "manual/admin/drives.md", "manual/admin/encryption.md"


def populate(cluster, nodes, letters="a"):
    cluster.form(nodes, letters)
    cluster.upload_tree("/usr/bin", 20)
    cluster.follow(NODES, "scaidrived status --wait --data-dir DATA")


def serve(cluster, page, node):
    return cluster.serve(node, cluster.expand(page, SERVE, node, {}))


def join(cluster, node, via=1):
    token = cluster.follow(NODES, "scaidrived join-token --data-dir DATA", via).strip()
    cluster.configure(node)
    command = f"scaidrived join {CONFIG} --via HOST:8001 --token TOKEN"
    cluster.follow(NODES, command, node, {"HOST": cluster.host(via), "TOKEN": token})
    serve(cluster, NODES, node)


def await_summary(cluster, text, node=1):
    def is_shown():
        summary = cluster.status(node)["health"]["summary"]
        assert text in summary, summary

    retry(is_shown)


def failure_of(action):
    """Returns the output of a command that must fail."""
    try:
        action()
    except AssertionError as error:
        return str(error)
    raise AssertionError("the command succeeded")


def nodes(cluster):
    """Maintenance, a dead node and a decommissioned one."""
    populate(cluster, 3)
    settings = cluster.follow(UPGRADE, f"scaidrived settings --config {SETTINGS_PATH}")
    assert "tls.crt" in settings, settings
    cluster.stop(2)
    cluster.serve(2)
    curl = "curl --silent --show-error --insecure https://HOST:8443/api/v1/ready"
    retry(lambda: cluster.follow(QUORUM, curl, values={"HOST": cluster.host(2)}, options="--fail"))
    cluster.follow(UPGRADE, "scaidrived status --wait")
    cluster.follow(NODES, "scaidrived repair-rate", options="50MiB")

    cluster.kill(3)
    join(cluster, 4)
    for command in DRAIN_AND_REMOVE:
        cluster.follow(NODES, command)
    cluster.follow(NODES, "scaidrived status --wait --data-dir DATA")
    assert cluster.status()["health"]["tolerated_node_failures"] == 1

    join(cluster, 5)
    cluster.follow(NODES, "scaidrived demote", options="4")
    cluster.follow(NODES, "scaidrived promote", options="4")
    cluster.follow(NODES, "scaidrived status --wait --data-dir DATA")
    for command in DRAIN_AND_REMOVE:
        cluster.follow(NODES, command, values={" 3 ": " 2 "})
    cluster.verify_tree(5)


def quorum(cluster):
    """Three of five nodes are lost, and one of them turns up later."""
    populate(cluster, 5)
    for node in range(1, 6):
        cluster.kill(node)
    ends = {}
    for node in (1, 2):
        report = cluster.follow(QUORUM, "scaidrived recover --data-dir DATA", node)
        ends[node] = [int(part) for part in report.split("ends at ")[1].split()[0].split("-")]
    first, second = sorted(ends, key=ends.get, reverse=True)
    output = cluster.follow(QUORUM, RECOVER, first)
    assert f"--config {first}.toml" in output, output
    words = output.split()
    values = {"HOST": cluster.host(first), "TOKEN": words[words.index("--token") + 1]}
    serve(cluster, QUORUM, first)
    follow = f"scaidrived recover --follow --via HOST:8001 --token TOKEN {CONFIG}"
    cluster.follow(QUORUM, follow, second, values)
    serve(cluster, QUORUM, second)
    values["TOKEN"] = cluster.admin("join-token", first).strip()
    cluster.follow(QUORUM, follow, 3, values, "--accept-loss")
    serve(cluster, QUORUM, 3)
    join(cluster, 6, first)
    retry(lambda: cluster.follow(FILES, "scaidrived lost-files", first))
    cluster.verify_tree(6)


def schedule_backups(cluster):
    (cluster.home / "backup").mkdir()
    command = "scaidrived backup schedule --to /mnt/backup --recovery-key-file recovery.key"
    values = {"/mnt/backup": cluster.home / "backup"}
    cluster.follow("manual/admin/backup.md", f"{command} --data-dir DATA", values=values)
    cluster.follow("manual/admin/backup.md", "scaidrived backup status --wait --data-dir DATA")
    return values


def restore(cluster):
    """A test of a backup beside the live node, and a restore after its loss."""
    populate(cluster, 1)
    values, key = schedule_backups(cluster), "--recovery-key-file recovery.key"
    cluster.follow(RESTORE, "scaidrived backup status")
    cluster.follow(RESTORE, "scaidrived backup run --wait")
    cluster.follow(RESTORE, "scaidrived restore --from /mnt/backup --list", 1, values, key)
    command = f"scaidrived restore --from /mnt/backup {CONFIG}"
    local = "--no-tls --listen 127.0.0.1:8000 --public-url http://127.0.0.1:8000"
    beside = local.replace("8000", "9000") + (
        " --cluster-listen 127.0.0.1:9001 --advertise 127.0.0.1:9001"
        " --metrics-listen 127.0.0.1:9002"
    )
    beside = cluster.expand(RESTORE, beside, 1, {})
    shutil.copy(cluster.home / "1.toml", cluster.home / "9.toml")
    cluster.drives[9] = ["drill"]
    cluster.follow(RESTORE, command, 9, values, f"{key} {beside}")
    url = cluster.serve(9, f"scaidrived serve --config 9.toml --data-dir drill {beside}")
    cluster.verify_tree(9, url)
    cluster.stop(9)

    cluster.sign_in(1)
    export = "scaidrive audit export --csv --from 2026-05-01T02:00:00Z > since.csv"
    cluster.run(f"sh -c '{cluster.expand(RESTORE, export, 1, {})}'")
    assert "share.created" in (cluster.home / "since.csv").read_text()
    cluster.stop(1)
    (cluster.home / "1a").rename(cluster.home / "before")
    cluster.follow(RESTORE, command, 1, values, key)
    url = cluster.serve(1, cluster.expand(RESTORE, f"{SERVE} {local}", 1, {}))
    cluster.follow(RESTORE, "scaidrived token --user EMAIL", values={"EMAIL": "a@example.com"})
    cluster.verify_tree(1, url)
    cluster.follow(RESTORE, "scaidrived resume directory")
    cluster.stop(1)
    cluster.serve(1)
    join(cluster, 2)
    (cluster.home / "next").mkdir()
    values = {"DIR": cluster.home / "next"}
    cluster.follow(RESTORE, "scaidrived backup schedule --to DIR", values=values)
    cluster.follow(RESTORE, "scaidrived resume all --data-dir DATA")
    # The resumed schedule may start a backup of its own first.
    retry(lambda: cluster.follow(RESTORE, "scaidrived backup run --wait"))
    cluster.verify_tree(2)


def damage(cluster):
    """On a single node: lost files, a rollback, a damaged log and the clock's commands."""
    populate(cluster, 1)
    schedule_backups(cluster)
    data = cluster.home / "1a"
    cluster.stop(1)
    for pack in data.glob("chunks/packs/*.pack"):
        pack.unlink()
    cluster.serve(1)
    assert "lost" in failure_of(lambda: cluster.follow(FILES, "scaidrived scrub"))
    await_summary(cluster, "Some files are unreadable")
    cluster.follow(FILES, "scaidrived backup repair")
    retry(lambda: cluster.follow(FILES, "scaidrived lost-files"))
    cluster.verify_tree(1)

    cluster.stop(1)
    cluster.follow(NODES, "scaidrived recover --survivor --accept-loss --rolled-back")
    cluster.serve(1)
    cluster.follow(RESTORE, "scaidrived resume all --data-dir DATA")
    cluster.stop(1)
    (data / "raft/log").rename(cluster.home / "damaged-log")
    cluster.follow(QUORUM, "scaidrived recover --data-dir DATA")
    cluster.follow(QUORUM, RECOVER)
    serve(cluster, QUORUM, 1)
    cluster.verify_tree(1)


def clock(cluster):
    """The cluster was off for a week, and then its clock is a week ahead by mistake."""

    def restart(offset):
        cluster.stop(1)
        library = "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1 FAKETIME_DONT_FAKE_MONOTONIC=1"
        cluster.serve(1, f"env {library} FAKETIME={offset} scaidrived serve --config 1.toml")

    populate(cluster, 1)
    for offsets, command in [(["+7d", "+0d"], "reset"), (["+7d"], "confirm")]:
        restart(offsets[0])
        await_summary(cluster, "a clock may be wrong")
        for offset in offsets[1:]:
            restart(offset)
        cluster.follow(CLOCK, f"scaidrived clock {command}")
    restart("+0d")
    today = {"YYYY-MM-DD": time.strftime("%Y-%m-%d", time.gmtime())}
    cluster.follow(CLOCK, "scaidrived clock reset --today YYYY-MM-DD", values=today)
    cluster.verify_tree(1)
    # After a kill, libfaketime would leave its shared memory behind.
    cluster.stop(1)


def keys(cluster):
    """Encryption is turned on beside scheduled backups, and then its key is unavailable."""
    populate(cluster, 1)
    schedule_backups(cluster)
    key, away = cluster.home / "content.key", cluster.home / "away.key"
    command = "scaidrived encryption new-key /etc/scaidrive/content.key"
    cluster.follow(ENCRYPTION, command, values={"/etc/scaidrive/content.key": key})
    cluster.configure(1, more=f'encryption.key_file = "{key}"')
    cluster.stop(1)
    cluster.serve(1)

    def enable(file):
        command = "scaidrived encryption enable --recovery-key-file /mnt/usb/recovery.key --wait"
        cluster.follow(ENCRYPTION, command, values={"/mnt/usb/recovery.key": file})

    assert "cannot protect content" in failure_of(lambda: enable("recovery.key"))
    cluster.run("scaidrived encryption new-key prepared.key")
    prepared = (cluster.home / "prepared.key").read_text()
    enable("prepared.key")
    assert (cluster.home / "prepared.key").read_text() == prepared
    cluster.admin("encryption status --recovery-key-file prepared.key")

    cluster.stop(1)
    key.rename(away)
    cluster.serve(1)
    await_summary(cluster, "cannot get the encryption key")
    away.rename(key)
    retry(lambda: cluster.follow(ENCRYPTION, "scaidrived status"))
    cluster.verify_tree(1)


def drives(cluster):
    """A drive is added and moved, and then a node loses its first one."""
    populate(cluster, 3)
    cluster.stop(3)
    cluster.configure(3, "ab")
    cluster.serve(3)
    cluster.follow(DRIVES, "scaidrived status --wait")
    paths = {"/srv/old": "3b", "/srv/new": "3c"}
    cluster.follow(DRIVES, "rsync --archive /srv/old/ /srv/new/", values=paths)
    cluster.stop(3)
    cluster.follow(DRIVES, "rsync --archive --delete /srv/old/ /srv/new/", values=paths)
    cluster.configure(3, "ac")
    cluster.serve(3)
    assert "3c" in cluster.follow(DRIVES, "scaidrived drive list", 3)
    cluster.follow(DRIVES, "scaidrived status --wait")

    cluster.kill(3)
    shutil.rmtree(cluster.home / "3a")
    join(cluster, 3)
    await_summary(cluster, "node 3 is down and marked out")
    retry(lambda: cluster.follow(NODES, "scaidrived remove 3 --data-dir DATA"))
    cluster.stop(3)
    cluster.configure(3, "ac")
    cluster.serve(3)
    cluster.follow(DRIVES, "scaidrived status --wait")
    cluster.verify_tree(3)


def first_zone(cluster):
    populate(cluster, 3)
    cluster.stop(3)
    cluster.configure(3, more='zone = "b"')
    cluster.serve(3)
    cluster.admin("status --wait")
    health = cluster.status()["health"]
    assert health["tolerated_node_failures"] == 1, health
    assert health["next_steps"][0].startswith("First set `zone`"), health


def swapped_drives(cluster):
    def swap():
        for node in (2, 3):
            cluster.stop(node)
        for old, new in [("2b", "aside"), ("3b", "2b"), ("aside", "3b")]:
            (cluster.home / old).rename(cluster.home / new)
        for node in (2, 3):
            cluster.serve(node)

    populate(cluster, 3, "ab")
    swap()
    await_summary(cluster, "3b belongs to node 2")
    await_summary(cluster, "2b belongs to node 3")
    assert "already used" in failure_of(lambda: cluster.run("scaidrived drive replace 2b"))
    swap()
    cluster.admin("status --wait")
    cluster.verify_tree(2)


def restarts(cluster):
    """No node doubts the files while one of three starts, even without a drive or pack file."""
    populate(cluster, 3, "ab")
    for node, loss in [(1, None), (2, "drive"), (3, "pack")]:
        cluster.stop(node)
        if loss == "pack":
            packs = cluster.home.glob(f"{node}?/chunks/packs/*.pack")
            max(packs, key=os.path.getsize).unlink()
        if loss == "drive":
            shutil.rmtree(cluster.drives[node][1])
            os.mkdir(cluster.drives[node][1])
            # The drives are directories here, not mount points.
            cluster.follow(NODES, "scaidrived drive replace", node, options=f"--force {node}b")
        cluster.serve(node)
        for _ in range(2_000):
            reports = [cluster.status(member)["health"] for member in (node, node % 3 + 1)]
            assert "may be unreadable" not in json.dumps(reports), reports
            if all(report["is_settled"] for report in reports):
                break
        else:
            raise AssertionError(reports)
    cluster.follow(NODES, "scaidrived drive list")
    cluster.verify_tree(2)


SCENARIOS = [nodes, quorum, restore, damage, clock, keys, drives]
SCENARIOS += [first_zone, swapped_drives, restarts]


def main():
    require(["openssl", "curl", "rsync"], "They are in the Debian packages of the same names.")
    by_name = {scenario.__name__: scenario for scenario in SCENARIOS}
    for name in sys.argv[2:] or by_name:
        with Cluster() as cluster:
            by_name[name](cluster)
            print(f"{name}: followed {len(cluster.followed)} commands")


main()
