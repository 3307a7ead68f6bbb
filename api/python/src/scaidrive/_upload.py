"""Upload sessions that send only what the server lacks."""

import hashlib
import struct
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import IO, Any

from ._chunking import DELTA_BLOCK, SIZE_MAX, Chunk, has_content, read_chunk, split
from ._download import OnBytes
from ._errors import IntegrityError, UnavailableError
from ._http import RetryPolicy, Session, read_json, without_none
from ._models import AttributeValue, File, parse
from ._source import changed_error, read_from_start

DECLARED_CHUNKS_MAX = 10_000
SIGNED_BLOCKS_MAX = 8_192
BATCH_BYTES = 8 << 20


async def upload(
    session: Session,
    stream: IO[bytes],
    target: Mapping[str, Any],
    base: list[Chunk],
    attributes: Mapping[str, AttributeValue | None] | None,
    on_sent: OnBytes | None = None,
) -> File:
    """Uploads to `target`, a part of the session's request. `base` is the replaced version."""
    chunks, checksum = await session.runtime.offload(_scan, stream)
    first = [] if base else chunks[:DECLARED_CHUNKS_MAX]
    request = {
        **without_none(target),
        "file_size": sum(chunk.size for chunk in chunks),
        "checksum_sha256": checksum,
        "chunks": [_declaration(chunk) for chunk in first],
    }
    created = await session.runtime.acquire(
        session.call("POST", "/uploads", request), lambda created: _abort(session, created)
    )
    transfer = _Transfer(session, f"/uploads/{created['session_id']}", stream, chunks, base)
    try:
        await transfer.send(created["missing"] + await transfer.declare(len(first)), on_sent)
        return await transfer.complete(attributes)
    except BaseException:
        await session.runtime.clean_up(_abort(session, created))
        raise


async def _abort(session: Session, created: Mapping[str, Any]) -> None:
    """Releases an upload session's share of the quota. If that fails, the session expires."""
    once = replace(session, retry=RetryPolicy(attempts=1))
    await once.send("DELETE", f"/uploads/{created['session_id']}")


def _scan(stream: IO[bytes]) -> tuple[list[Chunk], str]:
    """Returns a file's chunks and its checksum."""
    chunks, checksum = [], hashlib.sha256()
    with read_from_start(stream) as is_recent:
        for chunk, content in split(stream):
            chunks.append(chunk)
            checksum.update(content)
        if is_recent and not has_content(stream, chunks):
            raise changed_error()
    return chunks, checksum.hexdigest()


def _declaration(chunk: Chunk) -> dict[str, Any]:
    return {"sha256": chunk.sha256, "size": chunk.size}


