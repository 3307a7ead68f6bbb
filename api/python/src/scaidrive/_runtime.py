"""The two ways to wait: with asyncio, and by blocking the calling thread.

All logic is written as coroutines that wait only through a `Runtime`. Those of `BlockingRuntime`
never suspend, so `run` completes them without an event loop.
"""

import asyncio
import os
import sys
import threading
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from typing import Generic, TypeVar, cast

import anyio
import httpx

from ._errors import ScaiDriveError

T = TypeVar("T")
_Http = TypeVar("_Http", httpx.Client, httpx.AsyncClient)
TIMEOUT = httpx.Timeout(120, connect=10)
CLEANUP_SECONDS = 5
"""How long a cancelled call waits to free what it holds on the server."""
HTTPX_CONNECTIONS = 100
"""The default size of a pool of httpx."""


class _Pool(Generic[_Http]):
    """The connections of one process. Processes that share one get each other's responses.

    Long polls have an unlimited pool of their own, so that they delay no other request. They may
    take only half of a supplied client's connections.
    """

    def __init__(self, kind: type[_Http], supplied: _Http | None) -> None:
        self._http: _Http
        self._polls: _Http
        self._http, self._polls = (supplied, supplied) if supplied else _open_pools(kind)
        self._is_supplied = supplied is not None
        self._pid: int | None = None
        self._slots = threading.Semaphore(_count_connections(self._polls) // 2)

    @property
    def http(self) -> _Http:
        if self._pid not in (None, os.getpid()):
            if self._is_supplied:
                raise ScaiDriveError(
                    "`http` was used before a fork. Create it and the client in each process."
                )
            self._http, self._polls = _open_pools(type(self._http))
            self._slots = threading.Semaphore(sys.maxsize)
        self._pid = os.getpid()
        return self._http

    def _choose(self, is_long_poll: bool) -> _Http:
        http = self.http
        return self._polls if is_long_poll else http

    @contextmanager
    def long_poll_slot(self) -> Iterator[bool]:
        """Yields whether a request may keep a connection waiting."""
        slots = self._slots
        has_slot = slots.acquire(blocking=False)
        try:
            yield has_slot
        finally:
            if has_slot:
                slots.release()


def _open_pools(kind: type[_Http]) -> tuple[_Http, _Http]:
    tls = httpx.create_ssl_context()
    unlimited = httpx.Limits(max_connections=None)
    return kind(timeout=TIMEOUT, verify=tls), kind(timeout=TIMEOUT, verify=tls, limits=unlimited)


def _count_connections(http: httpx.Client | httpx.AsyncClient) -> int:
    """Returns the size of a client's pool, for which httpx has no public attribute."""
    pool = getattr(getattr(http, "_transport", None), "_pool", None)
    return int(getattr(pool, "_max_connections", HTTPX_CONNECTIONS))


class AsyncRuntime(_Pool[httpx.AsyncClient]):
    async def send(
        self, request: httpx.Request, stream: bool, is_long_poll: bool
    ) -> httpx.Response:
        response = await self._choose(is_long_poll).send(request, stream=stream)
        if not response.is_success:
            await response.aread()
        return response

    def body(self, response: httpx.Response) -> AsyncIterator[bytes]:
        return response.aiter_bytes()

    async def release(self, response: httpx.Response) -> None:
        await response.aclose()

    async def close(self) -> None:
        await self.http.aclose()
        await self._polls.aclose()

    async def acquire(self, create: Awaitable[T], free: Callable[[T], Awaitable[None]]) -> T:
        """Awaits `create`. If the caller is cancelled meanwhile, frees what that has created."""
        task = asyncio.ensure_future(create)

        async def undo() -> None:
            await free(await task)

        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            await self.clean_up(undo())
            raise

    async def clean_up(self, work: Awaitable[None]) -> None:
        """Attempts `work`, even in a cancelled AnyIO scope, which interrupts every wait."""
        with anyio.move_on_after(CLEANUP_SECONDS, shield=True), suppress(ScaiDriveError):
            await work

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload(self, work: Callable[..., T], *arguments: object) -> T:
        """Runs file I/O or hashing outside the event loop."""
        return await asyncio.to_thread(work, *arguments)

    def lock(self) -> AbstractAsyncContextManager[None]:
        return asyncio.Lock()


class BlockingRuntime(_Pool[httpx.Client]):
    async def send(
        self, request: httpx.Request, stream: bool, is_long_poll: bool
    ) -> httpx.Response:
        response = self._choose(is_long_poll).send(request, stream=stream)
        if not response.is_success:
            response.read()
        return response

    async def body(self, response: httpx.Response) -> AsyncIterator[bytes]:
        for part in response.iter_bytes():
            yield part

    async def release(self, response: httpx.Response) -> None:
        response.close()

    async def close(self) -> None:
        self.http.close()
        self._polls.close()

    async def acquire(self, create: Awaitable[T], free: Callable[[T], Awaitable[None]]) -> T:
        return await create

    async def clean_up(self, work: Awaitable[None]) -> None:
        with suppress(ScaiDriveError):
            await work

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def offload(self, work: Callable[..., T], *arguments: object) -> T:
        return work(*arguments)

    def lock(self) -> AbstractAsyncContextManager[None]:
        return _ThreadLock()


Runtime = AsyncRuntime | BlockingRuntime


class _ThreadLock:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    async def __aenter__(self) -> None:
        self._lock.acquire()

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


def run(start: Callable[[], Awaitable[T]]) -> T:
    """Completes an operation that uses `BlockingRuntime`."""
    # An event loop in this thread would adopt our generators, and close them when it ends.
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)
    try:
        steps = start().__await__()
        next(steps)
    except StopIteration as done:
        return cast(T, done.value)
    finally:
        sys.set_asyncgen_hooks(*hooks)
    steps.close()
    raise TypeError("Client cannot wait for an asynchronous argument; use AsyncClient")


def iterate(items: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    """Yields the items of a generator that uses `BlockingRuntime`."""
    try:
        while True:
            yield run(items.__anext__)
    except StopAsyncIteration:
        return
    finally:
        run(items.aclose)
