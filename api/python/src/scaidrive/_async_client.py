"""The asynchronous client, whose methods also implement the blocking one."""

import copy
import errno
import inspect
import os
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import aclosing
from dataclasses import asdict, replace
from datetime import datetime
from pathlib import Path
from typing import Any, TypeVar

import httpx

from ._admin import AdminMethods
from ._base import Container, Item, item_route, split_container
from ._batch import ManyUploads, Upload
from ._bulk import BulkMethods
from ._download import RemoteVersion
from ._durable import sync_folders
from ._errors import NotFoundError
from ._feed import AsyncChangeFeed, children, snapshot
from ._folder_download import FolderDownload
from ._folder_upload import Exclude, FolderUpload, UploadedFiles
from ._http import RetryPolicy, Session, TokenSource, read_json, route, without_none
from ._models import (
    AttributeValue,
    Condition,
    File,
    FileText,
    Folder,
    OpenUpload,
    Page,
    Passage,
    Passages,
    SearchResult,
    SearchResults,
    Share,
    Syntax,
    Token,
    TrashEntry,
    User,
    Version,
    Where,
    format_time,
    id_of,
    parse,
    parse_item,
    require_id,
    require_type,
)
from ._remote_folders import RemoteFolders
from ._runtime import AsyncRuntime, Runtime
from ._shares import ShareMethods
from ._sharing import SharingMethods
from ._source import Source, modification_time, open_source
from ._tokens import ExchangedTokens
from ._transfer import OnProgress, Transfer
from ._upload import upload

Awaited = File | str | Iterable[File | str] | Mapping[str, File]
_Item = TypeVar("_Item", File, Folder)


