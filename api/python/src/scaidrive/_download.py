"""Verified downloads that reuse the chunks of a local file."""

import errno
import hashlib
import os
import secrets
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from ._chunking import Chunk, read_chunk, split
from ._errors import IntegrityError
from ._http import Session, route
from ._permissions import copy_permissions

RANGE_BYTES = 16 << 20


@dataclass(frozen=True)
class RemoteVersion:
    """The content of one version of a file."""

    session: Session
    file_id: str
    version: int
    version_id: str
    chunks: list[Chunk]

    @classmethod
    async def open(cls, session: Session, file_id: str, version: int) -> "RemoteVersion":
        manifest = await session.call("GET", route("/files/{}/manifest", file_id), version=version)
        chunks = [Chunk(it["offset"], it["size"], it["sha256"]) for it in manifest["chunks"]]
        return cls(session, file_id, version, manifest["version_id"], chunks)

    async def fetch(self, chunks: list[Chunk]) -> AsyncIterator[tuple[Chunk, memoryview]]:
        """Yields verified chunks. Adjacent ones share a request."""
        for run in _adjacent_runs(chunks):
            start, end = run[0].offset, run[-1].offset + run[-1].size
            response = await self.session.send(
                "GET",
                route("/files/{}/content", self.file_id),
                query={"version": self.version},
                headers={"Range": f"bytes={start}-{end - 1}"},
            )
            # A proxy may ignore the range.
            body, first = memoryview(response.content), start if response.status_code == 206 else 0
            parts = [(chunk, body[chunk.offset - first :][: chunk.size]) for chunk in run]
            await self.session.runtime.offload(self._verify, parts)
            for part in parts:
                yield part

    def _verify(self, parts: list[tuple[Chunk, memoryview]]) -> None:
        for chunk, content in parts:
            if hashlib.sha256(content).hexdigest() != chunk.sha256:
                raise IntegrityError(
                    f"The bytes of {self.file_id} at offset {chunk.offset} arrived corrupt."
                )

    async def save(self, path: Path) -> None:
        """Replaces `path` atomically, unless another program writes to it meanwhile."""
        path, offload = path.resolve(), self.session.runtime.offload
        before = _identity(path)
        if not path.parent.exists():
            message = "The directory of `path` does not exist; create it first"
            raise FileNotFoundError(errno.ENOENT, message, str(path.parent))
        if before and not path.is_file():
            raise ValueError(f"{path} is not a regular file")
        mode = 0o600 if before else 0o666
        partial = path.with_name(f".scaidrive-{secrets.token_hex(8)}.part")
        try:
            with open(partial, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as out:
                missing = self.chunks
                if before:
                    missing = await offload(self._copy_local_chunks, path, out)
                async for chunk, content in self.fetch(missing):
                    out.seek(chunk.offset)
                    await offload(out.write, content)
                out.flush()
                if before and _identity(path) == before:
                    await offload(copy_permissions, path, out.fileno())
                await offload(os.fsync, out.fileno())
            if _identity(path) != before:
                raise IntegrityError(f"{path} changed during the download, and was not replaced.")
            partial.replace(path)
        finally:
            partial.unlink(missing_ok=True)

    def _copy_local_chunks(self, path: Path, out: IO[bytes]) -> list[Chunk]:
        """Copies the chunks that the local file has, and returns the others."""
        missing = []
        with open(path, "rb") as local:
            known = {chunk.sha256: chunk for chunk, _ in split(local)}
            for chunk in self.chunks:
                # A version with chunks of a fixed size can still match at the same offset.
                if (content := read_chunk(local, known.get(chunk.sha256, chunk))) is None:
                    missing.append(chunk)
                else:
                    out.seek(chunk.offset)
                    out.write(content)
        return missing


def _identity(path: Path) -> tuple[int, int, int] | None:
    try:
        status = path.stat()
    except FileNotFoundError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns


def _adjacent_runs(chunks: list[Chunk]) -> Iterator[list[Chunk]]:
    run: list[Chunk] = []
    for chunk in chunks:
        if run and (
            run[-1].offset + run[-1].size != chunk.offset
            or chunk.offset + chunk.size - run[0].offset > RANGE_BYTES
        ):
            yield run
            run = []
        run.append(chunk)
    if run:
        yield run
