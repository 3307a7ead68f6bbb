"""The blocking client, which runs the methods of `AsyncClient` without an event loop."""

import copy
import inspect
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Sequence
from contextvars import ContextVar
from typing import Any, Concatenate, ParamSpec, TypeVar

import httpx

from ._async_client import AsyncClient
from ._base import Container, Item
from ._feed import ChangeFeed
from ._http import RetryPolicy
from ._models import File, Folder, Share, User, id_of
from ._runtime import BlockingRuntime, iterate, run

P = ParamSpec("P")
T = TypeVar("T")
_Item = TypeVar("_Item", File, Folder)

_REQUESTING: ContextVar["Client | None"] = ContextVar("requesting", default=None)
"""The client whose `request` is running on behalf of another method."""


def _blocking(
    method: Callable[Concatenate[AsyncClient, P], Awaitable[T]],
) -> Callable[Concatenate["Client", P], T]:
    def call(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return run(lambda: method(self._inner, *args, **kwargs))

    _describe(call, method, inspect.signature(method))
    return call


def _iterating(
    method: Callable[Concatenate[AsyncClient, P], AsyncGenerator[T, None]],
) -> Callable[Concatenate["Client", P], Iterator[T]]:
    def call(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> Iterator[T]:
        return iterate(method(self._inner, *args, **kwargs))

    _describe(call, method, inspect.signature(method).replace(return_annotation=Iterator))
    return call


def _describe(call: Any, method: Any, signature: inspect.Signature) -> None:
    # With `functools.wraps`, mocks and frameworks would unwrap `call` and treat it as async.
    call.__name__, call.__qualname__ = method.__name__, f"Client.{method.__name__}"
    call.__doc__, call.__signature__ = method.__doc__, signature
    call.__annotations__ = method.__annotations__ | {"return": signature.return_annotation}


class _Delegate(AsyncClient):
    """Runs the methods of a `Client`, and calls its `request`, which a subclass may override."""

    def __init__(self, owner: "Client") -> None:
        vars(self).update(vars(owner._core))
        self._owner = owner

    async def request(self, method: str, path: str, body: Any = None, /, **query: Any) -> Any:
        # An override that calls other methods would otherwise recurse without end.
        if _REQUESTING.get() is self._owner:
            return await super().request(method, path, body, **query)
        previous = _REQUESTING.set(self._owner)
        try:
            if body is None:
                return self._owner.request(method, path, **query)
            return self._owner.request(method, path, body, **query)
        finally:
            _REQUESTING.reset(previous)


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
        if isinstance(http, httpx.AsyncClient) or inspect.iscoroutinefunction(token):
            raise TypeError("an asynchronous `http` or `token` needs AsyncClient")
        runtime = BlockingRuntime(httpx.Client, http)
        self._core = AsyncClient.__new__(AsyncClient)
        self._core._configure(runtime, url, token, retry, owns_http=http is None)

    @property
    def _inner(self) -> AsyncClient:
        return _Delegate(self)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def act_for(
        self,
        user: User | str,
        resource: Share | Item = "all",
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "Client":
        """Returns a client for the user with this id or e-mail address, limited as by `narrow`.

        This client needs a service account's key with the scope `users:act`.
        """
        return self._exchange(id_of(user), resource, permissions, expires_in)

    def narrow(
        self,
        resource: Share | Item = "all",
        *,
        permissions: Sequence[str] | None = None,
        expires_in: int | None = None,
    ) -> "Client":
        """Returns a client that is limited to a resource and to permissions such as `READ`.

        Each of its tokens lasts at most `expires_in` seconds, and never longer than this client's
        token. It renews them as needed. With `"all"`, it reaches the same items as this client.
        """
        return self._exchange(None, resource, permissions, expires_in)

    def _exchange(
        self,
        user: str | None,
        resource: Share | Item,
        permissions: Sequence[str] | None,
        expires_in: int | None,
    ) -> "Client":
        client = copy.copy(self)
        # A wrapper on the instance is bound to this client, and so to its token.
        vars(client).pop("request", None)
        client._core = run(lambda: self._core._exchange(user, resource, permissions, expires_in))
        return client

    def walk(self, folder: Container | None = None) -> Iterator[File | Folder]:
        """Yields everything below a folder or in a share, parents first."""
        return iterate(run(lambda: self._inner._start_walk(folder)))

    def rename(self, item: _Item, name: str) -> _Item:
        """Renames a file or folder."""
        return run(lambda: self._inner.rename(item, name))

    def move(self, item: _Item, folder: Container) -> _Item:
        """Moves a file or folder, which keeps its id."""
        return run(lambda: self._inner.move(item, folder))

    def copy(self, item: _Item, folder: Container, *, name: str | None = None) -> _Item:
        """Copies a file or folder on the server, and returns the copy. It replaces nothing."""
        return run(lambda: self._inner.copy(item, folder, name=name))

    def changes(
        self, share: Share | str | None = None, *, cursor: str | None = None, follow: bool = False
    ) -> ChangeFeed:
        """Returns the changes of one share or of all, after `cursor` or from the beginning.

        The cursor `"latest"` starts now. With `follow`, the iterator waits for changes and never
        ends.
        """
        return ChangeFeed(run(lambda: self._inner.changes(share, cursor=cursor, follow=follow)))

    close = _blocking(AsyncClient.close)
    request = _blocking(AsyncClient.request)
    request_raw = _blocking(AsyncClient.request_raw)
    request_stream = _iterating(AsyncClient.request_stream)
    token = _blocking(AsyncClient.token)
    file = _blocking(AsyncClient.file)
    folder = _blocking(AsyncClient.folder)
    find = _blocking(AsyncClient.find)
    children = _iterating(AsyncClient.children)
    create_folder = _blocking(AsyncClient.create_folder)
    delete = _blocking(AsyncClient.delete)
    trash = _blocking(AsyncClient.trash)
    restore = _blocking(AsyncClient.restore)
    purge = _blocking(AsyncClient.purge)
    move_many = _blocking(AsyncClient.move_many)
    copy_many = _blocking(AsyncClient.copy_many)
    delete_many = _blocking(AsyncClient.delete_many)
    restore_many = _blocking(AsyncClient.restore_many)
    empty_trash = _blocking(AsyncClient.empty_trash)
    versions = _blocking(AsyncClient.versions)
    restore_version = _blocking(AsyncClient.restore_version)
    delete_version = _blocking(AsyncClient.delete_version)
    set_attributes = _blocking(AsyncClient.set_attributes)
    upload = _blocking(AsyncClient.upload)
    upload_many = _blocking(AsyncClient.upload_many)
    upload_folder = _blocking(AsyncClient.upload_folder)
    update = _blocking(AsyncClient.update)
    open_uploads = _blocking(AsyncClient.open_uploads)
    cancel_upload = _blocking(AsyncClient.cancel_upload)
    download = _blocking(AsyncClient.download)
    download_folder = _blocking(AsyncClient.download_folder)
    read = _blocking(AsyncClient.read)
    stream = _iterating(AsyncClient.stream)
    text = _blocking(AsyncClient.text)
    search = _blocking(AsyncClient.search)
    passages = _blocking(AsyncClient.passages)

    shares = _iterating(AsyncClient.shares)
    share = _blocking(AsyncClient.share)
    create_share = _blocking(AsyncClient.create_share)
    update_share = _blocking(AsyncClient.update_share)
    delete_share = _blocking(AsyncClient.delete_share)
    restore_share = _blocking(AsyncClient.restore_share)
    purge_share = _blocking(AsyncClient.purge_share)
    share_members = _blocking(AsyncClient.share_members)
    add_share_member = _blocking(AsyncClient.add_share_member)
    update_share_member = _blocking(AsyncClient.update_share_member)
    remove_share_member = _blocking(AsyncClient.remove_share_member)
    share_with = _blocking(AsyncClient.share_with)
    unshare = _blocking(AsyncClient.unshare)
    create_link = _blocking(AsyncClient.create_link)
    links = _blocking(AsyncClient.links)
    revoke_link = _blocking(AsyncClient.revoke_link)

    me = _blocking(AsyncClient.me)
    tenants = _blocking(AsyncClient.tenants)
    tenant = _blocking(AsyncClient.tenant)
    create_tenant = _blocking(AsyncClient.create_tenant)
    update_tenant = _blocking(AsyncClient.update_tenant)
    delete_tenant = _blocking(AsyncClient.delete_tenant)
    restore_tenant = _blocking(AsyncClient.restore_tenant)
    create_tenant_key = _blocking(AsyncClient.create_tenant_key)
    users = _blocking(AsyncClient.users)
    user = _blocking(AsyncClient.user)
    create_user = _blocking(AsyncClient.create_user)
    update_user = _blocking(AsyncClient.update_user)
    suspend_user = _blocking(AsyncClient.suspend_user)
    activate_user = _blocking(AsyncClient.activate_user)
    delete_user = _blocking(AsyncClient.delete_user)
    groups = _blocking(AsyncClient.groups)
    group = _blocking(AsyncClient.group)
    create_group = _blocking(AsyncClient.create_group)
    update_group = _blocking(AsyncClient.update_group)
    delete_group = _blocking(AsyncClient.delete_group)
    group_members = _blocking(AsyncClient.group_members)
    add_group_member = _blocking(AsyncClient.add_group_member)
    remove_group_member = _blocking(AsyncClient.remove_group_member)
    service_accounts = _blocking(AsyncClient.service_accounts)
    create_service_account = _blocking(AsyncClient.create_service_account)
    delete_service_account = _blocking(AsyncClient.delete_service_account)
    api_keys = _blocking(AsyncClient.api_keys)
    create_api_key = _blocking(AsyncClient.create_api_key)
    revoke_api_key = _blocking(AsyncClient.revoke_api_key)
