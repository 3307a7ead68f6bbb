"""The two ways to wait: with asyncio, and by blocking the calling thread.

All logic is written as coroutines that wait only through a `Runtime`. Those of `BlockingRuntime`
never suspend, so `run` completes them without an event loop.
"""

import asyncio
import os
import sys
import threading
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator
from contextlib import AbstractAsyncContextManager
from typing import Generic, TypeVar, cast

import httpx

from ._errors import ScaiDriveError

T = TypeVar("T")
_Http = TypeVar("_Http", httpx.Client, httpx.AsyncClient)
TIMEOUT = httpx.Timeout(120, connect=10)


class _Pool(Generic[_Http]):
    """The connections of one process. Processes that share one get each other's responses."""

    def __init__(self, kind: type[_Http], supplied: _Http | None) -> None:
        self._http: _Http = supplied or kind(timeout=TIMEOUT)
        self._is_supplied = supplied is not None
        self._pid: int | None = None

    @property
    def http(self) -> _Http:
        if self._pid not in (None, os.getpid()):
            if self._is_supplied:
                raise ScaiDriveError(
                    "`http` was used before a fork. Create it and the client in each process."
                )
            self._http = type(self._http)(timeout=TIMEOUT)
        self._pid = os.getpid()
        return self._http


class AsyncRuntime(_Pool[httpx.AsyncClient]):
    async def send(self, request: httpx.Request, stream: bool) -> httpx.Response:
        response = await self.http.send(request, stream=stream)
        if not response.is_success:
            await response.aread()
        return response

    def body(self, response: httpx.Response) -> AsyncIterator[bytes]:
        return response.aiter_bytes()

    async def release(self, response: httpx.Response) -> None:
        await response.aclose()

    async def close(self) -> None:
        await self.http.aclose()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload(self, work: Callable[..., T], *arguments: object) -> T:
        """Runs file I/O or hashing outside the event loop."""
        return await asyncio.to_thread(work, *arguments)

    def lock(self) -> AbstractAsyncContextManager[None]:
        return asyncio.Lock()


class BlockingRuntime(_Pool[httpx.Client]):
    async def send(self, request: httpx.Request, stream: bool) -> httpx.Response:
        response = self.http.send(request, stream=stream)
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
