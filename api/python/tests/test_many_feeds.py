"""Followed feeds delay no other call."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any

import httpx
import pytest
from conftest import scaidrived

from scaidrive import AsyncClient, Client, _feed

FEEDS = 200


class Polls:
    """Counts the requests that feeds have sent, and the long polls that have returned."""

    def __init__(self, expected: int) -> None:
        self.expected, self.started, self.returned = expected, 0, 0
        self.all_started, self.lock = threading.Event(), threading.Lock()

    def trace(self, request: httpx.Request, event: str) -> None:
        is_sent = event.endswith("send_request_body.complete")
        with self.lock:
            self.started += is_sent and request.url.path.endswith("/changes")
            if self.started >= self.expected:
                self.all_started.set()

    def end(self, request: httpx.Request, response: httpx.Response) -> httpx.Response:
        with self.lock:
            self.returned += "wait" in request.url.params and response.is_success
        return response


def watch_polls(monkeypatch: pytest.MonkeyPatch, expected: int) -> Polls:
    polls, send, send_async = Polls(expected), httpx.Client.send, httpx.AsyncClient.send

    def count(http: httpx.Client, request: httpx.Request, **options: Any) -> httpx.Response:
        request.extensions["trace"] = lambda event, _: polls.trace(request, event)
        return polls.end(request, send(http, request, **options))

    async def count_async(
        http: httpx.AsyncClient, request: httpx.Request, **options: Any
    ) -> httpx.Response:
        async def trace(event: str, _: object) -> None:
            polls.trace(request, event)

        request.extensions["trace"] = trace
        return polls.end(request, await send_async(http, request, **options))

    monkeypatch.setattr(httpx.Client, "send", count)
    monkeypatch.setattr(httpx.AsyncClient, "send", count_async)
    return polls


@pytest.fixture(scope="module")
def token() -> str:
    """A user of its own, so that the polls use up no other test's rate limit."""
    return scaidrived("token", "--user", "feeds@example.com", "--create")


@pytest.mark.parametrize(("feeds", "connections"), [(FEEDS, None), (6, 4)])
def test_threads_follow_feeds_while_other_calls_work(
    url: str,
    token: str,
    share: str,
    monkeypatch: pytest.MonkeyPatch,
    feeds: int,
    connections: int | None,
) -> None:
    monkeypatch.setattr(_feed, "POLL_SECONDS", 0.1)
    with ExitStack() as stack:
        http, limits = None, httpx.Limits(max_connections=connections)
        if connections:
            http = stack.enter_context(httpx.Client(limits=limits, timeout=120))
        client = stack.enter_context(Client(url, token, http=http)).narrow()
        cursor = client.changes(share, cursor="latest").cursor
        polls, pool = watch_polls(monkeypatch, feeds), ThreadPoolExecutor(feeds)
        followed = [client.changes(share, cursor=cursor, follow=True) for _ in range(feeds)]
        changes = stack.enter_context(pool).map(next, followed)
        assert polls.all_started.wait(120)
        client.me()
        returned = polls.returned
        folder = client.create_folder("new", share)
        assert [change.resource_id for change in changes] == [folder.id] * feeds
        assert returned == 0


def test_tasks_follow_feeds_while_other_calls_work(
    url: str, token: str, share: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with AsyncClient(url, token) as backend:
            client = await backend.narrow()
            cursor = (await client.changes(share, cursor="latest")).cursor
            polls = watch_polls(monkeypatch, FEEDS)
            feeds = [await client.changes(share, cursor=cursor, follow=True) for _ in range(FEEDS)]
            changes = asyncio.gather(*map(anext, feeds))
            assert await asyncio.to_thread(polls.all_started.wait, 120)
            await client.me()
            returned = polls.returned
            folder = await client.create_folder("new", share)
            assert [change.resource_id for change in await changes] == [folder.id] * FEEDS
            assert returned == 0

    asyncio.run(main())
