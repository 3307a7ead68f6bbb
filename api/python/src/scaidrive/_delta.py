"""Describes chunks as literal bytes and blocks of the base version, as rsync does.

The OpenAPI document gives the formats under `/uploads/{id}/delta`.
"""

import hashlib
import struct
from collections.abc import Iterator
from functools import cache

import numpy as np
from numpy.typing import NDArray

from ._chunking import DELTA_BLOCK as BLOCK
from ._chunking import SIZE_MAX

MULTIPLIER = 0x9E37_79B1
_FILTER_BITS = 22


class DeltaEncoder:
    """Finds signed blocks of the base version at any offset of a chunk."""

    def __init__(self) -> None:
        self._blocks: dict[int, dict[bytes, int]] = {}
        self._filter = np.zeros(1 << _FILTER_BITS, dtype=np.bool_)

    def add(self, first_block: int, signatures: bytes) -> None:
        numbered = enumerate(struct.iter_unpack("<I8s", signatures), first_block)
        for block, (rolling, strong) in numbered:
            self._blocks.setdefault(rolling, {}).setdefault(strong, block)
            self._filter[rolling >> (32 - _FILTER_BITS)] = True

    def encode(self, index: int, content: bytes) -> bytes:
        """Returns the frame of the chunk with this index."""
        runs: list[tuple[bytes, int, int]] = []  # Literal bytes, block count and first block.
        done = 0
        for offset, block in self._find_blocks(content):
            if runs and offset == done and block == runs[-1][1] + runs[-1][2]:
                literal, count, first = runs.pop()
                runs.append((literal, count + 1, first))
            else:
                runs.append((content[done:offset], 1, block))
            done = offset + BLOCK
        if done < len(content):
            runs.append((content[done:], 0, 0))
        parts = [struct.pack("<II", index, len(content))]
        for literal, count, first in runs:
            parts += [struct.pack("<IIQ", len(literal), count, first), literal]
        return b"".join(parts)

    def _find_blocks(self, content: bytes) -> Iterator[tuple[int, int]]:
        if not self._blocks or len(content) < BLOCK:
            return
        hashes = _rolling_hashes(content)
        candidates = np.flatnonzero(self._filter[hashes >> np.uint32(32 - _FILTER_BITS)])
        position = 0
        while position < len(candidates):
            offset = int(candidates[position])
            position += 1
            if blocks := self._blocks.get(int(hashes[offset])):
                strong = hashlib.sha256(content[offset : offset + BLOCK]).digest()[:8]
                if strong in blocks:
                    yield offset, blocks[strong]
                    position = int(candidates.searchsorted(offset + BLOCK))


def _rolling_hashes(content: bytes) -> NDArray[np.uint32]:
    """Returns the rolling hash of the block at every offset.

    The multiplier is odd and so has an inverse modulo 2**32. Dividing byte `n` by the multiplier's
    `n`th power makes each hash a difference of prefix sums, times a power.
    """
    size = len(content)
    weighted = np.frombuffer(content, dtype=np.uint8) * _powers(pow(MULTIPLIER, -1, 1 << 32))[:size]
    sums = np.zeros(size + 1, dtype=np.uint32)
    np.cumsum(weighted, dtype=np.uint32, out=sums[1:])
    hashes: NDArray[np.uint32] = sums[BLOCK:] - sums[:-BLOCK]
    hashes *= _powers(MULTIPLIER)[BLOCK - 1 : size]
    return hashes


@cache
def _powers(base: int) -> NDArray[np.uint32]:
    factors = np.full(SIZE_MAX, base, dtype=np.uint32)
    factors[0] = 1
    return np.cumprod(factors, dtype=np.uint32)
