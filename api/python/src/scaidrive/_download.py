"""Verified downloads that reuse the chunks of a local file."""

import hashlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import IO

import httpx

from ._chunking import Chunk, has_content, read_chunk, split
from ._disk import LocalFile
from ._durable import SyncGroup
from ._errors import IntegrityError
from ._http import Session, route
from ._runtime import Runtime

RANGE_BYTES = 16 << 20

OnBytes = Callable[[int], Awaitable[None]]
"""Is called with the size of each transferred part of a file."""


class Buffer:
    """Memory that many responses reuse. New memory for each would cost more than its hashing."""

    def __init__(self, runtime: Runtime, size: int) -> None:
        self._runtime, self.memory, self.filled = runtime, bytearray(size), 0

    async def fill(self, response: httpx.Response, size: int, skip: int = 0) -> None:
        """Reads at most `size` bytes of a body, after its first `skip` bytes."""
        self.filled, view = 0, memoryview(self.memory)
        async for part in self._runtime.body(response):
            rest = memoryview(part)[skip:]
            skip = max(skip - len(part), 0)
            count = min(len(rest), size - self.filled)
            view[self.filled : self.filled + count] = rest[:count]
            self.filled += count
            if count < len(rest):
                return


def parse_chunks(listed: list[dict[str, int | str]]) -> list[Chunk]:
    return [Chunk(int(it["offset"]), int(it["size"]), str(it["sha256"])) for it in listed]


def verify(file_id: str, chunks: list[Chunk], content: memoryview) -> None:
    """Checks that adjacent chunks make up `content`."""
    start = 0
    for chunk in chunks:
        if hashlib.sha256(content[start : start + chunk.size]).hexdigest() != chunk.sha256:
            message = f"The bytes of {file_id} at offset {chunk.offset} arrived corrupt."
            raise IntegrityError(message)
        start += chunk.size
    if start != len(content):
        raise IntegrityError(f"{file_id} arrived with bytes that belong to none of its chunks.")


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
        chunks = parse_chunks(manifest["chunks"])
        return cls(session, file_id, version, manifest["version_id"], chunks)

    async def fetch(self, chunks: list[Chunk]) -> AsyncIterator[tuple[list[Chunk], memoryview]]:
        """Yields adjacent chunks and their verified content, which the next request overwrites."""
        runs, runtime = list(_adjacent_runs(chunks)), self.session.runtime
        buffer = Buffer(runtime, max((sum(it.size for it in run) for run in runs), default=0))
        for run in runs:
            await self._receive(run[0].offset, run[-1].offset + run[-1].size, buffer)
            content = memoryview(buffer.memory)[: buffer.filled]
            await runtime.offload(verify, self.file_id, run, content)
            yield run, content

    async def _receive(self, start: int, end: int, buffer: Buffer) -> None:
        async def receive(response: httpx.Response) -> None:
            # A proxy may ignore the range.
            await buffer.fill(response, end - start, 0 if response.status_code == 206 else start)

        await self.session.send(
            "GET",
            route("/files/{}/content", self.file_id),
            query={"version": self.version},
            headers={"Range": f"bytes={start}-{end - 1}"},
            receive=receive,
        )

    async def save(
        self,
        path: Path,
        modified_at: datetime | None = None,
        executable: bool | None = None,
        on_received: OnBytes | None = None,
    ) -> None:
        """Replaces a file atomically, unless another program writes to it meanwhile."""
        local, offload = LocalFile(str(path), modified_at, executable), self.session.runtime.offload
        has_size = local.has_size(sum(chunk.size for chunk in self.chunks))
        if has_size and await offload(self._is_content_of, local.path):
            return await offload(local.keep)
        try:
            with local.create_part() as out:
                missing = self.chunks
                if local.before:
                    missing = await offload(self._copy_local_chunks, local.path, out)
                async for run, content in self.fetch(missing):
                    out.seek(run[0].offset)
                    await offload(out.write, content)
                    if on_received:
                        await on_received(len(content))
                await offload(local.close_part, out, SyncGroup(1))
            local.commit()
        finally:
            local.discard()

    def _is_content_of(self, path: str) -> bool:
        with open(path, "rb") as local:
            return has_content(local, self.chunks)

    def _copy_local_chunks(self, path: str, out: IO[bytes]) -> list[Chunk]:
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
