"""Drains a full, a read-only and a dead ext4 drive on three nodes, as the manual describes it.

usage: check_drains.py BINARIES [full|read-only|dead|replace]...

Each drain must end, and garbage collection must continue while the drive is still configured. Every
file must then be intact, also without the drive and without another node. `replace` puts a new
file system in the place of a dead one. Needs root.
"""

import fcntl
import json
import os
import struct
import subprocess
import sys
import time
from contextlib import suppress

from harness import require, retry
from production import Cluster

PAGE = "manual/admin/drives.md"
EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


def mount(cluster, drive):
    cluster.run(f"mkfs.ext4 -qF -m 0 -b 4096 {drive}.img 600M")
    # A name without an inode. The kernel notices the damage when the name is looked up.
    for request in ["write /dev/null lost+found/damaged", "clri lost+found/damaged"]:
        cluster.run(f"debugfs -w -R '{request}' {drive}.img")
    cluster.run(f"mount -o loop,errors=remount-ro {drive}.img {drive}")


def fill(drive):
    with open(drive / "filler", "wb", buffering=0) as filler:
        for size in [1 << 20, 1 << 10]:
            with suppress(OSError):
                while True:
                    filler.write(bytes(size))
            os.fsync(filler.fileno())


def make_read_only(drive):
    with suppress(OSError):
        os.stat(drive / "lost+found/damaged")


def shut_down(drive):
    descriptor = os.open(drive, os.O_RDONLY)
    fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
    os.close(descriptor)


FAULTS = {
    "full": (fill, "No space left on device"),
    "read-only": (make_read_only, "Read-only file system"),
    "dead": (shut_down, "Input/output error"),
}


def write_error(drive):
    try:
        (drive / "probe").write_bytes(bytes(8_192))
    except OSError as error:
        return error.strerror
    return None


def listed_drives(cluster):
    drives = json.loads(cluster.follow(PAGE, "scaidrived drive list", options="--json"))["drives"]
    return {drive["path"]: drive for drive in drives}


def check_collection(cluster, drained):
    """Deletes files whose shards were also on the drained drive."""

    def stored_bytes():
        return listed_drives(cluster)[cluster.drives[2][0]]["live_bytes"]

    def is_collected():
        garbage = cluster.status()["cluster"]["garbage"]
        assert stored_bytes() < before - (3 << 20) and not garbage["reaped_chunks"], garbage

    before = stored_bytes()
    cluster.run("scaidrive rm --recursive --permanent Team:/obsolete")
    retry(is_collected)
    assert listed_drives(cluster)[drained]["usage"] == "drained"
    cluster.admin("status --wait")


def populate(cluster):
    for drive in ["1a", "1b", "2a", "2b", "3a", "3b"]:
        (cluster.home / drive).mkdir()
        mount(cluster, drive)
        cluster.callback(subprocess.run, ["umount", cluster.home / drive])
    cluster.form(3, "ab")
    cluster.upload_tree("/usr/bin", 150)
    cluster.upload_tree("/usr/share", 850)
    for number in range(12):
        (cluster.home / "obsolete").mkdir(exist_ok=True)
        (cluster.home / f"obsolete/{number}").write_bytes(os.urandom(1 << 20))
    cluster.run("scaidrive put -r obsolete Team:/")
    cluster.admin("status --wait")


def check_replacement(cluster):
    drive = cluster.home / "2b"
    shut_down(drive)
    cluster.verify_tree(2)
    cluster.stop(2)
    cluster.run("umount 2b")
    mount(cluster, "2b")
    cluster.follow(PAGE, "scaidrived drive replace /srv/drive2", 2, {"/srv/drive2": drive})
    cluster.serve(2)
    cluster.admin("status --wait")
    assert listed_drives(cluster)[str(drive)]["live_bytes"] > 1 << 20
    cluster.kill(3)
    print(f"replace: {cluster.verify_tree(2)[0]} files are intact without node 3")


def check_drain(cluster, fault):
    drive, (inject, expected) = cluster.home / "2b", FAULTS[fault]
    held = listed_drives(cluster)[str(drive)]["live_bytes"]
    assert held > 1 << 20, held
    inject(drive)
    assert write_error(drive) == expected, write_error(drive)
    started = time.monotonic()
    cluster.follow(PAGE, "scaidrived drive drain 2:/srv/drive2", values={"/srv/drive2": drive})
    seconds = time.monotonic() - started
    assert listed_drives(cluster)[str(drive)]["usage"] == "drained"
    print(f"{fault}: drained {held / (1 << 20):.1f} MiB in {seconds:.0f} s")
    cluster.verify_tree(2)
    check_collection(cluster, str(drive))
    if fault == "full":
        # The node finds the deleted shards again, because the drive could not record anything.
        cluster.stop(2)
        cluster.serve(2)
        cluster.admin("status --wait")

    cluster.stop(2)
    cluster.configure(2, "a")
    cluster.serve(2)
    cluster.admin("status --wait")
    cluster.kill(3)
    files, size = cluster.verify_tree(2)
    print(f"{fault}: {files} files, {size / (1 << 20):.1f} MiB, are intact without node 3 too")


def main():
    require(["mkfs.ext4", "debugfs", "openssl"], "Debian has them in e2fsprogs and openssl.")
    if os.geteuid() != 0:
        sys.exit("Run this as root: it mounts file systems.")
    for fault in sys.argv[2:] or [*FAULTS, "replace"]:
        with Cluster() as cluster:
            populate(cluster)
            if fault == "replace":
                check_replacement(cluster)
            else:
                check_drain(cluster, fault)


main()
