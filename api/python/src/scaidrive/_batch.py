"""Uploads of many files, where small ones share a request."""

import json
import os
import secrets
import unicodedata
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import IO, Any

from ._chunking import Chunk, read_chunk
from ._download import RemoteVersion
from ._errors import (
    BatchError,
    ConflictError,
    IntegrityError,
    LockedError,
    NameConflictError,
    NotFoundError,
    PermissionDeniedError,
    QuotaExceededError,
    ScaiDriveError,
    ValidationError,
    error_from_result,
    spelling_conflict,
)
from ._feed import children
from ._http import Session, read_json, without_none
from ._models import AttributeValue, File, format_time, parse, require_type
from ._source import Source, open_source, read_from_start
from ._upload import upload

SMALL_FILE_BYTES = 4 << 20
REQUEST_BYTES = 8 << 20
REQUEST_FILES = 250
# The server takes 1 MiB of attributes in one request.
REQUEST_JSON_BYTES = 512 << 10

_FILE_ERRORS = (
    ConflictError, IntegrityError, LockedError, NotFoundError, PermissionDeniedError,
    QuotaExceededError, ValidationError,
)


@dataclass(frozen=True)
class Upload:
    """A file for `upload_many`. `path` is relative to the folder, such as `2026/plan.txt`."""

    source: Source
    path: str
    _: KW_ONLY
    attributes: Mapping[str, AttributeValue | None] | None = None
    client_modified_at: datetime | None = None


