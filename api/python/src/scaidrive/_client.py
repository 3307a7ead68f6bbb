"""The client's public methods."""

import copy
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, TypeVar

import httpx

from ._download import RemoteVersion
from ._errors import NotFoundError, PermissionDeniedError, token_resource_gone
from ._feed import ChangeFeed, snapshot
from ._http import RetryPolicy, Session, TokenSource, read_json, segment, without_none
from ._models import (
    AttributeValue,
    Condition,
    File,
    FileText,
    Folder,
    Page,
    Passage,
    Passages,
    SearchResult,
    Share,
    Token,
    Where,
    parse,
    parse_item,
)
from ._tokens import ExchangedTokens
from ._upload import Source, upload

Container = Share | Folder | str
Item = File | Folder | str
_Item = TypeVar("_Item", File, Folder)
_Result = TypeVar("_Result")


class Client:
    """A connection to a ScaiDrive server with one identity. Threads may share it.

    `token` is an API key, an app password, an access token, or a function that returns a current
    one. Pass `http` for your own certificate authority, proxy or timeouts.

    Shares, folders and files can be given as objects or ids. Where a folder or share is optional,
    the default is the one that the token is limited to.
    """

    def __init__(
        self,
        url: str,
        token: str | Callable[[], str],
        *,
        retry: RetryPolicy | None = None,
        http: httpx.Client | None = None,
    ) -> None:
        if not url.startswith(("http://", "https://")):
            raise ValueError(f"the server's address must start with https:// or http://: {url!r}")
        self._tokens: TokenSource = lambda _: Token((token() if callable(token) else token).strip())
        self._owns_http = http is None
        http = http or httpx.Client(timeout=httpx.Timeout(120, connect=10))
        url = url.rstrip("/").removesuffix("/api/v1")
        self._session = Session(http, url, retry or RetryPolicy(), self._tokens)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections, which clients from `act_for` and `narrow` share."""
        if self._owns_http:
            self._session.http.close()

    def request(self, method: str, path: str, body: Any = None, /, **query: Any) -> Any:
        """Calls any JSON route below `/api/v1`, with this client's token, retries and errors."""
        return self._session.call(method.upper(), path, body, **query)

    def token(self) -> Token:
        """Returns the current token, for example to hand it to a browser."""
        return self._tokens(None)

    def act_for(
        self,
        user: str,
        resource: Share | Item | None = None,
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "Client":
        """Returns a client for the user with this id or e-mail address, limited as by `narrow`.

        This client needs a service account's key with the scope `users:act`.
        """
        return self._exchange(user, resource, permissions, expires_in)

    def narrow(
        self,
        resource: Share | Item | None = None,
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "Client":
        """Returns a client that is limited to a resource and to permissions such as `READ`.

        Each of its tokens lasts at most `expires_in` seconds, and never longer than this client's
        token. It renews them as needed.
        """
        return self._exchange(None, resource, permissions, expires_in)

    def shares(self) -> Iterator[Share]:
        """Yields the shares that the caller can see."""
        offset = 0
        while True:
            page = self.request("GET", "/shares", limit=100, offset=offset)
            yield from (parse(Share, share) for share in page["shares"])
            offset += len(page["shares"])
            if not page["shares"] or offset >= page["total"]:
                return

    def file(self, file: File | str) -> File:
        """Returns a file's current metadata."""
        return parse(File, self.request("GET", f"/files/{segment(_id(file))}"))

    def folder(self, folder: Folder | str) -> Folder:
        """Returns a folder's current metadata."""
        return parse(Folder, self.request("GET", f"/folders/{segment(_id(folder))}"))

    def find(self, path: str, share: Share | str | None = None) -> File | Folder:
        """Looks up a path. With a token for one folder, it starts with that folder's name."""
        share_id = self._current_share(self._or_default(share))
        return parse_item(self.request("GET", f"/shares/{segment(share_id)}/items", path=path))

    def children(self, folder: Container | None = None) -> Iterator[File | Folder]:
        """Yields the items in a folder or in the root of a share."""
        share_id, folder_id = _split(self._or_default(folder))
        path, cursor = f"/folders/{segment(folder_id or 'root')}/children", None
        while True:
            page = self.request("GET", path, share_id=share_id, limit=1000, cursor=cursor)
            yield from map(parse_item, page["items"])
            if not (cursor := page.get("next_cursor")):
                return

    def walk(self, folder: Container | None = None) -> Iterator[File | Folder]:
        """Yields everything below a folder or in a share, parents first."""
        folder = self._or_default(folder)
        share_id, folder_id = self._current_share(folder), _split(folder)[1]
        return (it for it in snapshot(self._session, share_id, folder_id) if it.id != folder_id)

    def create_folder(
        self,
        name: str,
        parent: Container | None = None,
        *,
        attributes: Mapping[str, AttributeValue] | None = None,
    ) -> Folder:
        """Creates a folder, or raises `NameConflictError`."""
        parent = self._or_default(parent)
        body: dict[str, Any] = {"parent_id": _split(parent)[1], "name": name}
        if attributes:
            body["attributes"] = dict(attributes)

        def create(share: dict[str, str]) -> Folder:
            return parse(Folder, share | self.request("POST", "/folders", body | share))

        return self._in_share(parent, create)

    def rename(self, item: _Item, name: str) -> _Item:
        """Renames a file or folder."""
        return parse(type(item), self.request("PATCH", _route(item), {"name": name}))

    def move(self, item: _Item, folder: Container) -> _Item:
        """Moves a file or folder, which keeps its id."""
        share_id, folder_id = _split(self._or_default(folder))
        target = {"target_share_id": share_id, "target_folder_id": folder_id or "root"}
        return parse(type(item), self.request("POST", f"{_route(item)}/move", target))

    def delete(self, item: Item) -> None:
        """Moves a file or folder to the trash."""
        self.request("DELETE", _route(item))

    def set_attributes(
        self, item: Item, attributes: Mapping[str, AttributeValue | None]
    ) -> dict[str, AttributeValue]:
        """Merges attributes into those of an item, and returns the result. `None` removes a key."""
        body = {"attributes": dict(attributes)}
        return dict(self.request("PATCH", f"{_route(item)}/attributes", body).get("attributes", {}))

    def upload(
        self,
        source: Source,
        name: str,
        folder: Container | None = None,
        *,
        attributes: Mapping[str, AttributeValue] | None = None,
        mime_type: str | None = None,
    ) -> File:
        """Creates a file from bytes, a path or a seekable binary file. It never replaces one."""
        folder = self._or_default(folder)
        target = {"folder_id": _split(folder)[1], "file_name": name, "mime_type": mime_type}
        return self._in_share(
            folder, lambda share: upload(self._session, source, target | share, [], attributes)
        )

    def update(
        self,
        file: File,
        source: Source,
        *,
        attributes: Mapping[str, AttributeValue | None] | None = None,
    ) -> File:
        """Adds a version, and sends only what differs from the version in `file`.

        Raises `VersionConflictError` if that is no longer the current one.
        """
        if not file.version_id:
            raise ValueError(f"the version of {file.id} is unknown; updating it needs READ")
        try:
            base = RemoteVersion(self._session, file.id, file.version).chunks
        except NotFoundError:
            # The version may have been pruned. The upload then ends in a conflict.
            base = []
        target = {"file_name": file.name, "replace_file_id": file.id}
        target["base_version_id"] = file.version_id
        return self._in_share(
            file, lambda share: upload(self._session, source, target | share, base, attributes)
        )

    def download(self, file: File | str, path: str | os.PathLike[str]) -> File:
        """Replaces `path` with the current version, and fetches only the chunks that it lacks.

        Returns the version that was written, to pass to `update` after an edit.
        """
        current = self.file(file)
        RemoteVersion(self._session, current.id, current.version).save(Path(path))
        return current

    def read(self, file: File | str, *, version: int | None = None) -> bytes:
        """Returns the content of a version, by default the current one."""
        number = self.file(file).version if version is None else version
        remote = RemoteVersion(self._session, _id(file), number)
        return b"".join(content for _, content in remote.fetch(remote.chunks))

    def text(self, file: File | str, *, version: int | None = None) -> FileText:
        """Returns the extracted text of a version, by default the current one."""
        path = f"/files/{segment(_id(file))}/text"
        first = last = self.request("GET", path, version=version)
        pages = first["pages"]
        while page := last.get("next_page"):
            last = self.request("GET", path, version=first["version_number"], page=page)
            pages += last["pages"]
        return parse(FileText, first | {"pages": [parse(Page, page) for page in pages]})

    def changes(
        self, share: Share | str | None = None, *, cursor: str | None = None, follow: bool = False
    ) -> ChangeFeed:
        """Returns the changes of one share or of all, after `cursor` or from the beginning.

        The cursor `"latest"` starts now. With `follow`, the iterator waits for changes and never
        ends.
        """
        if share is None and (limit := self._limit()).get("resource_type") == "share":
            share = limit["resource_id"]
        # A token's folder or file can move to another share, so it uses the feed of all shares.
        share_id = None if share is None else _id(share)
        return ChangeFeed(self._session, share_id, cursor, follow, self._token_share)

    def search(
        self,
        query: str,
        *,
        within: Container | None = None,
        where: Where | None = None,
        wait_for: File | str | None = None,
        wait_seconds: float = 10,
        limit: int = 50,
        offset: int = 0,
    ) -> list[SearchResult]:
        """Finds files and folders by keyword and, if the tenant has a model, by meaning.

        `where` holds attributes' values or conditions, which must all match. `wait_for` is a file
        or a feed's cursor: the search waits until that is indexed, or raises `IndexBehindError`.
        """
        body = {"query": query, "limit": limit, "offset": offset}
        found = self._search("hybrid", body, within, where, wait_for, wait_seconds)
        return [parse(SearchResult, result) for result in found["results"]]

    def passages(
        self,
        query: str,
        *,
        within: Container | None = None,
        where: Where | None = None,
        wait_for: File | str | None = None,
        wait_seconds: float = 10,
        max_tokens: int = 4000,
    ) -> Passages:
        """Returns the best passages that fit `max_tokens`. The options are those of `search`."""
        body = {"query": query, "max_tokens": max_tokens}
        found = self._search("context", body, within, where, wait_for, wait_seconds)
        passages = Passages(parse(Passage, passage) for passage in found["context"])
        passages.truncated = found["truncated"]
        return passages

    def _search(
        self,
        route: str,
        body: dict[str, Any],
        within: Container | None,
        where: Where | None,
        wait_for: File | str | None,
        wait_seconds: float,
    ) -> Any:
        if within is not None:
            body["share_id"], body["folder_id"] = _split(within)
        if isinstance(where, Mapping):
            where = [Condition(key, "eq", value) for key, value in where.items()]
        if where:
            body["attributes"] = [without_none(asdict(condition)) for condition in where]
        if wait_for is not None:
            awaited = _id(wait_for)
            body["wait_for_file" if awaited.startswith("fil_") else "wait_for_cursor"] = awaited
            body["wait_ms"] = round(wait_seconds * 1000)
        response = self._session.send(
            "POST", f"/search/{route}", body=body, is_repeatable=True, wait=wait_seconds
        )
        return read_json(response)

    def _exchange(
        self,
        user: str | None,
        resource: Share | Item | None,
        permissions: Sequence[str] | None,
        expires_in: int | None,
    ) -> "Client":
        # OAuth treats an empty parameter as absent, which would mean all permissions.
        if isinstance(permissions, str) or (permissions is not None and not any(permissions)):
            raise ValueError('`permissions` must be a non-empty list, such as ["READ"]')
        limits: dict[str, object] = {
            "resource": None if resource is None else f"urn:scaidrive:{_id(resource)}",
            "permissions": permissions and " ".join(permissions),
        }
        client = copy.copy(self)
        client._tokens = ExchangedTokens(self._session, self._tokens, user, limits, expires_in)
        client._session, client._owns_http = replace(self._session, tokens=client._tokens), False
        return client

    def _limit(self) -> dict[str, Any]:
        return self.request("GET", "/users/me").get("limit") or {}

    def _live_limit(self) -> dict[str, Any]:
        limit = self._limit()
        if limit.get("resource_id") and not limit.get("share_id"):
            raise token_resource_gone(limit["resource_type"])
        return limit

    def _token_share(self) -> str | None:
        """Returns the id of the share that now holds the token's resource, if it has one."""
        return self._live_limit().get("share_id")

    def _or_default(self, container: Container | None) -> Container:
        if container is not None:
            return container
        limit = self._live_limit()
        if limit.get("resource_type") == "folder":
            return Folder(id=limit["resource_id"], share_id=limit["share_id"])
        if limit.get("resource_type") != "share":
            raise ValueError("name a share or folder, because the token is not limited to one")
        return str(limit["share_id"])

    def _current_share(self, resource: Share | Item) -> str:
        """Returns the id of the share that now holds the resource."""
        if _id(resource).startswith("shr_"):
            return _id(resource)
        try:
            return str(self.request("GET", _route(_id(resource)))["share_id"])
        except PermissionDeniedError:
            # Without READ, only the token's limit shows the share.
            if share_id := self._token_share():
                return share_id
            raise

    def _in_share(
        self, resource: Share | Item, write: Callable[[dict[str, str]], _Result]
    ) -> _Result:
        """Calls `write` with the resource's `share_id`, and again if that was out of date."""
        if not (isinstance(resource, File | Folder) and resource.share_id):
            return write({"share_id": self._current_share(resource)})
        try:
            return write({"share_id": resource.share_id})
        except NotFoundError:
            if (share_id := self._current_share(resource)) == resource.share_id:
                raise
        return write({"share_id": share_id})


def _split(container: Container) -> tuple[str | None, str | None]:
    """Returns the id of a share or that of a folder, as the pair of both."""
    identifier = _id(container)
    return (identifier, None) if identifier.startswith("shr_") else (None, identifier)


def _id(resource: Share | Item) -> str:
    if isinstance(resource, str):
        return resource
    if isinstance(resource, Folder) and resource.id == "root":
        return resource.share_id
    return resource.id


def _route(item: Item) -> str:
    kind = "files" if _id(item).startswith("fil_") else "folders"
    return f"/{kind}/{segment(_id(item))}"
