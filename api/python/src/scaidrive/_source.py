"""Turns the content that a caller passes into a seekable file."""

import errno
import gzip
import io
import os
import stat
import tempfile
import time
import warnings
from collections.abc import AsyncIterable, AsyncIterator, Iterable, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from datetime import datetime, timedelta
from typing import IO, Any
from weakref import WeakValueDictionary

from ._errors import IntegrityError
from ._models import EPOCH
from ._runtime import BlockingRuntime, Runtime

Source = (
    bytes | bytearray | memoryview | str | os.PathLike[str] | IO[bytes]
    | Iterable[bytes] | AsyncIterable[bytes]
)

SPOOL_MEMORY_BYTES = 8 << 20
READ_BYTES = 1 << 20
# The coarsest clock of a file system, which is that of FAT.
CLOCK_STEP_NS = 2_000_000_000
_EXPECTED = "the source must be bytes, a path, a file in binary mode or an iterable of bytes"
# The live streams that were spooled, by `id`.
_spooled: WeakValueDictionary[int, Any] = WeakValueDictionary()


@asynccontextmanager
async def open_source(runtime: Runtime, source: Source) -> AsyncIterator[IO[bytes]]:
    """Spools a stream, because a session needs the size and the hashes before the content."""
    with ExitStack() as stack:
        stream: Any = source
        if isinstance(source, bytes | bytearray | memoryview):
            stream = io.BytesIO(source)
        elif isinstance(source, str | os.PathLike):
            stream = stack.enter_context(await runtime.offload(_open_file, source))
        elif isinstance(source, io.TextIOBase):
            raise ValueError(_EXPECTED)
        if not isinstance(stream, AsyncIterable) and _is_seekable(stream):
            await runtime.offload(_warn_if_partly_read, stream)
            try:
                yield stream
            finally:
                # The position of the last chunk sent must not cause a warning in the next call.
                with suppress(Exception):
                    await runtime.offload(stream.seek, 0, os.SEEK_END)
            return
        may_be_exhausted = _record_use(stream)
        spool: IO[bytes] = io.BytesIO()
        async for part in _parts(runtime, stream):
            if not isinstance(part, bytes | bytearray | memoryview):
                raise ValueError(f"{_EXPECTED}, but it yielded {type(part).__name__}")
            if isinstance(spool, io.BytesIO) and spool.tell() + len(part) > SPOOL_MEMORY_BYTES:
                buffered, spool = spool.getvalue(), stack.enter_context(tempfile.TemporaryFile())
                await runtime.offload(spool.write, buffered)
            await runtime.offload(spool.write, part)
            may_be_exhausted = False
        if may_be_exhausted:
            raise ValueError('the source is exhausted; pass a new one, or b"" for an empty file')
        yield spool


def _open_file(path: str | os.PathLike[str]) -> IO[bytes]:
    if os.path.isdir(path):
        message = "This is a directory; use `upload_folder`"
        raise IsADirectoryError(errno.EISDIR, message, os.fspath(path))
    return open(path, "rb")


def modification_time(source: Source, stream: IO[bytes]) -> datetime | None:
    """Returns the date of a source that is a local file. `stream` comes from `open_source`."""
    is_path = isinstance(source, str | os.PathLike)
    if is_path or isinstance(source, io.BufferedReader | io.BufferedRandom | io.FileIO):
        # A path may name a pipe, whose content was spooled.
        with suppress(OSError, AttributeError):
            status = os.fstat(stream.fileno())
            if stat.S_ISREG(status.st_mode):
                return time_of(status)
    return None


def time_of(status: os.stat_result) -> datetime | None:
    """Returns a file's date in the server's precision, if a `datetime` can hold it."""
    with suppress(OverflowError):
        return EPOCH + timedelta(milliseconds=status.st_mtime_ns // 1_000_000)
    return None


def _warn_if_partly_read(stream: IO[bytes]) -> None:
    """The caller may have skipped a header, or only inspected it, so this is not an error."""
    try:
        is_partly_read = (position := stream.tell()) and stream.read(1)
    except (AttributeError, OSError):
        return
    if is_partly_read:
        stream.seek(position)
        warnings.warn(
            f"the source is at byte {position}, but is uploaded from its start; call `seek(0)` "
            "first, or pass `source.read()` to upload only the rest",
            stacklevel=1,
        )


def _record_use(stream: Any) -> bool:
    """Remembers a stream that can be read once, and returns whether it may have been read."""
    if not (isinstance(stream, Iterator | AsyncIterator) or hasattr(stream, "read")):
        return False
    was_spooled = id(stream) in _spooled
    try:
        _spooled[id(stream)] = stream
    except TypeError:
        return True  # Built-in iterators have no weak references.
    # A finished generator has no frame.
    return was_spooled or any(getattr(stream, it, True) is None for it in ("gi_frame", "ag_frame"))


def _is_seekable(stream: Any) -> bool:
    if isinstance(stream, gzip.GzipFile):  # It claims to seek even in a pipe.
        return _is_seekable(stream.fileobj)
    # Before Python 3.11, SpooledTemporaryFile has `seek` but no `seekable`.
    try:
        return bool(stream.seekable()) if hasattr(stream, "seekable") else hasattr(stream, "seek")
    except AttributeError:  # A member of a streamed tar archive raises this.
        return False


async def _parts(runtime: Runtime, stream: Any) -> AsyncIterator[object]:
    if isinstance(stream, AsyncIterable) and not isinstance(runtime, BlockingRuntime):
        async for part in stream:
            yield part
        return
    if isinstance(stream, AsyncIterable) and not isinstance(stream, Iterable):
        raise TypeError("an asynchronous source needs AsyncClient")
    if hasattr(stream, "read"):
        parts = iter(lambda: stream.read(READ_BYTES), b"")
    elif isinstance(stream, Iterable):
        parts = iter(stream)
    else:
        raise ValueError(_EXPECTED)
    end = object()
    while (part := await runtime.offload(next, parts, end)) is not end:
        yield part


@contextmanager
def read_from_start(stream: IO[bytes]) -> Iterator[bool]:
    """Rewinds a file, and fails if it is written before the block ends.

    Yields whether the file was written so recently that its time may not show another write.
    """
    # Pending writes would count as a change. A seek within the buffer does not flush them.
    if stream.writable() if hasattr(stream, "writable") else hasattr(stream, "flush"):
        stream.flush()
    stream.seek(0)
    stamp = _modification_stamp(stream)
    # No other program opens a file without a name, such as the spool of a stream.
    has_name = stamp is not None and os.fstat(stream.fileno()).st_nlink > 0
    yield stamp is not None and has_name and abs(time.time_ns() - stamp[1]) < CLOCK_STEP_NS
    if _modification_stamp(stream) != stamp:
        raise changed_error()


def read_if_small(stream: IO[bytes], size_max: int) -> bytes | None:
    """Returns the content that a file had at one time, or `None` if it is larger."""

    def read() -> bytes:
        content = b""
        while more := stream.read(size_max + 1 - len(content)):
            content += more
        return content

    with read_from_start(stream) as is_recent:
        if len(content := read()) > size_max:
            return None
        if is_recent:
            stream.seek(0)
            if read() != content:
                raise changed_error()
    return content


def _modification_stamp(stream: IO[bytes]) -> tuple[int, int] | None:
    """Returns a value that changes when the file is written, or `None` for other streams."""
    try:
        status = os.fstat(stream.fileno())
    except (OSError, AttributeError):
        return None
    return status.st_size, status.st_mtime_ns


def changed_error() -> IntegrityError:
    return IntegrityError("The source changed during the upload. Nothing was stored; try again.")