class Batch:
    """The state of one call of `upload_many`."""

    def __init__(self, session: Session, share_id: str, folder_id: str | None) -> None:
        self._session, self._share_id, self._folder_id = session, share_id, folder_id
        self._queue: list[tuple[str, bytes, bytes]] = []  # Path, JSON and content.
        self._json_bytes = self._content_bytes = 0
        self._listings: dict[str | None, dict[str, str]] = {}  # Ids by folder and name.
        self._spellings: dict[str, list[str]] = {}  # Paths by their folded form.
        self._files: dict[str, File] = {}
        self._errors: dict[str, Exception] = {}

    async def run(self, uploads: Iterable[Upload]) -> dict[str, File]:
        paths: dict[str, None] = {}
        for entry in uploads:
            if not isinstance(entry, Upload):
                raise TypeError(f"expected Upload(source, path), not {type(entry).__name__}")
            twins = self._spellings.setdefault(_fold(str(entry.path)), [])
            if twins:
                await self._flush()
            try:
                require_type("path", entry.path, str, fix="convert a Path with `as_posix()`")
                if entry.path in paths:
                    raise ValueError("the path is repeated; only its first source was used")
                paths[entry.path] = None
                await self._require_distinct(entry.path, twins)
                twins.append(entry.path)
                await self._add(entry)
            except Exception as error:
                # A source can raise anything. Only a failure that affects all files ends the call.
                if isinstance(error, ScaiDriveError) and not isinstance(error, _FILE_ERRORS):
                    raise
                # A traceback would keep the content of every failed file in memory.
                self._errors[entry.path] = error.with_traceback(None)
            if (
                len(self._queue) >= REQUEST_FILES
                or self._content_bytes >= REQUEST_BYTES
                or self._json_bytes >= REQUEST_JSON_BYTES
            ):
                await self._flush()
        await self._flush()
        files = {path: self._files[path] for path in paths if path in self._files}
        if self._errors:
            raise BatchError(files, self._errors)
        return files

    async def _require_distinct(self, path: str, twins: list[str]) -> None:
        """Refuses a path that leads to a file which this call stored under another spelling."""
        stored = {self._files[twin].id: twin for twin in twins if twin in self._files}
        if stored and (found := await self._look_up(self._folder_id, path)) and found in stored:
            raise spelling_conflict(stored[found])

    async def _add(self, entry: Upload) -> None:
        # JSON would escape a name that is not Unicode, and the server would reject all files.
        if {b"", b".", b".."} & set(entry.path.encode().split(b"/")):
            raise ValueError("the path must be relative, without empty names, `.` or `..`")
        async with open_source(self._session.runtime, entry.source) as stream:
            content = await self._session.runtime.offload(_read_if_small, stream)
            if content is None:
                self._files[entry.path] = await self._upload_large(entry, stream)
                return
        item = {
            "client_ref": str(len(self._queue)),
            "folder_id": self._folder_id,
            "path": entry.path,
            "attributes": dict(entry.attributes) if entry.attributes else None,
            "client_modified_at": format_time(entry.client_modified_at),
        }
        encoded = json.dumps(without_none(item), allow_nan=False).encode()
        self._queue.append((entry.path, encoded, content))
        self._json_bytes += len(encoded)
        self._content_bytes += len(content)

    async def _flush(self) -> None:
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
                    # The request's content must not stay in memory through a traceback.
                    self._errors[path] = error.with_traceback(None)

    async def _send(self, entries: dict[int, tuple[str, bytes, bytes]]) -> None:
        """Sends entries of the queue, whose keys are their `client_ref`."""
        _, items, contents = zip(*entries.values(), strict=True)
        fields = [("items", b"[%b]" % b",".join(items)), *(("content", it) for it in contents)]
        boundary, parts = secrets.token_hex(16), []
        for name, value in fields:
            head = f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n'
            parts += [head.encode(), value, b"\r\n"]
        response = await self._session.send(
            "POST",
            "/files/batch",
            body=b"".join([*parts, f"--{boundary}--\r\n".encode()]),
            query={"share_id": self._share_id},
            headers={"Content-Type": f"multipart/form-data; boundary={boundary}"},
        )
        for result in read_json(response)["results"]:
            path = entries[int(result["client_ref"])][0]
            if result["status"] in ("created", "replaced"):
                # A caller without READ gets no file.
                self._files[path] = parse(File, result.get("file") or {"id": ""})
            else:
                self._errors[path] = error_from_result(result["error"], response)

    async def _upload_large(self, entry: Upload, stream: IO[bytes]) -> File:
        *parents, name = entry.path.split("/")
        folder_id = self._folder_id
        for parent in parents:
            folder_id = await self._ensure_folder(folder_id, parent)
        target: dict[str, Any] = {"share_id": self._share_id, "file_name": name}
        target["client_modified_at"] = format_time(entry.client_modified_at)
        try:
            new = target | {"folder_id": folder_id}
            return await upload(self._session, stream, new, [], entry.attributes)
        except NameConflictError:
            if not (file_id := await self._conflicting(folder_id, name)).startswith("fil_"):
                raise
            current = parse(File, await self._session.call("GET", f"/files/{file_id}"))
            base = await RemoteVersion.open(self._session, file_id, current.version)
            if not await self._session.runtime.offload(_has_content, stream, base.chunks):
                raise
        # As in a batch, equal content only updates the time and the attributes.
        target |= {"replace_file_id": file_id, "base_version_id": current.version_id}
        return await upload(self._session, stream, target, base.chunks, entry.attributes)

    async def _ensure_folder(self, parent_id: str | None, name: str) -> str:
        folder_id = self._listings.setdefault(parent_id, {}).get(name, "")
        if not folder_id.startswith("fld_"):
            body = {"share_id": self._share_id, "parent_id": parent_id, "name": name}
            try:
                folder_id = (await self._session.call("POST", "/folders", body))["id"]
            except NameConflictError:
                if not (folder_id := await self._conflicting(parent_id, name)).startswith("fld_"):
                    raise
            self._listings[parent_id][name] = folder_id
        return folder_id

    async def _conflicting(self, folder_id: str | None, name: str) -> str:
        """Returns the id of the item that has taken a name, or "" if that is not certain."""
        listing = self._listings.setdefault(folder_id, {})
        if name not in listing:
            with suppress(PermissionDeniedError):
                async for item in children(self._session.call, self._share_id, folder_id):
                    listing[item.name] = item.id
        if name in listing:
            return listing[name]
        # The share's name policy decides which other spellings are the same name.
        found = await self._look_up(folder_id, name)
        return found if found in listing.values() else ""

    async def _look_up(self, folder_id: str | None, relative: str) -> str:
        """Returns the id of the item at a path below a folder, or "" if none is visible."""
        with suppress(NotFoundError, PermissionDeniedError):
            folder = await self._session.call("GET", f"/folders/{folder_id}") if folder_id else {}
            path = f"{folder.get('path', '').rstrip('/')}/{relative}"
            found = await self._session.call("GET", f"/shares/{self._share_id}/items", path=path)
            return str(found["id"])
        return ""


def _fold(path: str) -> str:
    """Returns a key that is equal for paths which a share may treat as one."""
    return unicodedata.normalize("NFD", unicodedata.normalize("NFD", path).upper().casefold())


def _has_content(stream: IO[bytes], chunks: list[Chunk]) -> bool:
    has_size = stream.seek(0, os.SEEK_END) == sum(chunk.size for chunk in chunks)
    return has_size and all(read_chunk(stream, chunk) is not None for chunk in chunks)


def _read_if_small(stream: IO[bytes]) -> bytes | None:
    content = b""
    with read_from_start(stream):
        while more := stream.read(SMALL_FILE_BYTES + 1 - len(content)):
            content += more
    return content if len(content) <= SMALL_FILE_BYTES else None
