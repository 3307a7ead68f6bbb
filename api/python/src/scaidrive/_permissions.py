"""Gives a downloaded file the permissions of the file that it replaces."""

import errno
import os
import sys
from contextlib import suppress
from pathlib import Path

_POSIX_ACL = "system.posix_acl_access"
# These describe the old content, or would grant privileges to the new one.
_DROPPED = {"security.capability", "security.evm", "security.ima"}


def copy_permissions(old: Path, new: int) -> None:
    """Copies owner, group, mode and, on Linux, the ACL to the private, open file `new`.

    Where the group or the ACL cannot be kept, the mode is narrowed so that nobody gains access.
    """
    if sys.platform == "win32":
        return
    status = old.stat()
    with suppress(OSError):
        os.fchown(new, -1, status.st_gid)
    keeps_group = os.fstat(new).st_gid == status.st_gid
    mode = status.st_mode & 0o777
    if not _copy_attributes(old, new, keeps_group):
        mode &= 0o700
    elif not keeps_group:
        # The old group's members now count as others.
        mode &= 0o700 | (mode >> 3 & 0o007)
    os.fchmod(new, mode)
    # Only root may give a file away.
    with suppress(OSError):
        os.fchown(new, status.st_uid, -1)


def _copy_attributes(old: Path, new: int, keeps_group: bool) -> bool:
    """Copies the extended attributes. Returns whether the old mode is safe to apply."""
    if sys.platform != "linux":
        return True
    try:
        # The folder's default ACL may have added entries.
        os.removexattr(new, _POSIX_ACL)
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP):
            return False
    try:
        names = set(os.listxattr(old)) - _DROPPED
    except OSError as error:
        return error.errno == errno.ENOTSUP
    acls = {name for name in names if name.startswith("system.")}
    for name in names - acls:
        with suppress(OSError):
            os.setxattr(new, name, os.getxattr(old, name))
    if acls and not keeps_group:
        # The group entry would apply to the wrong group.
        return False
    try:
        for name in acls:
            os.setxattr(new, name, os.getxattr(old, name))
    except OSError:
        return False
    return True