class AsyncClient(AdminMethods, BulkMethods, ShareMethods, SharingMethods):
    """`Client` for asyncio. Tasks of one event loop may share it.

    `token` may also be an async function. Hashing and file transfers run in worker threads.
    """

    def __init__(
        self,
        url: str,
        token: str | Callable[[], str | Awaitable[str]],
        *,
        retry: RetryPolicy | None = None,
        http: httpx.AsyncClient | None = None,
    ) -> None:
        if isinstance(http, httpx.Client):
            raise TypeError("`http` must be an httpx.AsyncClient")
        runtime = AsyncRuntime(httpx.AsyncClient, http)
        self._configure(runtime, url, token, retry, owns_http=http is None)

    def _configure(
        self,
        runtime: Runtime,
        url: str,
        token: str | Callable[[], str | Awaitable[str]],
        retry: RetryPolicy | None,
        owns_http: bool,
    ) -> None:
        require_type("url", url, str)
        if not callable(token):
            require_type("token", token, str, fix="pass a key, or a function that returns one")
        if not url.startswith(("http://", "https://")):
            raise ValueError(f"the server's address must start with https:// or http://: {url!r}")

        async def current(_rejected: str | None) -> Token:
            value = token() if callable(token) else token
            secret = await value if inspect.isawaitable(value) else value
            require_type("token()", secret, str)
            return Token(secret.strip())

        self._tokens: TokenSource = current
        self._owns_http = owns_http
        url = url.rstrip("/").removesuffix("/api/v1")
        self._session = Session(runtime, url, retry or RetryPolicy(), current)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections, which clients from `act_for` and `narrow` share."""
        if self._owns_http:
            await self._session.runtime.close()

    async def token(self) -> Token:
        """Returns the current token, for example to hand it to a browser."""
        return await self._tokens(None)

    async def act_for(
        self,
        user: User | str,
        resource: Share | Item = "all",
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "AsyncClient":
        """Returns a client for the user with this id or e-mail address, limited as by `narrow`.

        This client needs a service account's key with the scope `users:act`.
        """
        return await self._exchange(id_of(user), resource, permissions, expires_in)

    async def narrow(
        self,
        resource: Share | Item = "all",
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "AsyncClient":
        """Returns a client that is limited to a resource and to permissions such as `READ`.

        Each of its tokens lasts at most `expires_in` seconds, and never longer than this client's
        token. It renews them as needed. With `"all"`, it reaches the same items as this client.
        """
        return await self._exchange(None, resource, permissions, expires_in)

    async def shares(self, *, include_trashed: bool = False) -> AsyncGenerator[Share, None]:
        """Yields the shares that the caller can see."""
        query = {"include_trashed": True} if include_trashed else {}
        for share in await self._session.collect(Share, "/shares", "shares", self.request, **query):
            yield share

    async def file(self, file: File | str) -> File:
        """Returns a file's current metadata."""
        return parse(File, await self.request("GET", route("/files/{}", file)))

    async def folder(self, folder: Folder | str) -> Folder:
        """Returns a folder's current metadata."""
        return parse(Folder, await self.request("GET", route("/folders/{}", folder)))

    async def find(self, path: str, share: Share | str | None = None) -> File | Folder:
        """Looks up a path. With a token for one folder, it starts with that folder's name."""
        share_id = await self._current_share(await self._or_default(share))
        return parse_item(await self.request("GET", route("/shares/{}/items", share_id), path=path))

    async def children(
        self, folder: Container | None = None
    ) -> AsyncGenerator[File | Folder, None]:
        """Yields the items in a folder or in the root of a share."""
        share_id, folder_id = split_container(await self._or_default(folder))
        async for item in children(self.request, share_id, folder_id):
            yield item

    async def walk(self, folder: Container | None = None) -> AsyncGenerator[File | Folder, None]:
        """Yields everything below a folder or in a share, parents first."""
        async with aclosing(await self._start_walk(folder)) as items:
            async for item in items:
                yield item

    async def _start_walk(self, folder: Container | None) -> AsyncGenerator[File | Folder, None]:
        return snapshot(self._session, *await self._locate(folder))

    async def create_folder(
        self,
        name: str,
        parent: Container | None = None,
        *,
        attributes: Mapping[str, AttributeValue] | None = None,
    ) -> Folder:
        """Creates a folder, or raises `NameConflictError`."""
        parent = await self._or_default(parent)
        body: dict[str, Any] = {"parent_id": split_container(parent)[1], "name": name}
        if attributes:
            body["attributes"] = dict(attributes)

        async def create(share: dict[str, str]) -> Folder:
            return parse(Folder, share | await self.request("POST", "/folders", body | share))

        return await self._in_share(parent, create)

    async def rename(self, item: _Item, name: str) -> _Item:
        """Renames a file or folder."""
        require_type("item", item, File, Folder, fix="get it with `file`, `folder` or `find`")
        return parse(type(item), await self.request("PATCH", item_route(item), {"name": name}))

    async def move(self, item: _Item, folder: Container) -> _Item:
        """Moves a file or folder, which keeps its id."""
        require_type("item", item, File, Folder, fix="get it with `file`, `folder` or `find`")
        target = await self._target(folder)
        return parse(type(item), await self.request("POST", f"{item_route(item)}/move", target))

    async def copy(self, item: _Item, folder: Container, *, name: str | None = None) -> _Item:
        """Copies a file or folder on the server, and returns the copy. It replaces nothing."""
        require_type("item", item, File, Folder, fix="get it with `file`, `folder` or `find`")
        target = await self._target(folder) | without_none({"name": name})
        return parse(type(item), await self.request("POST", f"{item_route(item)}/copy", target))

    async def _target(self, folder: Container) -> dict[str, str | None]:
        share_id, folder_id = split_container(await self._or_default(folder))
        return {"target_share_id": share_id, "target_folder_id": folder_id or "root"}

    async def delete(self, item: Item) -> None:
        """Moves a file or folder to the trash."""
        await self.request("DELETE", item_route(item))

    async def trash(self, share: Share | str | None = None) -> list[TrashEntry]:
        """Returns a share's deleted items, most recent first, without the contents of folders."""
        share_id = await self._current_share(await self._or_default(share))
        entries: list[TrashEntry] = []
        query = {"share_id": share_id, "limit": 1000}
        while True:
            page = await self.request("GET", "/trash/items", **query)
            entries += (parse(TrashEntry, entry) for entry in page["items"])
            if not page["next_cursor"]:
                return entries
            query["cursor"] = page["next_cursor"]

    async def restore(self, item: TrashEntry | Item) -> File | Folder:
        """Returns an item from the trash to its path. If its name is taken, it gets a suffix."""
        path = f"{_trash_route(item)}/restore"
        return parse_item(await self.request("POST", path, with_folders="true"))

    async def purge(self, item: TrashEntry | Item) -> None:
        """Permanently deletes an item that is in the trash."""
        await self.request("DELETE", _trash_route(item))

    async def versions(self, file: File | str) -> list[Version]:
        """Returns a file's versions, newest first."""
        return await self._session.collect(Version, route("/files/{}/versions", file), "versions")

    async def restore_version(self, file: File | str, version: int) -> File:
        """Adds a version with the content of the one with this number."""
        path = route("/files/{}/versions/{}/restore", file, str(version))
        return parse(File, await self.request("POST", path))

    async def delete_version(self, file: File | str, version: int) -> None:
        """Deletes the version with this number, which must not be the current one."""
        await self.request("DELETE", route("/files/{}/versions/{}", file, str(version)))

    async def set_attributes(
        self, item: Item, attributes: Mapping[str, AttributeValue | None]
    ) -> dict[str, AttributeValue]:
        """Merges attributes into those of an item, and returns the result. `None` removes a key."""
        body = {"attributes": dict(attributes)}
        merged = await self.request("PATCH", f"{item_route(item)}/attributes", body)
        return dict(merged.get("attributes", {}))

    async def upload(
        self,
        source: Source,
        name: str,
        folder: Container | None = None,
        *,
        attributes: Mapping[str, AttributeValue] | None = None,
        mime_type: str | None = None,
        client_modified_at: datetime | None = None,
    ) -> File:
        """Creates a file from bytes, a path, a binary file or an iterable. It never replaces one.

        A seekable file is read from its start. Other streams are spooled to a temporary file.
        `client_modified_at` defaults to the date of a local file.
        """
        require_type("name", name, str)
        folder = await self._or_default(folder)
        folder_id = split_container(folder)[1]
        target = {"folder_id": folder_id, "file_name": name, "mime_type": mime_type}
        given_time = format_time(client_modified_at)
        async with open_source(self._session.runtime, source) as stream:
            own_time = modification_time(source, stream)
            target["client_modified_at"] = given_time or format_time(own_time)
            return await self._in_share(
                folder, lambda share: upload(self._session, stream, target | share, [], attributes)
            )

    async def upload_many(
        self, uploads: Iterable[Upload], folder: Container | None = None
    ) -> dict[str, File]:
        """Stores files of any size, small ones in batches, and returns them by path.

        It creates missing folders and replaces no content. A file that exists with equal content
        counts as stored, so a call can be repeated. If single files fail, it stores the others and
        then raises `BatchError`. Without READ, a file's `id` may be empty.
        """
        folders = RemoteFolders(self._session, *await self._locate(folder))
        return await ManyUploads(folders).run(uploads)

    async def upload_folder(
        self,
        local_path: str | os.PathLike[str],
        folder: Container | None = None,
        *,
        overwrite: bool = True,
        exclude: Exclude | None = None,
        progress: OnProgress | None = None,
    ) -> UploadedFiles:
        """Stores the contents of a local directory in a folder or share, with their dates.

        Returns the files by relative path. Unchanged files are not sent, so a call can be repeated.
        A file that exists with other content gets a new version, or fails without `overwrite`. If
        single items fail, it stores the others and then raises `BatchError`. Symbolic links are
        skipped with a warning. `exclude` gets each item's `Path`, and returns true to leave it out.
        """
        root, transfer = Path(local_path), Transfer(progress)
        if exclude is not None and not callable(exclude):
            raise TypeError("`exclude` must be a function, such as `Path.is_symlink`")
        if root.is_file():
            raise NotADirectoryError(errno.ENOTDIR, "This is a file; use `upload`", str(root))
        folders = RemoteFolders(self._session, *await self._locate(folder))
        return await FolderUpload(folders, root, transfer, overwrite).run(exclude)

    async def update(
        self,
        file: File,
        source: Source,
        *,
        attributes: Mapping[str, AttributeValue | None] | None = None,
        client_modified_at: datetime | None = None,
    ) -> File:
        """Adds a version, and sends only what differs from the version in `file`.

        Raises `VersionConflictError` if that is no longer the current one.
        """
        require_type("file", file, File, fix="get its current version with `file` or `find`")
        if not file.version_id:
            raise ValueError(f"the version of {file.id} is unknown; updating it needs READ")
        try:
            remote = await self._open_version(file, file.version)
            # After a restore from a backup, the number may belong to another version.
            base = remote.chunks if remote.version_id == file.version_id else []
        except NotFoundError:
            # The version may have been pruned. The upload then ends in a conflict.
            base = []
        target: dict[str, Any] = {"file_name": file.name, "replace_file_id": file.id}
        target["base_version_id"] = file.version_id
        given_time = format_time(client_modified_at)
        async with open_source(self._session.runtime, source) as stream:
            own_time = modification_time(source, stream)
            target["client_modified_at"] = given_time or format_time(own_time)
            return await self._in_share(
                file, lambda share: upload(self._session, stream, target | share, base, attributes)
            )

    async def open_uploads(self) -> list[OpenUpload]:
        """Returns the user's unfinished uploads, such as those of a process that was killed.

        A limited client gets those within its limit that tokens from its own key have used.
        Without READ, it gets only those of its current token.
        """
        return await self._session.collect(OpenUpload, "/users/me/uploads", "uploads")

    async def cancel_upload(self, upload: OpenUpload | str) -> None:
        """Ends an unfinished upload, and frees the quota that it reserves."""
        session_id = upload.session_id if isinstance(upload, OpenUpload) else upload
        await self._session.call("DELETE", route("/uploads/{}", session_id))

    async def download(self, file: File | str, path: str | os.PathLike[str]) -> File:
        """Replaces `path` with the current version, and fetches only the chunks that it lacks.

        The file gets its `client_modified_at` as its date, if it has one. Returns the version that
        was written, to pass to `update` after an edit.
        """
        current, target = await self.file(file), Path(path).resolve()
        if not target.parent.exists():
            message = "The directory of `path` does not exist; create it first"
            raise FileNotFoundError(errno.ENOENT, message, str(target.parent))
        remote = await self._open_version(current, current.version)
        await remote.save(target, current.client_modified_at)
        await self._session.runtime.offload(sync_folders, [str(target.parent)])
        return current

    async def download_folder(
        self,
        folder: Container | None,
        local_path: str | os.PathLike[str],
        *,
        progress: OnProgress | None = None,
    ) -> dict[str, File]:
        """Writes the contents of a folder or share into a local directory, with their dates.

        Returns the files by relative path. It creates the directory, replaces the files that
        differ, and deletes nothing, so a call can be repeated. If single items fail, it writes the
        others and then raises `BatchError`.
        """
        download = FolderDownload(self._session, Path(local_path).resolve(), Transfer(progress))
        return await download.run(*await self._locate(folder))

    async def read(self, file: File | str, *, version: int | None = None) -> bytes:
        """Returns the content of a version, by default the current one."""
        remote = await self._open_version(file, version)
        return b"".join([bytes(content) async for _, content in remote.fetch(remote.chunks)])

    async def stream(
        self,
        file: File | str,
        *,
        version: int | None = None,
        offset: int = 0,
        length: int | None = None,
    ) -> AsyncGenerator[bytes, None]:
        """Yields verified pieces of one version, even if the file changes meanwhile."""
        if offset < 0 or (length or 0) < 0:
            raise ValueError("`offset` and `length` must not be negative")
        remote = await self._open_version(file, version)
        end = sum(it.size for it in remote.chunks) if length is None else offset + length
        run = [it for it in remote.chunks if max(it.offset, offset) < min(it.offset + it.size, end)]
        async for chunks, content in remote.fetch(run):
            for chunk in chunks:
                piece = content[chunk.offset - chunks[0].offset :][: chunk.size]
                yield bytes(piece[max(offset - chunk.offset, 0) : end - chunk.offset])

    async def _open_version(self, file: File | str, version: int | None) -> RemoteVersion:
        number = (await self.file(file)).version if version is None else version
        return await RemoteVersion.open(self._session, id_of(file), number)

    async def text(self, file: File | str, *, version: int | None = None) -> FileText:
        """Returns the extracted text of a version, by default the current one."""
        path = route("/files/{}/text", file)
        first = last = await self.request("GET", path, version=version)
        pages = first["pages"]
        while page := last.get("next_page"):
            last = await self.request("GET", path, version=first["version_number"], page=page)
            pages += last["pages"]
        return parse(FileText, first | {"pages": [parse(Page, page) for page in pages]})

    async def changes(
        self, share: Share | str | None = None, *, cursor: str | None = None, follow: bool = False
    ) -> AsyncChangeFeed:
        """Returns the changes of one share or of all, after `cursor` or from the beginning.

        The cursor `"latest"` starts now. With `follow`, the iterator waits for changes and never
        ends.
        """
        if share is None and (limit := await self._limit()).get("resource_type") == "share":
            share = limit["resource_id"]
        # A token's folder or file can move to another share, so it uses the feed of all shares.
        share_id = None if share is None else require_id(share, "share")
        feed = AsyncChangeFeed(self._session, share_id, cursor, follow, self._token_share)
        if cursor == "latest":
            await feed._fetch(wait=0)
        return feed

    async def search(
        self,
        query: str,
        *,
        within: Container | None = None,
        where: Where | None = None,
        wait_for: Awaited | None = None,
        wait_seconds: float = 10,
        limit: int = 50,
        offset: int = 0,
        syntax: Syntax | None = None,
    ) -> SearchResults:
        """Finds files and folders by keyword and, if the tenant has a model, by meaning.

        `where` holds attributes' values or conditions, which must all match. `wait_for` is a file,
        several files or a feed's cursor: the search waits until that is indexed, or raises
        `IndexBehindError`. With several files, it waits for all changes so far that it could find.
        Quotes, `-` and `NOT` are operators, unless `syntax` is `"plain"`.
        """
        body = without_none({"query": query, "limit": limit, "offset": offset, "syntax": syntax})
        found = await self._search("hybrid", body, within, where, wait_for, wait_seconds)
        results = SearchResults(parse(SearchResult, result) for result in found["results"])
        results.total, results.has_more = found.get("total", 0), found.get("has_more", False)
        results._read_status(found)
        return results

    async def passages(
        self,
        query: str,
        *,
        within: Container | None = None,
        where: Where | None = None,
        wait_for: Awaited | None = None,
        wait_seconds: float = 10,
        max_tokens: int = 4000,
        syntax: Syntax | None = None,
    ) -> Passages:
        """Returns the best passages that fit `max_tokens`. The options are those of `search`.

        The query is plain text. With `syntax="operators"`, `-word` excludes files with that word.
        """
        body = without_none({"query": query, "max_tokens": max_tokens, "syntax": syntax})
        found = await self._search("context", body, within, where, wait_for, wait_seconds)
        passages = Passages(parse(Passage, passage) for passage in found["context"])
        passages.truncated = found["truncated"]
        passages._read_status(found)
        return passages

    async def _search(
        self,
        kind: str,
        body: dict[str, Any],
        within: Container | None,
        where: Where | None,
        wait_for: Awaited | None,
        wait_seconds: float,
    ) -> Any:
        if within is not None:
            body["share_id"], body["folder_id"] = split_container(within)
        if isinstance(where, Mapping):
            where = [Condition(key, "eq", value) for key, value in where.items()]
        if where:
            body["attributes"] = [without_none(asdict(condition)) for condition in where]
        if isinstance(wait_for, Iterable) and not isinstance(wait_for, str):
            # The server awaits one file or a cursor, and the latest cursor covers every file.
            wait_for = (await self.changes(cursor="latest")).cursor if wait_for else None
        if wait_for is not None:
            awaited = id_of(wait_for)
            body["wait_for_file" if awaited.startswith("fil_") else "wait_for_cursor"] = awaited
            body["wait_ms"] = round(wait_seconds * 1000)
        response = await self._session.send(
            "POST", f"/search/{kind}", body=body, is_repeatable=True, wait=wait_seconds
        )
        return read_json(response)

    async def _exchange(
        self,
        user: str | None,
        resource: Share | Item,
        permissions: Sequence[str] | None,
        expires_in: int | None,
    ) -> "AsyncClient":
        # A failed lookup must not give a token for everything.
        if resource is None:
            raise TypeError('name a share, folder or file, or pass "all" for no such limit')
        # OAuth treats an empty parameter as absent, which would mean all permissions.
        if isinstance(permissions, str) or (permissions is not None and not any(permissions)):
            raise ValueError('`permissions` must be a non-empty list, such as ["READ"]')
        limit = None if resource == "all" else require_id(resource, "share", "folder", "file")
        limits: dict[str, object] = {
            "resource": limit and f"urn:scaidrive:{limit}",
            "permissions": permissions and " ".join(permissions),
        }
        client = copy.copy(self)
        # A wrapper on the instance is bound to this client, and so to its token.
        vars(client).pop("request", None)
        tokens = ExchangedTokens(self._session, self._tokens, user, limits, expires_in)
        client._tokens = tokens
        client._session, client._owns_http = replace(self._session, tokens=client._tokens), False
        await client.token()
        if user is not None and "@" in user:
            # By the next renewal, the address may belong to someone else.
            tokens.user = (await client.request("GET", "/users/me"))["id"]
        return client


def _trash_route(item: TrashEntry | Item) -> str:
    return route("/trash/{}/{}", "file" if id_of(item).startswith("fil_") else "folder", item)
