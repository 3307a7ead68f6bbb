"""Content-defined chunking with the server's FastCDC parameters."""

import hashlib
import os
from collections.abc import Iterator
from typing import IO, NamedTuple

from pyfastcdc import FastCDC

SIZE_MIN, SIZE_AVERAGE, SIZE_MAX = 64 << 10, 256 << 10, 1 << 20
DELTA_BLOCK = 2048
"""The bytes in a block of a delta."""

_CHUNKER = FastCDC(SIZE_AVERAGE, min_size=SIZE_MIN, max_size=SIZE_MAX, normalized_chunking=1)


class Chunk(NamedTuple):
    offset: int
    size: int
    sha256: str


class _Reader:
    """Offers only `read`, because a caller's stream may inherit a `readinto` that does not work."""

    def __init__(self, source: IO[bytes]) -> None:
        self.read = source.read


def split(source: IO[bytes]) -> Iterator[tuple[Chunk, memoryview]]:
    """Yields the chunks of a stream, which other ScaiDrive clients split in the same way.

    A chunk's content is valid until the next one is requested.
    """
    for found in _CHUNKER.cut_stream(_Reader(source)):
        yield Chunk(found.offset, found.length, hashlib.sha256(found.data).hexdigest()), found.data


def read_chunk(source: IO[bytes], chunk: Chunk) -> bytes | None:
    """Returns the bytes at the chunk's offset if they have its hash."""
    source.seek(chunk.offset)
    content = b""
    while len(content) < chunk.size and (more := source.read(chunk.size - len(content))):
        content += more
    return content if hashlib.sha256(content).hexdigest() == chunk.sha256 else None


def has_content(source: IO[bytes], chunks: list[Chunk]) -> bool:
    """Returns whether a stream consists of exactly these chunks."""
    has_size = source.seek(0, os.SEEK_END) == sum(chunk.size for chunk in chunks)
    return has_size and all(read_chunk(source, chunk) is not None for chunk in chunks)
