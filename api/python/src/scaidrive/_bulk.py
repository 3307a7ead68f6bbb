"""The methods that act on many items in one operation."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal

from ._errors import ScaiDriveError
from ._http import Session, route
from ._models import File, Folder, Share, TrashEntry, id_of, parse, require_id

OnConflict = Literal["fail", "keep_both", "replace"]
_Items = Iterable[File | Folder | TrashEntry | str]

_SELECTION_MAX = 100_000
_POLL_SECONDS = 0.2


@dataclass(frozen=True, kw_only=True)
class BulkResult:
    """What happened to one item of a selection.

    `status` is `done`, `unchanged`, `included` for an item in a selected folder, or `failed`. Then
    `error` has a `code` and a `detail`. `result_id` is the id of a copy.
    """

    id: str
    status: str
    result_id: str | None = None
    name: str | None = None
    error: dict[str, Any] | None = None


class BulkMethods:
    _session: Session

    async def move_many(
        self, items: _Items, to: Folder | Share | str, *, on_conflict: OnConflict = "fail"
    ) -> list[BulkResult]:
        """Moves files and folders. Each succeeds or fails on its own."""
        return await self._bulk("move", items, to=_destination(to), on_conflict=on_conflict)

    async def copy_many(
        self, items: _Items, to: Folder | Share | str, *, on_conflict: OnConflict = "fail"
    ) -> list[BulkResult]:
        """Copies files and folders on the server. Each succeeds or fails on its own."""
        return await self._bulk("copy", items, to=_destination(to), on_conflict=on_conflict)

    async def delete_many(self, items: _Items) -> list[BulkResult]:
        """Moves files and folders to the trash. Each succeeds or fails on its own."""
        return await self._bulk("delete", items)

    async def restore_many(self, items: _Items) -> list[BulkResult]:
        """Returns items from the trash to their paths. Each succeeds or fails on its own."""
        return await self._bulk("restore", items)

    async def empty_trash(self, share: Share | str) -> list[BulkResult]:
        """Permanently deletes all items in a share's trash that the caller may delete."""
        share_id = require_id(share, "share")
        preview = await self._session.call("GET", "/trash/empty", share_id=share_id)
        body = {name: preview[name] for name in ("share_ids", "unchanged_since")}
        results: dict[str, BulkResult] = {}
        while True:
            part = await self._results(await self._session.call("POST", "/trash/empty", body))
            results |= {result.id: result for result in part}
            if len(part) < _SELECTION_MAX or all(result.error for result in part):
                return list(results.values())

    async def _bulk(self, action: str, items: _Items, **options: str) -> list[BulkResult]:
        if isinstance(items, str):
            raise TypeError("`items` must be a list of items or ids, not one id")
        selection = [{"id": id_of(item)} for item in items]
        results: list[BulkResult] = []
        for first in range(0, len(selection), _SELECTION_MAX):
            body = {"action": action, "items": selection[first : first + _SELECTION_MAX], **options}
            results += await self._results(await self._session.call("POST", "/bulk", body))
        return results

    async def _results(self, operation: dict[str, Any]) -> list[BulkResult]:
        rows = list(operation["results"])
        while job := operation["job"]:
            if job["finished_at"] and len(rows) >= job["progress"]["done"]:
                break
            if not job["finished_at"]:
                await self._session.runtime.sleep(_POLL_SECONDS)
            path = route("/bulk/{}", job["id"])
            operation = await self._session.call("GET", path, offset=len(rows))
            rows += operation["results"]
        if len(rows) < operation["total"]:
            raise ScaiDriveError(
                f"the job {job['id']} ended as {job['status']} after {len(rows)} of "
                f"{operation['total']} items; repeat the call for the others"
            )
        return [parse(BulkResult, row) for row in rows]


def _destination(to: Folder | Share | str) -> str:
    return require_id(to, "share", "folder")
