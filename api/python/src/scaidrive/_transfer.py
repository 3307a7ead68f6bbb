"""The results and the progress of a call that transfers many files."""

import inspect
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass

from ._errors import (
    BatchError,
    ConflictError,
    IntegrityError,
    LockedError,
    NotFoundError,
    PermissionDeniedError,
    QuotaExceededError,
    ScaiDriveError,
    ValidationError,
)
from ._models import File

_FILE_ERRORS = (
    ConflictError, IntegrityError, LockedError, NotFoundError, PermissionDeniedError,
    QuotaExceededError, ValidationError,
)


@dataclass(frozen=True, kw_only=True)
class Progress:
    """How far a folder's transfer is. Unchanged and failed files count as done."""

    files_done: int
    files_total: int
    bytes_done: int
    bytes_total: int


OnProgress = Callable[[Progress], object]


class Transfer:
    """Collects each item's result by its relative path."""

    def __init__(self, on_progress: OnProgress | None = None) -> None:
        if on_progress is not None and not callable(on_progress):
            raise TypeError("`progress` must be a function that takes a Progress")
        self.files: dict[str, File] = {}
        self.errors: dict[str, Exception] = {}
        self._on_progress = on_progress
        self._callback_error: Exception | None = None
        self._bytes_left: dict[str, int] = {}  # For each file without a result.
        self._files_total = self._bytes_total = self._bytes_done = 0

    async def start(self, sizes: Mapping[str, int]) -> None:
        self._bytes_left = dict(sizes)
        self._files_total, self._bytes_total = len(sizes), sum(sizes.values())
        await self.report()

    def succeed(self, path: str, file: File) -> None:
        self.files[path] = file
        self._bytes_done += self._bytes_left.pop(path, 0)

    def fail(self, path: str, error: Exception) -> None:
        # A traceback would keep the content of every failed file in memory.
        self.errors[path] = error.with_traceback(None)
        self._bytes_done += self._bytes_left.pop(path, 0)

    @contextmanager
    def item(self, path: str) -> Iterator[None]:
        """Records the error of one item. Only a failure that affects all items ends the call."""
        try:
            yield
        except Exception as error:
            # A caller's source can raise anything.
            is_general = isinstance(error, ScaiDriveError) and not isinstance(error, _FILE_ERRORS)
            if is_general or error is self._callback_error:
                raise
            self.fail(path, error)

    async def advance(self, path: str, size: int) -> None:
        """Reports that a part of a large file has been transferred."""
        if size := min(size, self._bytes_left.get(path, 0)):
            self._bytes_left[path] -= size
            self._bytes_done += size
            await self.report()

    async def report(self) -> None:
        if self._on_progress is None:
            return
        progress = Progress(
            files_done=self._files_total - len(self._bytes_left),
            files_total=self._files_total,
            bytes_done=self._bytes_done,
            bytes_total=self._bytes_total,
        )
        try:
            if inspect.isawaitable(returned := self._on_progress(progress)):
                await returned
        except Exception as error:
            self._callback_error = error
            raise

    def finish(self, paths: Mapping[str, object]) -> dict[str, File]:
        """Returns the files in the order of `paths`, or raises `BatchError`."""
        files = {path: self.files[path] for path in paths if path in self.files}
        if self.errors:
            raise BatchError(files, self.errors)
        return files


def split_by_size(sizes: Mapping[str, int], files_max: int, bytes_max: int) -> Iterator[list[str]]:
    """Yields the paths in order, in groups that stay within both limits."""
    group: list[str] = []
    total = 0
    for path, size in sizes.items():
        if group and (len(group) == files_max or total + size > bytes_max):
            yield group
            group, total = [], 0
        group.append(path)
        total += size
    if group:
        yield group
