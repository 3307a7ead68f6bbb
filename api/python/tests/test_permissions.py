"""A download over a local file gives no other user access."""

import asyncio
import os
import struct
import sys
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

from scaidrive._download import RemoteVersion

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs POSIX ACLs")

ACCESS = "system.posix_acl_access"


def acl(reader: int) -> bytes:
    """Encodes `u::rw,u:READER:r,g::-,m::r,o::-`."""
    entries = [(1, 6, -1), (2, 4, reader), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def permissions(path: Path) -> object:
    status = path.stat()
    attributes = {name: os.getxattr(path, name) for name in os.listxattr(path)}
    return status.st_mode, status.st_uid, status.st_gid, attributes


def download(path: Path) -> None:
    modes = []

    async def offload(work: Callable[..., object], *arguments: object) -> object:
        modes.append(next(path.parent.glob(".*.part")).stat().st_mode & 0o777)
        return work(*arguments)

    asyncio.run(RemoteVersion(Mock(runtime=Mock(offload=offload)), "", 1, "", []).save(path))
    assert (modes[0], path.read_bytes()) == (0o600, b"")


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "file"
    path.write_bytes(b"old")
    path.chmod(0o640)
    if os.getuid() == 0:
        os.chown(path, 1234, 1234)
    os.setxattr(tmp_path, "system.posix_acl_default", acl(2001))
    return path


@pytest.mark.parametrize("has_acl", [False, True])
def test_permissions_are_kept(path: Path, has_acl: bool) -> None:
    if has_acl:
        os.setxattr(path, ACCESS, acl(2002))
    before = permissions(path)
    download(path)
    assert permissions(path) == before


@pytest.mark.parametrize("refused", ["fchown", "setxattr", "removexattr"])
def test_a_file_is_private_if_they_cannot_be_kept(
    path: Path, refused: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if refused != "fchown":
        os.setxattr(path, ACCESS, acl(2002))
    elif os.getuid() != 0:
        pytest.skip("needs a file of another group")
    monkeypatch.setattr(os, refused, Mock(side_effect=PermissionError))
    download(path)
    assert path.stat().st_mode & 0o777 == 0o600
