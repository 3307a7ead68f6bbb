"""Fixtures for a running node, which `SCAIDRIVE_TEST_URL` and `SCAIDRIVE_TEST_DATA_DIR` name."""

import asyncio
import os
import secrets
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from scaidrive import AsyncClient, Client, Folder, RetryPolicy

Call = Callable[..., Any]
Forward = Callable[[httpx.Request], httpx.Response]


class Wire(httpx.HTTPTransport):
    """Records requests and counts their bodies. A test can replace `intercept`."""

    def __init__(self) -> None:
        super().__init__()
        self.intercept: Callable[[httpx.Request, Forward], httpx.Response]
        self.intercept = lambda request, forward: forward(request)
        self.clear()

    def clear(self) -> None:
        self.paths: list[str] = []
        self.sent = self.received = 0

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        self.paths.append(request.url.path.removeprefix("/api/v1"))
        self.sent += len(request.content)
        response = self.intercept(request, super().handle_request)
        self.received += int(response.headers.get("content-length", 0))
        return response


def break_off(start: bytes) -> Iterator[bytes]:
    """Returns the body of a response whose connection is lost."""
    yield start
    raise httpx.ReadError("lost")


def scaidrived(*arguments: str) -> str:
    program = Path(os.environ["SCAIDRIVE_TEST_BINARIES"]) / "scaidrived"
    command = [program, *arguments, "--data-dir", os.environ["SCAIDRIVE_TEST_DATA_DIR"]]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


@pytest.fixture(scope="session")
def url() -> str:
    return os.environ["SCAIDRIVE_TEST_URL"]


@pytest.fixture(scope="session")
def token() -> str:
    return scaidrived("token", "--user", "python@example.com", "--create")


@pytest.fixture(scope="session")
def admin(url: str) -> Iterator[Client]:
    with Client(url, scaidrived("token", "--user", "admin@scaidrive.local")) as client:
        yield client


@pytest.fixture
def wire() -> Wire:
    return Wire()


@pytest.fixture
def client(url: str, token: str, wire: Wire) -> Iterator[Client]:
    with httpx.Client(transport=wire, timeout=120) as http:
        yield Client(url, token, http=http, retry=RetryPolicy(first_pause=0.01))


@pytest.fixture
def share(client: Client) -> str:
    return client.create_share(secrets.token_hex(8)).id


@pytest.fixture
def folder(client: Client, share: str) -> Folder:
    return client.create_folder("Project", share)


@pytest.fixture
def other_share(client: Client) -> str:
    return client.create_share(secrets.token_hex(8)).id


@pytest.fixture(params=["blocking", "async"])
def call(request: Any, client: Client, url: str, token: str) -> Iterator[Call]:
    """Calls a client's method by its name."""
    if request.param == "blocking":
        yield lambda method, *args, **kwargs: getattr(client, method)(*args, **kwargs)
        return
    loop, other = asyncio.new_event_loop(), AsyncClient(url, token)
    run = loop.run_until_complete
    yield lambda method, *args, **kwargs: run(getattr(other, method)(*args, **kwargs))
    run(other.close())
    loop.close()