class _Transfer:
    """An open upload session."""

    def __init__(
        self, session: Session, path: str, stream: IO[bytes], chunks: list[Chunk], base: list[Chunk]
    ) -> None:
        self.session, self.path, self.stream = session, path, stream
        self.chunks, self.base = chunks, base
        by_hash = {chunk.sha256: index for index, chunk in enumerate(base)}
        # The index in the base version of each unchanged chunk.
        self.unchanged = {
            index: by_hash[chunk.sha256]
            for index, chunk in enumerate(chunks)
            if chunk.sha256 in by_hash
        }
        self.anchors = list(self.unchanged)
        kept = {chunk.sha256 for chunk in chunks}
        self.replaced = [chunk for chunk in base if chunk.sha256 not in kept]

    async def declare(self, start: int) -> list[int]:
        """Declares the chunks from `start` on, and returns the indexes of the missing ones."""
        missing: list[int] = []
        for first in range(start, len(self.chunks), DECLARED_CHUNKS_MAX):
            indexes = range(first, min(first + DECLARED_CHUNKS_MAX, len(self.chunks)))
            if self.base:
                route, body = "delta/chunks", {"segments": self._segments(indexes)}
            else:
                route, body = "chunks", {"chunks": [_declaration(self.chunks[i]) for i in indexes]}
            missing += (await self.session.call("POST", f"{self.path}/{route}", body))["missing"]
        return missing

    def _segments(self, indexes: range) -> list[dict[str, Any]]:
        segments: list[dict[str, Any]] = [{"base_index": 0, "base_count": 0, "chunks": []}]
        for index in indexes:
            last, old = segments[-1], self.unchanged.get(index)
            if old is None:
                last["chunks"].append(_declaration(self.chunks[index]))
            elif not last["chunks"] and old == last["base_index"] + last["base_count"]:
                last["base_count"] += 1
            else:
                segments.append({"base_index": old, "base_count": 1, "chunks": []})
        return segments

    async def send(self, missing: list[int], on_sent: OnBytes | None) -> None:
        batches = self._batches(missing)
        while batch := await self.session.runtime.offload(lambda: next(batches, None)):
            await self._send_batch(batch)
            if on_sent:
                await on_sent(sum(map(len, batch.values())))

    async def _send_batch(self, batch: dict[int, bytes]) -> None:
        if ranges := self._block_ranges(batch):
            # A delta fails if the server cannot read the base version. Plain chunks do not.
            with suppress(UnavailableError):
                batch = await self._send_delta(batch, ranges)
        if not batch:
            return
        frames = [
            part
            for index, content in batch.items()
            for part in (struct.pack("<II", index, len(content)), content)
        ]
        if rejected := await self._post(self.session, "chunks/batch", frames):
            index, error = next(iter(rejected.items()))
            raise IntegrityError(f"The server rejected chunk {index}: {error['detail']}")

    def _batches(self, missing: list[int]) -> Iterator[dict[int, bytes]]:
        batch: dict[int, bytes] = {}
        size = 0
        for index in missing:
            if (content := read_chunk(self.stream, self.chunks[index])) is None:
                raise changed_error()
            batch[index], size = content, size + len(content)
            if size >= BATCH_BYTES:
                yield batch
                batch, size = {}, 0
        if batch:
            yield batch

    def _block_ranges(self, batch: Mapping[int, bytes]) -> list[range]:
        """Returns the blocks of the replaced chunks near the former positions of these chunks."""
        nearby: set[Chunk] = set()
        for index in batch if self.replaced else ():
            chunk, after = self.chunks[index], bisect_left(self.anchors, index)
            # A chunk has probably moved as far as the unchanged one before or after it.
            for shift in (self._shift(after - 1), self._shift(after)):
                start = chunk.offset + shift - SIZE_MAX
                end = chunk.offset + shift + chunk.size + SIZE_MAX
                first = bisect_right(self.replaced, start, key=lambda old: old.offset + old.size)
                last = bisect_left(self.replaced, end, key=lambda old: old.offset)
                nearby.update(self.replaced[first:last])
        spans: list[range] = []
        for old in sorted(nearby):
            start = spans.pop().start if spans and spans[-1].stop == old.offset else old.offset
            spans.append(range(start, old.offset + old.size))
        ranges = (range(-(-it.start // DELTA_BLOCK), it.stop // DELTA_BLOCK) for it in spans)
        return [blocks for blocks in ranges if blocks]

    def _shift(self, anchor: int) -> int:
        """Returns an anchor's old offset minus its new one. The file's ends count as anchors."""
        if anchor < 0:
            return 0
        if anchor == len(self.anchors):
            old, new = self.base[-1], self.chunks[-1]
            return old.offset + old.size - new.offset - new.size
        index = self.anchors[anchor]
        return self.base[self.unchanged[index]].offset - self.chunks[index].offset

    async def _send_delta(
        self, batch: Mapping[int, bytes], ranges: list[range]
    ) -> dict[int, bytes]:
        """Returns the chunks that the server could not rebuild."""
        # Importing NumPy takes longer than most transfers.
        from ._delta import DeltaEncoder

        retry = replace(self.session.retry, attempts=min(self.session.retry.attempts, 3))
        session, encoder = replace(self.session, retry=retry), DeltaEncoder()
        for blocks in ranges:
            for first in blocks[::SIGNED_BLOCKS_MAX]:
                count = min(SIGNED_BLOCKS_MAX, blocks.stop - first)
                query = {"first_block": first, "blocks": count}
                signatures = await session.send("GET", f"{self.path}/delta/signatures", query=query)
                encoder.add(first, signatures.content)
        frames = await session.runtime.offload(
            lambda: [encoder.encode(index, content) for index, content in batch.items()]
        )
        return {index: batch[index] for index in await self._post(session, "delta", frames)}

    async def _post(self, session: Session, route: str, frames: list[bytes]) -> dict[int, Any]:
        """Returns the errors of the rejected chunks by index."""
        path, body = f"{self.path}/{route}", b"".join(frames)
        response = await session.send("POST", path, body=body, is_repeatable=True)
        results = read_json(response)["results"]
        return {it["index"]: it["error"] for it in results if it["status"] == "rejected"}

    async def complete(self, attributes: Mapping[str, AttributeValue | None] | None) -> File:
        path, body = f"{self.path}/complete", {"attributes": dict(attributes)} if attributes else {}
        response = await self.session.send("POST", path, body=body, is_repeatable=True)
        return parse(File, read_json(response))
