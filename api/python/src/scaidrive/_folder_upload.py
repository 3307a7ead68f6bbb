"""Uploads a local tree, and skips what the server already has."""

import hashlib
import os
import stat
import sys
import warnings
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import IO

from . import _batch
from ._batch import Batch, Target
from ._chunking import has_content
from ._disk import is_link, is_part
from ._download import RemoteVersion
from ._errors import NotFoundError, PermissionDeniedError, name_conflict, spelling_conflict
from ._feed import children, snapshot
from ._models import File, Folder
from ._names import check_path, clashes, join, parent, portable_key
from ._remote_folders import RemoteFolders
from ._source import changed_error, read_from_start, read_if_small, time_of
from ._transfer import Transfer, split_by_size

Exclude = Callable[[Path], object]

# A file may have become a link or a pipe since the scan.
_OPEN_FLAGS = getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_NONBLOCK", 0)


class UploadedFiles(dict[str, File]):
    """The files of an uploaded directory by relative path."""

    skipped: tuple[str, ...] = ()
    """The paths of symbolic links and special files, which a share cannot store."""


@dataclass
class _LocalTree:
    """What a scan found, by relative path."""

    sizes: dict[str, int] = field(default_factory=dict)
    folders: list[str] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)


class FolderUpload:
    """The state of one call of `upload_folder`."""

    def __init__(
        self, folders: RemoteFolders, root: Path, transfer: Transfer, overwrite: bool
    ) -> None:
        self._session, self._folders, self._root = folders.session, folders, root
        self._transfer, self._overwrite = transfer, overwrite
        self._batch = Batch(folders, transfer)
        self._key: Callable[[str], str] = str
        self._existing: dict[str, File] = {}  # By the key of the path.
        self._may_be_lost = False

    async def run(self, exclude: Exclude | None) -> UploadedFiles:
        transfer = self._transfer
        policy = await self._name_policy()
        # An unknown policy refuses more clashes, and matches only exact names.
        clash_key = str if policy == "any" else portable_key
        self._key = portable_key if policy == "portable" else str
        tree = await self._session.runtime.offload(self._scan, exclude, clash_key)
        if tree.skipped:
            warnings.warn(
                f"{len(tree.skipped)} symbolic links or special files are not uploaded, such as "
                f"{tree.skipped[0]!r}; to avoid this warning, leave them out with `exclude`",
                stacklevel=1,
            )
        await self._list_existing(tree)
        await transfer.start(tree.sizes)
        # Batches come last, because a caller without READ cannot find the folders that they create.
        filled = {parent(path) for path in (*tree.sizes, *tree.folders)}
        for path in (path for path in tree.folders if path not in filled):
            with transfer.item(path):
                await self._folders.ensure(path)
        small: dict[str, int] = {}
        for path, size in tree.sizes.items():
            existing = self._existing.get(self._key(path))
            if size <= _batch.SMALL_FILE_BYTES and (not existing or existing.checksum_sha256):
                small[path] = size
                continue
            with transfer.item(path):
                await self._send_large(path)
            await transfer.report()
        for group in split_by_size(small, _batch.REQUEST_FILES, _batch.REQUEST_BYTES):
            await self._session.runtime.offload(self._queue, {path: small[path] for path in group})
            await self._batch.flush()
            await transfer.report()
        files = UploadedFiles(transfer.finish(tree.sizes))
        files.skipped = tuple(tree.skipped)
        return files

    async def _name_policy(self) -> str | None:
        with suppress(NotFoundError, PermissionDeniedError):
            share = await self._session.call("GET", f"/shares/{self._folders.share_id}")
            return str(share["settings"]["name_policy"])
        return None

    def _scan(self, exclude: Exclude | None, key: Callable[[str], str]) -> _LocalTree:
        tree, pending = _LocalTree(), [""]
        while pending:
            folder = pending.pop()
            try:
                with os.scandir(self._root / folder) as listing:
                    entries = {it.name: it for it in listing if not is_part(it.name)}
            except OSError as error:
                if not folder:
                    raise
                self._transfer.fail(folder, error)
                continue
            if folder:
                tree.folders.append(folder)
            names = sorted(it for it in entries if not (exclude and exclude(Path(entries[it]))))
            twins = clashes(names, key)
            for name in names:
                with self._transfer.item(path := join(folder, name)):
                    check_path(path)
                    if name in twins:
                        raise spelling_conflict(join(folder, twins[name]))
                    status = entries[name].stat(follow_symlinks=False)
                    if stat.S_ISDIR(status.st_mode) and not is_link(status):
                        pending.append(path)
                    elif stat.S_ISREG(status.st_mode):
                        tree.sizes[path] = status.st_size
                    else:
                        tree.skipped.append(path)
        return tree

    async def _list_existing(self, tree: _LocalTree) -> None:
        """Lists the destination, but only those of its subfolders that the local tree has too."""
        share_id, top = self._folders.share_id, self._folders.folder_id
        local = {self._key(path) for path in tree.folders}
        paths: dict[str | None, str] = {top: ""}  # By folder id.

        def note(item: File | Folder, parent_id: str | None) -> None:
            if parent_id not in paths:
                return
            path = join(paths[parent_id], self._key(item.name))
            if isinstance(item, File):
                self._existing[path] = item
            elif path in local:
                paths[item.id] = path
                self._folders.remember(parent_id, item.name, item.id)

        # Without READ, the server compares each file when it arrives.
        with suppress(NotFoundError, PermissionDeniedError):
            async for item in children(self._session.call, share_id, top):
                note(item, top)
        for folder_id in list(paths)[1:]:
            with suppress(NotFoundError, PermissionDeniedError):
                async for item in snapshot(self._session, share_id, folder_id):
                    note(item, item.folder_id if isinstance(item, File) else item.parent_id)
        if file := next(iter(self._existing.values()), None):
            # Sending equal content again repairs a file whose chunks the server has lost.
            self._may_be_lost = True
            with suppress(NotFoundError, PermissionDeniedError):
                manifest = await self._session.call("GET", f"/files/{file.id}/manifest")
                self._may_be_lost = manifest.get("is_lost") is not None

    def _open(self, path: str) -> tuple[IO[bytes], Target]:
        stream = open(os.path.join(self._root, path), "rb", buffering=0, opener=_open_itself)
        if not stat.S_ISREG((status := os.fstat(stream.fileno())).st_mode):
            stream.close()
            raise changed_error()
        existing = self._existing.get(self._key(path))
        executable = bool(status.st_mode & stat.S_IXUSR)
        if sys.platform == "win32":
            executable = bool(existing and existing.executable)
        return stream, Target(path, time_of(status), executable=executable, replaces=existing)

    def _queue(self, sizes: dict[str, int]) -> None:
        for path, size in sizes.items():
            with self._transfer.item(path):
                stream, target = self._open(path)
                with stream:
                    content = read_if_small(stream, max(2 * size, 64 << 10))
                if content is None:
                    raise changed_error()
                if existing := target.replaces:
                    is_equal = existing.checksum_sha256 == hashlib.sha256(content).hexdigest()
                    if self._keep(target, existing, is_equal):
                        continue
                self._batch.add_small(target, content)

    async def _send_large(self, path: str) -> None:
        offload, base = self._session.runtime.offload, None
        stream, target = await offload(self._open, path)
        with stream:
            if existing := target.replaces:
                base = await RemoteVersion.open(self._session, existing.id, existing.version)
                if self._keep(target, existing, await offload(_is_equal, stream, base)):
                    return
            await self._batch.send_large(target, stream, base)

    def _keep(self, target: Target, existing: File, is_equal: bool) -> bool:
        """Returns whether the server's file needs no upload. Raises if it must not be replaced."""
        if not (is_equal or self._overwrite):
            raise name_conflict("The file exists with other content, and `overwrite` is false.")
        stored = replace(
            target, modified_at=existing.client_modified_at, executable=existing.executable
        )
        if is_kept := is_equal and stored == target and not self._may_be_lost:
            self._transfer.succeed(target.path, existing)
        return is_kept


def _is_equal(stream: IO[bytes], version: RemoteVersion) -> bool:
    with read_from_start(stream):
        return has_content(stream, version.chunks)


def _open_itself(path: str, flags: int) -> int:
    return os.open(path, flags | _OPEN_FLAGS)
