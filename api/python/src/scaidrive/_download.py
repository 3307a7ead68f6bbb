"""Verified downloads that reuse the chunks of a local file."""

import hashlib
import os
import secrets
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import IO

from ._chunking import Chunk, read_chunk, split
from ._errors import IntegrityError
from ._http import Session, segment

RANGE_BYTES = 16 << 20


class RemoteVersion:
    """The content of one version of a file."""

    def __init__(self, session: Session, file_id: str, version: int) -> None:
        self._session, self._path, self._version = session, f"/files/{segment(file_id)}", version
        self._file_id = file_id
        manifest = session.call("GET", f"{self._path}/manifest", version=version)
        self.chunks = [Chunk(it["offset"], it["size"], it["sha256"]) for it in manifest["chunks"]]

    def fetch(self, chunks: list[Chunk]) -> Iterator[tuple[Chunk, memoryview]]:
        """Yields verified chunks. Adjacent ones share a request."""
        for run in _adjacent_runs(chunks):
            start, end = run[0].offset, run[-1].offset + run[-1].size
            response = self._session.send(
                "GET",
                f"{self._path}/content",
                query={"version": self._version},
                headers={"Range": f"bytes={start}-{end - 1}"},
            )
            # A proxy may ignore the range.
            body, first = memoryview(response.content), start if response.status_code == 206 else 0
            for chunk in run:
                content = body[chunk.offset - first :][: chunk.size]
                if hashlib.sha256(content).hexdigest() != chunk.sha256:
                    raise IntegrityError(
                        f"The bytes of {self._file_id} at offset {chunk.offset} arrived corrupt."
                    )
                yield chunk, content

    def save(self, path: Path) -> None:
        """Replaces `path` atomically, unless another program writes to it meanwhile."""
        path = path.resolve()
        before = _identity(path)
        if before and not path.is_file():
            raise ValueError(f"{path} is not a regular file")
        mode = stat.S_IMODE(path.stat().st_mode) & 0o777 if before else 0o666
        partial = path.with_name(f".scaidrive-{secrets.token_hex(8)}.part")
        try:
            with open(partial, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as out:
                missing = self._copy_local_chunks(path, out) if before else self.chunks
                for chunk, content in self.fetch(missing):
                    out.seek(chunk.offset)
                    out.write(content)
                out.flush()
                os.fsync(out.fileno())
            if _identity(path) != before:
                raise IntegrityError(f"{path} changed during the download, and was not replaced.")
            if before:
                partial.chmod(mode)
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
