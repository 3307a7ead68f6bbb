"""What the client's methods build on: requests to any route, and finding an item's share."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from typing import Any, TypeVar

import httpx

from ._errors import NetworkError, NotFoundError, PermissionDeniedError, token_resource_gone
from ._http import Session, segment
from ._models import File, Folder, Share, id_of, require_id, require_type

Container = Share | Folder | str
Item = File | Folder | str
_Result = TypeVar("_Result")


class BaseClient:
    _session: Session

    async def request(self, method: str, path: str, body: Any = None, /, **query: Any) -> Any:
        """Calls any JSON route below `/api/v1`, with this client's token, retries and errors.

        Keyword arguments are query parameters. A field that the server ignores is a warning.
        """
        # An empty mapping, as in `json={}`, has nothing that the server could miss.
        query = {name: value for name, value in query.items() if value != {}}
        for name, value in query.items():
            if isinstance(value, Mapping):
                raise TypeError(
                    f"unknown argument: {name}; pass the body as the third argument, and each "
                    "query parameter by its name"
                )
        return await self._session.call(method.upper(), self._relative(path), body, **query)

    async def request_raw(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> httpx.Response:
        """Like `request`, but returns a response of any type, such as CSV, with its headers."""
        return await self._session.send(
            method.upper(), self._relative(path), body=body, query=query, headers=headers
        )

    async def request_stream(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> AsyncGenerator[bytes, None]:
        """Like `request_raw`, but yields the body in pieces, such as those of a large ZIP file."""
        path, runtime = self._relative(path), self._session.runtime
        response = await self._session.send(
            method.upper(), path, body=body, query=query, headers=headers, stream=True
        )
        try:
            async for part in runtime.body(response):
                yield part
        except httpx.RequestError as error:
            raise NetworkError("The response broke off before its end. Start it again.") from error
        finally:
            await runtime.release(response)

    def _relative(self, path: str) -> str:
        """Accepts a route as the API reference writes it, and this server's full address of it."""
        require_type("path", path, str)
        if path.startswith(f"{self._session.url}/"):
            path = path.removeprefix(self._session.url)
        if path.startswith(("http://", "https://")):
            raise ValueError(f'`path` must be a route of {self._session.url}, such as "/shares"')
        path = path if path.startswith("/") else f"/{path}"
        return path.removeprefix("/api/v1") if path.startswith("/api/v1/") else path

    async def _limit(self) -> dict[str, Any]:
        return (await self.request("GET", "/users/me")).get("limit") or {}

    async def _live_limit(self) -> dict[str, Any]:
        limit = await self._limit()
        if limit.get("resource_id") and not limit.get("share_id"):
            raise token_resource_gone(limit["resource_type"])
        return limit

    async def _token_share(self) -> str | None:
        """Returns the id of the share that now holds the token's resource, if it has one."""
        return (await self._live_limit()).get("share_id")

    async def _or_default(self, container: Container | None) -> Container:
        if container is not None:
            return container
        limit = await self._live_limit()
        if limit.get("resource_type") == "folder":
            return Folder(id=limit["resource_id"], share_id=limit["share_id"])
        if limit.get("resource_type") != "share":
            raise ValueError("name a share or folder, because the token is not limited to one")
        return str(limit["share_id"])

    async def _current_share(self, resource: Share | Item) -> str:
        """Returns the id of the share that now holds the resource."""
        if (identifier := require_id(resource, "share", "folder", "file")).startswith("shr_"):
            return identifier
        try:
            return str((await self.request("GET", item_route(identifier)))["share_id"])
        except PermissionDeniedError:
            # Without READ, only the token's limit shows the share.
            if share_id := await self._token_share():
                return share_id
            raise

    async def _locate(self, container: Container | None) -> tuple[str, str | None]:
        """Returns the ids of a container's current share and, for a folder, of itself."""
        container = await self._or_default(container)
        folder_id = split_container(container)[1]
        try:
            return await self._current_share(container), folder_id
        except PermissionDeniedError:
            if not isinstance(container, Folder):
                raise
            return container.share_id, folder_id

    async def _in_share(
        self, resource: Share | Item, write: Callable[[dict[str, str]], Awaitable[_Result]]
    ) -> _Result:
        """Calls `write` with the resource's `share_id`, and again if that was out of date."""
        if not (isinstance(resource, File | Folder) and resource.share_id):
            return await write({"share_id": await self._current_share(resource)})
        try:
            return await write({"share_id": resource.share_id})
        except NotFoundError:
            if (share_id := await self._current_share(resource)) == resource.share_id:
                raise
        return await write({"share_id": share_id})


def split_container(container: Container) -> tuple[str | None, str | None]:
    """Returns the id of a share or that of a folder, as the pair of both."""
    identifier = "root" if container == "root" else require_id(container, "share", "folder")
    return (identifier, None) if identifier.startswith("shr_") else (None, identifier)


def item_route(item: Item) -> str:
    kind = "files" if id_of(item).startswith("fil_") else "folders"
    return f"/{kind}/{segment(id_of(item))}"
