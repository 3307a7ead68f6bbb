"""Downloads a tree. Small files share a request, and become durable together."""

import errno
import hashlib
import json
import os
import stat
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from ._disk import LocalFile, is_link, look_up, set_time
from ._download import Buffer, RemoteVersion, parse_chunks, verify
from ._durable import SyncGroup, sync_folders
from ._errors import (
    NetworkError,
    UnavailableError,
    error_from_result,
    hidden_parent,
    spelling_conflict,
)
from ._feed import snapshot
from ._http import Session, route
from ._models import File, Folder, parse
from ._names import check_local_name, clashes, join, parent, widest_key
from ._transfer import Transfer, split_by_size

SMALL_FILE_BYTES = 1 << 20
"""The server's limit for a file in a batch."""
REQUEST_FILES = 1000
REQUEST_BYTES = 8 << 20
# The room for the entries' lines. Files that do not fit are downloaded singly.
_LINES_BYTES = 1 << 20

_Listing = dict[str | None, list[File | Folder]]
"""Items by their parent's id."""


class FolderDownload:
    """The state of one call of `download_folder`."""

    def __init__(self, session: Session, root: Path, transfer: Transfer) -> None:
        self._session, self._root, self._transfer = session, str(root), transfer
        self._files: dict[str, File] = {}  # By relative path, like the following.
        self._folders, self._created = [""], set[str]()

    async def run(self, share_id: str, folder_id: str | None) -> dict[str, File]:
        runtime, transfer = self._session.runtime, self._transfer
        listing: _Listing = {}
        async for item in snapshot(self._session, share_id, folder_id):
            parent_id = item.folder_id if isinstance(item, File) else item.parent_id
            listing.setdefault(parent_id, []).append(item)
        await self._report_unplaced(listing, folder_id)
        await runtime.offload(self._create_folders, listing, folder_id)
        sizes = {path: file.size for path, file in self._files.items()}
        await transfer.start(sizes)
        small = {path: size for path, size in sizes.items() if size <= SMALL_FILE_BYTES}
        buffer = Buffer(runtime, min(sum(small.values()), REQUEST_BYTES) + _LINES_BYTES)
        for group in split_by_size(small, REQUEST_FILES, REQUEST_BYTES):
            if wanted := await runtime.offload(self._find_outdated, group):
                await self._fetch_batch(wanted, buffer)
            await transfer.report()
        for path in self._files:
            if path not in transfer.files and path not in transfer.errors:
                await self._fetch_single(path)
                await transfer.report()
        await runtime.offload(self._finish_folders)
        return transfer.finish(self._files)

    async def _report_unplaced(self, listing: _Listing, top: str | None) -> None:
        """Fails the readable items in folders whose names the caller may not read."""
        hidden = listing.keys() - {top} - {item.id for items in listing.values() for item in items}
        if not hidden:
            return
        above = (await self._session.call("GET", route("/folders/{}", top)))["path"] if top else ""
        for item in (item for folder_id in hidden for item in listing[folder_id]):
            self._transfer.fail(item.path.removeprefix(f"{above}/"), hidden_parent(item.id))

    def _on_disk(self, path: str) -> str:
        return os.path.join(self._root, path)

    def _create_folders(self, listing: _Listing, top: str | None) -> None:
        """Creates the folders, and notes the files that have a valid place in them."""
        if not os.path.isdir(self._root):
            os.makedirs(self._root)
            self._created.add("")
        pending = [(top, "")]
        while pending:
            folder_id, folder = pending.pop()
            items: dict[str, File | Folder] = {}
            for item in listing.pop(folder_id, []):
                with self._transfer.item(join(folder, item.name)):
                    check_local_name(item.name)
                    items[item.name] = item
            twins = clashes(items, widest_key, partial(_is_same_name, self._on_disk(folder)))
            for name, item in items.items():
                with self._transfer.item(path := join(folder, name)):
                    if name in twins:
                        raise spelling_conflict(join(folder, twins[name]))
                    _refuse_short_name(self._on_disk(folder), name)
                    if isinstance(item, File):
                        self._files[path] = item
                    else:
                        self._create_folder(path)
                        pending.append((item.id, path))

    def _create_folder(self, path: str) -> None:
        try:
            os.mkdir(on_disk := self._on_disk(path))
            self._created.add(path)
        except FileExistsError:
            # A link would lead out of the target.
            if is_link(status := os.lstat(on_disk)) or not stat.S_ISDIR(status.st_mode):
                message = "A local link or file has the folder's name"
                raise FileExistsError(errno.EEXIST, message, on_disk) from None
        self._folders.append(path)

    def _find_outdated(self, paths: list[str]) -> dict[str, LocalFile]:
        outdated = {}
        for path in paths:
            with self._transfer.item(path):
                file = self._files[path]
                local = LocalFile(self._on_disk(path), file.client_modified_at, file.executable)
                if local.has_size(file.size):
                    with open(local.path, "rb") as stream:
                        checksum = hashlib.sha256(stream.read(file.size + 1)).hexdigest()
                    if checksum == file.checksum_sha256:
                        local.keep()
                        self._transfer.succeed(path, file)
                        continue
                outdated[path] = local
        return outdated

    async def _fetch_batch(self, wanted: dict[str, LocalFile], buffer: Buffer) -> None:
        """Leaves a file without a result if it needs a single download."""

        async def receive(response: httpx.Response) -> None:
            # One unreadable file can break the response off, so repeating it may never succeed.
            with suppress(httpx.RequestError):
                await buffer.fill(response, len(buffer.memory))

        body = {"file_ids": [self._files[path].id for path in wanted]}
        response = await self._session.send(
            "POST", "/files/batch/download", body=body, is_repeatable=True, receive=receive
        )
        await self._session.runtime.offload(self._write_batch, wanted, buffer, response)

    def _write_batch(
        self, wanted: dict[str, LocalFile], buffer: Buffer, response: httpx.Response
    ) -> None:
        transfer, written = self._transfer, []
        with SyncGroup(len(wanted)) as group, ExitStack() as parts:
            for (path, local), (entry, content) in zip(wanted.items(), _read(buffer), strict=False):
                file, error = self._files[path], entry.get("error")
                # A file that has grown, or that has too many chunks, is too large for a batch.
                if error and error["code"] != "PAYLOAD_TOO_LARGE":
                    transfer.fail(path, error_from_result(error, response))
                elif not error and entry["version_id"] == file.version_id:
                    parts.callback(local.discard)
                    with transfer.item(path):
                        verify(file.id, parse_chunks(entry["chunks"]), content)
                        with local.create_part() as out:
                            out.write(content)
                            local.close_part(out, group)
                        written.append(path)
            try:
                group.flush()
            except OSError:
                # Single downloads show which files the disk refuses.
                return
            for path in written:
                with transfer.item(path):
                    wanted[path].commit()
                    transfer.succeed(path, self._files[path])

    async def _fetch_single(self, path: str) -> None:
        session, transfer = self._session, self._transfer
        try:
            with transfer.item(path):
                file = parse(File, await session.call("GET", route("/files/{}", self._files[path])))
                version = await RemoteVersion.open(session, file.id, file.version)
                target, on_received = Path(self._on_disk(path)), partial(transfer.advance, path)
                await version.save(target, file.client_modified_at, file.executable, on_received)
                transfer.succeed(path, file)
        except (NetworkError, UnavailableError) as error:
            # If the server responds to this, the failure concerns only the file's content.
            await session.call("GET", "/users/me")
            transfer.fail(path, error)

    def _finish_folders(self) -> None:
        """Gives each new folder the time of the newest file in it, and makes all names durable."""
        newest: dict[str, float] = {}
        for path, file in self._transfer.files.items():
            if file.client_modified_at:
                time = file.client_modified_at.timestamp()
                newest[parent(path)] = max(time, newest.get(parent(path), time))
        for path in reversed(self._folders):
            if path in newest:
                newest[parent(path)] = max(newest[path], newest.get(parent(path), newest[path]))
                if path in self._created:
                    with suppress(OSError):
                        set_time(self._on_disk(path), round(newest[path] * 1000) * 1_000_000)
        above = [os.path.dirname(self._root)] if "" in self._created else []
        sync_folders([*above, *map(self._on_disk, self._folders)])


def _read(buffer: Buffer) -> Iterator[tuple[dict[str, Any], memoryview]]:
    """Yields the entries of a batch with their contents, as far as they are complete."""
    start, memory = 0, buffer.memory
    while (line_end := memory.find(b"\n", start, buffer.filled)) >= 0:
        try:
            entry = json.loads(memory[start:line_end])
        except ValueError:
            return
        start = line_end + 1 + entry["size"]
        if not line_end < start <= buffer.filled:
            return
        yield entry, memoryview(memory)[line_end + 1 : start]


def _is_same_name(folder: str, first: str, second: str) -> bool:
    """Tries whether the disk treats two names in a folder as one. In doubt, it does."""
    with suppress(OSError), tempfile.TemporaryDirectory(".part", ".scaidrive-", folder) as trial:
        Path(trial, first).touch()
        return Path(trial, second).exists()
    return True


def _refuse_short_name(folder: str, name: str) -> None:
    """Windows lets a name such as `REPORT~1.TXT` stand for another file."""
    if sys.platform == "win32" and "~" in name and look_up(os.path.join(folder, name)):
        if widest_key(name) not in map(widest_key, os.listdir(folder)):
            raise ValueError(f"Windows uses {name!r} as a short name; rename it on the server")
