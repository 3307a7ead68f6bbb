"""Replaces local files atomically, with their dates and permissions."""

import errno
import os
import re
import secrets
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import IO

from ._durable import SyncGroup
from ._errors import IntegrityError
from ._models import EPOCH
from ._permissions import copy_permissions

_PART = re.compile(r"\.scaidrive-(get-[0-9a-f]{16}-)?[0-9a-f]{16}\.part")
_JUNCTION = 0xA000_0003  # The reparse tag of Windows.


def is_part(name: str) -> bool:
    """Returns whether this package or `scaidrive get` uses the name for an unfinished download."""
    return _PART.fullmatch(name) is not None


def is_link(status: os.stat_result) -> bool:
    return stat.S_ISLNK(status.st_mode) or getattr(status, "st_reparse_tag", 0) == _JUNCTION


def look_up(path: str) -> os.stat_result | None:
    """Returns the status of the item with this name. It follows no link."""
    try:
        return os.lstat(path)
    except FileNotFoundError:
        return None


class LocalFile:
    """The destination of a download. New content is written to a part file beside it."""

    def __init__(self, path: str, modified_at: datetime | None, executable: bool | None) -> None:
        """With `None`, a file keeps its time or mode, or gets that of any new file."""
        self.path, self.before = path, look_up(path)
        self._modified_at, self._executable = modified_at, executable
        self._part: str | None = None
        if self.before and not stat.S_ISREG(self.before.st_mode):
            raise ValueError(f"{path} is not a regular file")

    def has_size(self, size: int) -> bool:
        return self.before is not None and self.before.st_size == size

    def keep(self) -> None:
        """Gives the date and mode to a file that already has the content."""
        self._require_unchanged()
        self._set_metadata(self.path, self.before)

    def create_part(self) -> IO[bytes]:
        mode = 0o600 if self.before else 0o777 if self._executable else 0o666
        part = os.path.join(os.path.dirname(self.path), f".scaidrive-{secrets.token_hex(8)}.part")
        out = open(part, "xb", 8192, opener=lambda name, flags: os.open(name, flags, mode))
        self._part = part
        return out

    def close_part(self, out: IO[bytes], group: SyncGroup) -> None:
        assert self._part
        out.flush()
        if self.before:
            self._require_unchanged()
            copy_permissions(Path(self.path), out.fileno())
        group.add(out.fileno())
        # Windows and network file systems can set the time when a written file is closed.
        out.close()
        self._set_metadata(self._part, self.before and os.stat(self._part))

    def commit(self) -> None:
        """Renames the durable part, unless another program has written the file meanwhile."""
        assert self._part
        self._require_unchanged()
        os.replace(self._part, self.path)
        self._part = None

    def discard(self) -> None:
        """Removes the part, if it was not committed."""
        if self._part:
            with suppress(OSError):
                os.unlink(self._part)

    def _require_unchanged(self) -> None:
        if _identity(look_up(self.path)) != _identity(self.before):
            raise IntegrityError(f"{self.path} changed during the download, and was not replaced.")

    def _set_metadata(self, path: str, status: os.stat_result | None) -> None:
        """`status` is `None` for a new file, which was created with its mode."""
        if self._modified_at:
            time_ns = (self._modified_at - EPOCH) // timedelta(microseconds=1) * 1000
            if not status or status.st_mtime_ns != time_ns:
                set_time(path, time_ns)
        if status is None or self._executable is None or sys.platform == "win32":
            return
        mode = stat.S_IMODE(status.st_mode)
        if bool(mode & stat.S_IXUSR) != self._executable:
            with _where_possible():
                os.chmod(path, mode | (mode & 0o444) >> 2 if self._executable else mode & ~0o111)


def set_time(path: str, time_ns: int) -> None:
    with _where_possible():
        os.utime(path, ns=(time_ns, time_ns))


@contextmanager
def _where_possible() -> Iterator[None]:
    """Some mounts allow no change of a time or mode, or not every value."""
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.EPERM, errno.ENOTSUP, errno.ENOSYS, errno.EINVAL):
            raise


def _identity(status: os.stat_result | None) -> tuple[int, int, int] | None:
    return status and (status.st_ino, status.st_size, status.st_mtime_ns)
