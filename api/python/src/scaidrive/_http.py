"""Authenticated requests, and the rules for repeating them."""

import json
import random
import re
import secrets
import ssl
import warnings
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import httpx

from ._errors import (
    ApiError,
    AuthenticationError,
    NetworkError,
    NotFoundError,
    RateLimitedError,
    ScaiDriveError,
    UnavailableError,
    error_from_response,
)
from ._models import Identified, Model, Token, id_of, kind_of, parse, require_id
from ._runtime import Runtime

TokenSource = Callable[[str | None], Awaitable[Token]]
"""Returns the current token. The argument is a token that the server has just rejected."""

JsonCall = Callable[..., Awaitable[Any]]
"""`Session.call`, or a client's `request`."""

Receive = Callable[[httpx.Response], Awaitable[None]]
"""Reads the body of a successful response. If that breaks off, the request is repeated."""

_TYPED_PLACE = re.compile(r"(?:/(file|folder|share|user|group|tenant|link)s?)?/\{\}")


@dataclass(frozen=True)
class RetryPolicy:
    """How often a request is sent, and the pauses between attempts in seconds."""

    attempts: int = 8
    first_pause: float = 0.1
    longest_pause: float = 20.0

    def pause_after(self, attempt: int, error: ScaiDriveError) -> float | None:
        """Returns the pause after the failed `attempt`, counted from 1, or `None` to give up."""
        is_transient = isinstance(error, NetworkError | RateLimitedError | UnavailableError)
        if attempt >= self.attempts or not is_transient or _is_certificate_error(error):
            return None
        requested = (error.retry_after or 0) if isinstance(error, ApiError) else 0
        # A lasting outage, such as full drives, is reported at once.
        if isinstance(error, UnavailableError) and requested > self.longest_pause:
            return None
        pause = min(self.first_pause * 2.0 ** min(attempt - 1, 16), self.longest_pause)
        return max(random.uniform(pause / 2, pause), requested)


def _is_certificate_error(error: BaseException | None) -> bool:
    while error and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or error.__context__
    return error is not None


def segment(identifier: str) -> str:
    """Escapes an id, so that one from an untrusted source cannot select another route."""
    if not identifier.strip("."):
        raise ValueError(f"{identifier!r} is not an id")
    return quote(identifier, safe="")


def route(template: str, *resources: Identified | str) -> str:
    """Fills each `{}` of a path with an escaped id, whose kind must fit the name before it."""
    identifiers = [id_of(resource) for resource in resources]
    for kind, identifier in zip(_TYPED_PLACE.findall(template), identifiers, strict=True):
        # For other text than a share's name, the server's `NotFoundError` gets a hint.
        if kind == "share" or (kind and kind_of(identifier)):
            require_id(identifier, kind)
    return template.format(*map(segment, identifiers))


def without_none(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}


@dataclass(frozen=True)
class Session:
    """A connection pool with one identity. Without `tokens`, requests are anonymous."""

    runtime: Runtime
    url: str
    retry: RetryPolicy
    tokens: TokenSource | None

    async def call(self, method: str, path: str, body: Any = None, /, **query: Any) -> Any:
        """Sends and returns JSON."""
        return read_json(await self.send(method, path, body=body, query=query))

    async def collect(
        self, model: type[Model], path: str, key: str, call: JsonCall | None = None, /, **query: Any
    ) -> list[Model]:
        """Returns all pages of a list, so that a caller who deletes entries shifts no offset."""
        entries: list[Model] = []
        while True:
            page = await (call or self.call)("GET", path, limit=100, offset=len(entries), **query)
            entries += (parse(model, entry) for entry in page[key])
            if not page[key] or len(entries) >= page["total"]:
                return entries

    async def send(
        self,
        method: str,
        path: str,
        *,
        body: Any = None,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        is_repeatable: bool = False,
        wait: float = 0,
        stream: bool = False,
        is_long_poll: bool = False,
        receive: Receive | None = None,
    ) -> httpx.Response:
        """Sends bytes or JSON until the request succeeds or the retry policy gives up.

        All attempts of a POST share an idempotency key, unless it `is_repeatable` by nature.
        `wait` extends the timeout by the seconds for which the server may hold the request.
        """
        headers = httpx.Headers(headers)
        if method == "POST" and not is_repeatable:
            headers.setdefault("Idempotency-Key", secrets.token_hex(16))
        if isinstance(body, bytes):
            headers.setdefault("Content-Type", "application/octet-stream")
        elif body is not None:
            headers["Content-Type"] = "application/json"
            body = json.dumps(body, allow_nan=False, separators=(",", ":")).encode()
        timeout = httpx.Timeout(self.runtime.http.timeout)
        timeout.read = timeout.read and timeout.read + wait
        url = httpx.URL(f"{self.url}/api/v1{path}")
        # `params` replaces the URL's own query.
        params = url.params.merge(without_none(query or {})) or None
        request = self.runtime.http.build_request(
            method, url, params=params, content=body, headers=headers, timeout=timeout
        )
        attempt, may_have_succeeded = 0, False
        token, may_renew = await self._token(None), True
        while True:
            try:
                return await self._attempt(request, token, stream, is_long_poll, receive)
            except AuthenticationError:
                if not may_renew or (renewed := await self._token(token)) == token:
                    raise
                token, may_renew = renewed, False
            except (ApiError, NetworkError) as error:
                if method == "DELETE" and may_have_succeeded and isinstance(error, NotFoundError):
                    return httpx.Response(204)
                attempt += 1
                if (pause := self.retry.pause_after(attempt, error)) is None:
                    raise
                may_have_succeeded |= not isinstance(error, RateLimitedError)
                await self.runtime.sleep(pause)
                token = await self._token(None)

    async def _token(self, rejected: str | None) -> str | None:
        return (await self.tokens(rejected)).access_token if self.tokens else None

    async def _attempt(
        self,
        request: httpx.Request,
        token: str | None,
        stream: bool,
        is_long_poll: bool,
        receive: Receive | None,
    ) -> httpx.Response:
        if token is not None:
            # The HTTP library's error for an invalid header would quote the secret.
            if not (token and token.isascii() and token.isprintable() and " " not in token):
                raise ValueError("the token is empty, or has spaces or invalid characters")
            request.headers["Authorization"] = f"Bearer {token}"
        try:
            response = await self.runtime.send(request, stream or bool(receive), is_long_poll)
            if receive and response.is_success:
                try:
                    await receive(response)
                finally:
                    await self.runtime.release(response)
        except httpx.RequestError as error:
            raise NetworkError(f"No response from {self.url}: {error!r}") from error
        if response.is_closed:
            # httpx links a response and its stream both ways, which would keep the request's body
            # in memory until the next garbage collection.
            response.stream = httpx.ByteStream(b"")
        if not response.is_success:
            raise error_from_response(response)
        # The request has taken effect, so an exception would misreport it.
        if (warning := response.headers.get("warning", "")).startswith("299 - "):
            warnings.warn(f"{request.method} {request.url.path}: {warning[6:]}", stacklevel=1)
        return response


def read_json(response: httpx.Response) -> Any:
    try:
        return response.json() if response.content else None
    except ValueError as error:
        kind = response.headers.get("content-type", "no type").partition(";")[0]
        fix = "Use `request_raw` or `request_stream` for such a route."
        # The server identifies each of its responses.
        if "x-request-id" not in response.headers or kind == "text/html":
            fix = "Check the server's address."
        message = f"{response.request.url} returned {kind}, not JSON. {fix}"
        raise ScaiDriveError(message) from error
