"""Makes many files or folders durable at the cost of a few."""

import ctypes
import errno
import os
import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from functools import cache

# `syncfs` also waits for the writes of other programs, so fewer items are synced one by one.
GROUP_MIN = 8
# The types of ext4, XFS and Btrfs. Elsewhere, `syncfs` may return before the data is durable.
_SUPPORTED = (0xEF53, 0x5846_5342, 0x9123_683E)


class SyncGroup:
    """Replaces an `fsync` for each item by one `syncfs`, where that promises as much."""

    def __init__(self, count: int) -> None:
        self._libc = _libc_with_syncfs() if count >= GROUP_MIN else None
        # `syncfs` reports the errors since its descriptor was opened, so the first one is kept.
        self._descriptors: dict[int, int] = {}  # By device.

    def __enter__(self) -> "SyncGroup":
        return self

    def __exit__(self, *_: object) -> None:
        for descriptor in self._descriptors.values():
            os.close(descriptor)

    def add(self, descriptor: int) -> None:
        """Adds a written item, which may then be closed. It is durable after `flush`."""
        device = os.fstat(descriptor).st_dev
        if device in self._descriptors:
            return
        if self._libc and _file_system_type(self._libc, descriptor) in _SUPPORTED:
            self._descriptors[device] = os.dup(descriptor)
        else:
            os.fsync(descriptor)

    def flush(self) -> None:
        for descriptor in self._descriptors.values():
            if self._libc and self._libc.syncfs(descriptor):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def sync_folders(paths: Iterable[str]) -> None:
    """Makes the names in these folders durable. Windows offers no way to do that."""
    folders = [] if sys.platform == "win32" else list(paths)
    with SyncGroup(len(folders)) as group:
        for path in folders:
            # A folder may be writable, but not readable.
            with suppress(PermissionError):
                descriptor = os.open(path, os.O_RDONLY)
                try:
                    group.add(descriptor)
                except OSError as error:
                    if error.errno not in (errno.EINVAL, errno.ENOTSUP):
                        raise
                finally:
                    os.close(descriptor)
        group.flush()


@cache
def _libc_with_syncfs() -> ctypes.CDLL | None:
    if sys.platform != "linux":
        return None
    # Before Linux 5.8, `syncfs` does not report write errors.
    if [int(number) for number in re.findall(r"\d+", os.uname().release)[:2]] < [5, 8]:
        return None
    with suppress(OSError, AttributeError):
        libc = ctypes.CDLL(None, use_errno=True)
        # A sandbox that forbids the call gives another error.
        if libc.syncfs(-1) and ctypes.get_errno() == errno.EBADF:
            return libc
    return None


def _file_system_type(libc: ctypes.CDLL, descriptor: int) -> int:
    fields = (ctypes.c_ulong * 64)()  # Larger than `struct statfs`, which starts with the type.
    return 0 if libc.fstatfs(descriptor, fields) else int(fields[0]) & 0xFFFF_FFFF
