"""Uploads of many files, where small ones share a request."""

import hashlib
import json
import os
import secrets
from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, replace
from datetime import datetime
from functools import partial
from pathlib import PurePath
from typing import IO, Any

from ._chunking import has_content
from ._download import RemoteVersion
from ._errors import (
    IntegrityError,
    NameConflictError,
    ValidationError,
    error_from_result,
    spelling_conflict,
)
from ._http import read_json, without_none
from ._models import AttributeValue, File, format_time, parse, require_type
from ._names import check_path, parent, widest_key
from ._remote_folders import RemoteFolders
from ._source import Source, modification_time, open_source, read_if_small
from ._transfer import Transfer
from ._upload import upload

SMALL_FILE_BYTES = 4 << 20
REQUEST_BYTES = 8 << 20
REQUEST_FILES = 250
# The server takes 1 MiB of attributes in one request.
REQUEST_JSON_BYTES = 512 << 10

_VERSION_CONFLICT = {
    "code": "VERSION_CONFLICT",
    "detail": "The file got a newer version meanwhile. The upload is kept in a conflict.",
}


@dataclass(frozen=True)
class Upload:
    """An item for `upload_many`. `path` is relative to the folder, such as `2026/plan.txt`.

    A local directory as `source` creates a folder without contents. So does `Upload(b"", "name/")`.
    """

    source: Source
    path: str | PurePath
    _: KW_ONLY
    attributes: Mapping[str, AttributeValue | None] | None = None
    client_modified_at: datetime | None = None


@dataclass(frozen=True)
class Target:
    """Where a file is stored, and with which metadata."""

    path: str
    modified_at: datetime | None
    attributes: Mapping[str, AttributeValue | None] | None = None
    executable: bool | None = None
    replaces: File | None = None

    def fields(self) -> dict[str, Any]:
        """Returns what the requests of a batch and of a session have in common."""
        return {
            "client_modified_at": format_time(self.modified_at),
            "executable": self.executable,
            "replace_file_id": self.replaces and self.replaces.id,
            "base_version_id": self.replaces and self.replaces.version_id,
        }


class Batch:
    """Stores files below a folder, and records their results in `transfer`."""

    def __init__(self, folders: RemoteFolders, transfer: Transfer) -> None:
        self._session, self._folders, self._transfer = folders.session, folders, transfer
        self._queue: list[tuple[str, bytes, bytes]] = []  # Path, JSON and content.
        self._json_bytes = self._content_bytes = 0

    @property
    def is_full(self) -> bool:
        return (
            len(self._queue) >= REQUEST_FILES
            or self._content_bytes >= REQUEST_BYTES
            or self._json_bytes >= REQUEST_JSON_BYTES
        )

    def add_small(self, target: Target, content: bytes) -> None:
        """Queues a file for the next `flush`."""
        item = target.fields() | {
            "client_ref": str(len(self._queue)),
            "folder_id": self._folders.folder_id,
            "path": target.path,
            "attributes": dict(target.attributes) if target.attributes else None,
        }
        encoded = json.dumps(without_none(item), allow_nan=False).encode()
        self._queue.append((target.path, encoded, content))
        self._json_bytes += len(encoded)
        self._content_bytes += len(content)

    async def flush(self) -> None:
        if not self._queue:
            return
        pending = [dict(enumerate(self._queue))]
        self._queue, self._json_bytes, self._content_bytes = [], 0, 0
        while pending:
            entries = pending.pop()
            try:
                await self._send(entries)
            except ValidationError as error:
                # The server refuses a whole request that it cannot parse. Halving finds the cause.
                rows = list(entries.items())
                if half := len(rows) // 2:
                    pending += [dict(rows[half:]), dict(rows[:half])]
                else:
                    [(path, _, _)] = entries.values()
                    self._transfer.fail(path, error)

    async def _send(self, entries: dict[int, tuple[str, bytes, bytes]]) -> None:
        """Sends entries of the queue, whose keys are their `client_ref`."""
        _, items, contents = zip(*entries.values(), strict=True)
        fields = [("items", b"[%b]" % b",".join(items)), *(("content", it) for it in contents)]
        boundary, parts = secrets.token_hex(16), []
        for name, value in fields:
            head = f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n'
            parts += [head.encode(), value, b"\r\n"]
        checksums = await self._session.runtime.offload(
            lambda: {ref: hashlib.sha256(entry[2]).hexdigest() for ref, entry in entries.items()}
        )
        response = await self._session.send(
            "POST",
            "/files/batch",
            body=b"".join([*parts, f"--{boundary}--\r\n".encode()]),
            query={"share_id": self._folders.share_id},
            headers={"Content-Type": f"multipart/form-data; boundary={boundary}"},
        )
        results = {int(it["client_ref"]): it for it in read_json(response)["results"]}
        for ref, (path, _, _) in entries.items():
            result = results[ref]
            # A caller without READ gets no file.
            file = parse(File, result.get("file") or {"id": ""})
            if result["status"] not in ("created", "replaced"):
                error = result.get("error") or _VERSION_CONFLICT | {"conflict": result["conflict"]}
                self._transfer.fail(path, error_from_result(error, response))
            elif file.checksum_sha256 not in (None, checksums[ref]):
                message = f"{file.id} arrived corrupt. Delete or update it."
                self._transfer.fail(path, IntegrityError(message))
            else:
                self._transfer.succeed(path, file)

    async def send_large(
        self, target: Target, stream: IO[bytes], base: RemoteVersion | None = None
    ) -> None:
        """Uploads a file in a session. `base` is the version that `target` replaces."""
        session, name = self._session, target.path.rpartition("/")[2]
        folder_id = None if base else await self._folders.ensure(parent(target.path))
        place = {"share_id": self._folders.share_id, "folder_id": folder_id, "file_name": name}
        request, chunks = place | target.fields(), base.chunks if base else []
        on_sent = partial(self._transfer.advance, target.path)
        try:
            file = await upload(session, stream, request, chunks, target.attributes, on_sent)
        except NameConflictError:
            file_id = "" if base else await self._folders.conflicting(folder_id, name)
            if not file_id.startswith("fil_"):
                raise
            current = parse(File, await session.call("GET", f"/files/{file_id}"))
            base = await RemoteVersion.open(session, file_id, current.version)
            if not await session.runtime.offload(has_content, stream, base.chunks):
                raise
            # As in a batch, equal content only updates the time and the attributes.
            await self.send_large(replace(target, replaces=current), stream, base)
        else:
            self._transfer.succeed(target.path, file)


