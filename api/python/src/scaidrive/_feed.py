"""The change feed, snapshots and listings."""

import json
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Iterator
from contextlib import aclosing

import httpx

from ._errors import NetworkError, NotFoundError
from ._http import JsonCall, Session, read_json, route
from ._models import Change, File, Folder, Share, parse, parse_item
from ._runtime import iterate, run

LONG_POLL_SECONDS = 60
POLL_SECONDS = 2.0
"""The pause of a followed feed for which no connection is free to wait."""


class AsyncChangeFeed(AsyncIterator[Change]):
    """An iterator over changes, oldest first. It can be iterated again for later changes."""

    def __init__(
        self,
        session: Session,
        share_id: str | None,
        cursor: str | None,
        follow: bool,
        token_share: Callable[[], Awaitable[str | None]],
    ) -> None:
        self._session, self._share_id, self._follow = session, share_id, follow
        self._token_share = token_share
        self._pending: deque[Change] = deque()
        self._cursor = self._page_cursor = cursor

    @property
    def cursor(self) -> str | None:
        """Store this after handling a change. Resuming may repeat changes, but skips none."""
        return self._cursor

    @cursor.setter
    def cursor(self, cursor: str | None) -> None:
        self._cursor = cursor
        self._pending.clear()

    async def __anext__(self) -> Change:
        while not self._pending:
            has_more = await (self._wait() if self._follow else self._fetch(wait=0))
            if not (self._pending or has_more or self._follow):
                raise StopAsyncIteration
        change = self._pending.popleft()
        if not self._pending:
            self.cursor = self._page_cursor
        return change

    async def reset(self) -> AsyncGenerator[File | Folder, None]:
        """Yields all current items, parents first. The feed then continues after that state."""
        cursors: list[str] = []
        if self._share_id is None:
            # A snapshot's cursor belongs to one share. This earlier one skips nothing.
            latest = await self._session.call("GET", "/sync/changes", cursor="latest")
            cursors.append(latest["cursor"])
        only = self._share_id or await self._token_share()
        for share_id in [only] if only else await self._readable_shares():
            listing = snapshot(self._session, share_id, None, cursors.append)
            try:
                async with aclosing(listing) as items:
                    async for item in items:
                        yield item
            except NotFoundError:
                # Nothing in a listed share may be readable, or it may be gone by now.
                if only:
                    raise
        self.cursor = cursors[0]

    async def _readable_shares(self) -> list[str]:
        shares = await self._session.collect(Share, "/shares", "shares")
        # Files parse as folders too, and only their shares matter.
        items = await self._session.collect(Folder, "/users/me/shared-items", "items")
        return sorted({it.id for it in shares} | {it.share_id for it in items})

    async def _wait(self) -> bool:
        with self._session.runtime.long_poll_slot() as has_slot:
            has_more = await self._fetch(LONG_POLL_SECONDS if has_slot else 0)
        if not (has_slot or has_more or self._pending):
            await self._session.runtime.sleep(POLL_SECONDS)
        return has_more

    async def _fetch(self, wait: int) -> bool:
        query = {"share_id": self._share_id, "cursor": self.cursor, "wait": wait or None}
        response = await self._session.send(
            "GET", "/sync/changes", query=query, wait=wait, is_long_poll=wait > 0
        )
        page = read_json(response)
        self._pending.extend(parse(Change, change) for change in page["changes"])
        self._page_cursor = page["cursor"]
        if not self._pending:
            self.cursor = self._page_cursor
        return bool(page["has_more"])


class ChangeFeed(Iterator[Change]):
    """An iterator over changes, oldest first. It can be iterated again for later changes."""

    def __init__(self, feed: AsyncChangeFeed) -> None:
        """Use `Client.changes` to get a feed."""
        self._feed = feed

    @property
    def cursor(self) -> str | None:
        """Store this after handling a change. Resuming may repeat changes, but skips none."""
        return self._feed.cursor

    @cursor.setter
    def cursor(self, cursor: str | None) -> None:
        self._feed.cursor = cursor

    def __next__(self) -> Change:
        try:
            return run(self._feed.__anext__)
        except StopAsyncIteration:
            raise StopIteration from None

    def reset(self) -> Iterator[File | Folder]:
        """Yields all current items, parents first. The feed then continues after that state."""
        return iterate(self._feed.reset())


async def children(
    call: JsonCall, share_id: str | None, folder_id: str | None
) -> AsyncIterator[File | Folder]:
    path, cursor = route("/folders/{}/children", folder_id or "root"), None
    while True:
        page = await call("GET", path, share_id=share_id, limit=1000, cursor=cursor)
        for item in page["items"]:
            yield parse_item(item)
        if not (cursor := page.get("next_cursor")):
            return


async def snapshot(
    session: Session,
    share_id: str,
    folder_id: str | None,
    on_cursor: Callable[[str], None] = lambda _: None,
) -> AsyncGenerator[File | Folder, None]:
    """Yields the items below a share or folder, and reports the cursor that follows them."""
    query = {"share_id": share_id, "folder_id": folder_id}
    message = "The listing broke off before its end. Start it again."
    response, rest = await session.send("GET", "/sync/snapshot", query=query, stream=True), b""
    try:
        # `iter_lines` would also split at Unicode line separators inside names.
        async for part in session.runtime.body(response):
            *lines, rest = (rest + part).split(b"\n")
            for entry in map(json.loads, lines):
                if "id" not in entry:
                    on_cursor(entry["cursor"])
                    return
                if entry["id"] != folder_id:
                    yield parse_item(entry)
    except httpx.RequestError as error:
        raise NetworkError(message) from error
    finally:
        await session.runtime.release(response)
    raise NetworkError(message)
