"""Content-defined chunking with the server's FastCDC parameters, vectorised with NumPy.

The gear hash at a byte is the sum of `GEAR[earlier byte] << distance`. Its low 32 bits depend on
only 32 bytes, so five shifted additions compute them for a whole block. They rule out all but one
position in 512, and only those get the full hash.
"""

import hashlib
from collections.abc import Iterator
from typing import IO, NamedTuple

import numpy as np

SIZE_MIN, SIZE_AVERAGE, SIZE_MAX = 64 << 10, 256 << 10, 1 << 20
MASK_SMALL, MASK_LARGE = 0x0000_D917_0753_7000, 0x0000_D907_0353_7000
GEAR = [
    int.from_bytes(hashlib.md5(bytes([byte]) * 64, usedforsecurity=False).digest()[:8], "big")
    for byte in range(256)
]

_WINDOW = 48  # The masks have no higher bit, so older bytes do not matter.
_BLOCK = 32 << 10  # Fits the processor's cache, and divides the three sizes.
_GEAR_64 = np.array(GEAR, dtype=np.uint64)
_GEAR_32 = _GEAR_64.astype(np.uint32)
_DISTANCES = np.arange(_WINDOW)
_SHIFTS = _DISTANCES.astype(np.uint64)


class Chunk(NamedTuple):
    offset: int
    size: int
    sha256: str


def split(source: IO[bytes]) -> Iterator[tuple[Chunk, memoryview]]:
    """Yields the chunks of a stream, which other ScaiDrive clients split in the same way."""
    offset, buffered, is_at_end = 0, memoryview(b""), False
    while True:
        while len(buffered) < SIZE_MAX and not is_at_end:
            more = source.read(4 * SIZE_MAX)
            buffered, is_at_end = memoryview(bytes(buffered) + more), not more
        if not buffered:
            return
        size = _first_chunk_size(buffered[:SIZE_MAX])
        content, buffered = buffered[:size], buffered[size:]
        yield Chunk(offset, size, hashlib.sha256(content).hexdigest()), content
        offset += size


def read_chunk(source: IO[bytes], chunk: Chunk) -> bytes | None:
    """Returns the bytes at the chunk's offset if they have its hash."""
    source.seek(chunk.offset)
    content = b""
    while len(content) < chunk.size and (more := source.read(chunk.size - len(content))):
        content += more
    return content if hashlib.sha256(content).hexdigest() == chunk.sha256 else None


def _first_chunk_size(content: memoryview) -> int:
    # The algorithm starts at the minimum size and takes bytes in pairs.
    hashed = np.frombuffer(content[SIZE_MIN : len(content) // 2 * 2], dtype=np.uint8)
    for start in range(0, len(hashed), _BLOCK):
        mask = MASK_SMALL if SIZE_MIN + start < SIZE_AVERAGE else MASK_LARGE
        history = min(start, _WINDOW)
        low = _GEAR_32.take(hashed[start - history : start + _BLOCK], mode="wrap")
        for distance in (1, 2, 4, 8, 16):
            low[distance:] += low[:-distance] << np.uint32(distance)
        candidates = start + np.flatnonzero(low[history:] & np.uint32(mask & 0xFFFF_FFFF) == 0)
        positions = candidates[:, None] - _DISTANCES
        terms = _GEAR_64[hashed.take(positions, mode="clip")] << _SHIFTS
        terms[positions < 0] = 0
        boundaries = candidates[terms.sum(axis=1) & np.uint64(mask) == 0]
        if len(boundaries):
            return SIZE_MIN + int(boundaries[0])
    return len(content)