class ManyUploads:
    """The state of one call of `upload_many`."""

    def __init__(self, folders: RemoteFolders) -> None:
        self._runtime, self._folders, self._transfer = folders.session.runtime, folders, Transfer()
        self._batch = Batch(folders, self._transfer)
        self._paths: dict[str, None] = {}
        self._spellings: dict[str, list[str]] = {}  # Paths by their folded form.
        self._filled: list[str] = []  # The paths of local directories that are not empty.

    async def run(self, uploads: Iterable[Upload]) -> dict[str, File]:
        for entry in uploads:
            if not isinstance(entry, Upload):
                raise TypeError(f"expected Upload(source, path), not {type(entry).__name__}")
            path = entry.path.as_posix() if isinstance(entry.path, PurePath) else str(entry.path)
            twins = self._spellings.setdefault(widest_key(path), [])
            if twins:
                await self._batch.flush()
            with self._transfer.item(path):
                require_type("path", entry.path, str, PurePath)
                if path in self._paths:
                    raise ValueError("the path is repeated; only its first source was used")
                self._paths[path] = None
                await self._require_distinct(path, twins)
                twins.append(path)
                await self._add(path, entry)
            if self._batch.is_full:
                await self._batch.flush()
        await self._batch.flush()
        self._report_missing_contents()
        return self._transfer.finish(self._paths)

    async def _require_distinct(self, path: str, twins: list[str]) -> None:
        """Refuses a path that leads to a file which this call stored under another spelling."""
        files, folders = self._transfer.files, self._folders
        stored = {files[twin].id: twin for twin in twins if twin in files}
        if stored and (found := await folders.look_up(folders.folder_id, path)) and found in stored:
            raise spelling_conflict(stored[found])

    async def _add(self, path: str, entry: Upload) -> None:
        if path.endswith("/") and entry.source == b"":
            return await self._add_folder(path, entry)
        if isinstance(entry.source, str | os.PathLike) and os.path.isdir(entry.source):
            if await self._runtime.offload(os.listdir, entry.source):
                self._filled.append(path)
            return await self._add_folder(path, entry)
        check_path(path)
        async with open_source(self._runtime, entry.source) as stream:
            modified_at = entry.client_modified_at or modification_time(entry.source, stream)
            target = Target(path, modified_at, entry.attributes)
            content = await self._runtime.offload(read_if_small, stream, SMALL_FILE_BYTES)
            if content is None:
                await self._batch.send_large(target, stream)
            else:
                self._batch.add_small(target, content)

    async def _add_folder(self, path: str, entry: Upload) -> None:
        check_path(path := path.removesuffix("/"))
        folder_id = await self._folders.ensure(path)
        if entry.attributes:
            body = {"attributes": dict(entry.attributes)}
            await self._folders.session.call("PATCH", f"/folders/{folder_id}/attributes", body)

    def _report_missing_contents(self) -> None:
        """Fails the directories whose caller probably expects their contents to be uploaded."""
        above: set[str] = set()
        for path in self._paths if self._filled else ():
            path = path.removesuffix("/")
            while path := parent(path):
                above.add(path)
        for path in self._filled:
            if path.removesuffix("/") not in above and path not in self._transfer.errors:
                message = "the directory's contents were not uploaded; use `upload_folder`"
                self._transfer.fail(path, IsADirectoryError(message))
