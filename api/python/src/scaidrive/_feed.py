"""The change feed and snapshots."""

import json
from collections import deque
from collections.abc import Callable, Generator, Iterator
from contextlib import closing

import httpx

from ._errors import NetworkError
from ._http import Session, read_json
from ._models import Change, File, Folder, parse, parse_item

LONG_POLL_SECONDS = 60


class ChangeFeed(Iterator[Change]):
    """An iterator over changes, oldest first. It can be iterated again for later changes."""

    cursor: str | None
    """Store this after handling a change. Resuming from it may repeat changes, but skips none."""

    def __init__(
        self,
        session: Session,
        share_id: str | None,
        cursor: str | None,
        follow: bool,
        token_share: Callable[[], str | None],
    ) -> None:
        self._session, self._share_id, self._follow = session, share_id, follow
        self._token_share = token_share
        self._pending: deque[Change] = deque()
        self.cursor = self._page_cursor = cursor
        if cursor == "latest":
            self._fetch(wait=0)

    def __next__(self) -> Change:
        while not self._pending:
            has_more = self._fetch(LONG_POLL_SECONDS if self._follow else 0)
            if not (self._pending or has_more or self._follow):
                raise StopIteration
        change = self._pending.popleft()
        if not self._pending:
            self.cursor = self._page_cursor
        return change

    def reset(self) -> Iterator[File | Folder]:
        """Yields all current items, parents first. The feed then continues after that state."""
        if self._share_id is not None:
            self.cursor = yield from snapshot(self._session, self._share_id, None)
        else:
            # A snapshot's cursor belongs to one share. This earlier one skips nothing.
            cursor = self._session.call("GET", "/sync/changes", cursor="latest")["cursor"]
            if (share_id := self._token_share()) is None:
                raise ValueError("only one share's feed can be reset; pass `share` to `changes`")
            yield from snapshot(self._session, share_id, None)
            self.cursor = cursor
        self._pending.clear()

    def _fetch(self, wait: int) -> bool:
        query = {"share_id": self._share_id, "cursor": self.cursor, "wait": wait or None}
        page = read_json(self._session.send("GET", "/sync/changes", query=query, wait=wait))
        self._pending.extend(parse(Change, change) for change in page["changes"])
        self._page_cursor = page["cursor"]
        if not self._pending:
            self.cursor = self._page_cursor
        return bool(page["has_more"])


def snapshot(
    session: Session, share_id: str, folder_id: str | None
) -> Generator[File | Folder, None, str]:
    """Yields the items of a share or folder, and returns the cursor that follows them."""
    query = {"share_id": share_id, "folder_id": folder_id}
    message = "The listing broke off before its end. Start it again."
    with closing(session.send("GET", "/sync/snapshot", query=query, stream=True)) as response:
        rest = b""
        try:
            # `iter_lines` would also split at Unicode line separators inside names.
            for part in response.iter_bytes():
                *lines, rest = (rest + part).split(b"\n")
                for entry in map(json.loads, lines):
                    if "id" not in entry:
                        return str(entry["cursor"])
                    yield parse_item(entry)
        except httpx.RequestError as error:
            raise NetworkError(message) from error
    raise NetworkError(message)
