"""What programs for a release rely on, and its own tests do not cover."""

import asyncio
import secrets
from typing import Any
from unittest.mock import patch

import pytest
from conftest import scaidrived

from scaidrive import AsyncClient, Client, Folder, NotFoundError


def test_methods_call_the_request_of_a_subclass(url: str, token: str, folder: Folder) -> None:
    calls: list[tuple[Client, str]] = []

    class LoggingClient(Client):
        def request(self, method: str, path: str, body: Any = None, /, **query: Any) -> Any:
            calls.append((self, f"{method} {path}"))
            return super().request(method, path, body, **query)

    with LoggingClient(url, token) as client:
        outside = client.create_folder("Outside", folder.share_id)
        assert list(client.shares()) and not list(client.children(folder))
        narrowed = client.narrow(folder)
        with pytest.raises(NotFoundError):
            narrowed.folder(outside)
        narrowed.folder(folder)
    # The list of shares may have several pages.
    assert list(dict.fromkeys(calls)) == [
        (client, "POST /folders"),
        (client, "GET /shares"),
        (client, f"GET /folders/{folder.id}/children"),
        (narrowed, f"GET /folders/{outside.id}"),
        (narrowed, f"GET /folders/{folder.id}"),
    ]


def test_request_can_be_mocked(client: Client) -> None:
    with patch.object(client, "request", return_value={"id": "fld_1", "name": "a"}) as request:
        assert client.folder("fld_1").name == "a"
    request.assert_called_once_with("GET", "/folders/fld_1")


def test_a_wrapped_request_lends_no_rights_to_a_narrowed_client(
    client: Client, url: str, token: str, folder: Folder
) -> None:
    outside = client.create_folder("Beside", folder.share_id)
    with patch.object(client, "request", wraps=client.request), pytest.raises(NotFoundError):
        client.narrow(folder).folder(outside)

    async def read_outside() -> None:
        async with AsyncClient(url, token) as parent:
            with patch.object(parent, "request", wraps=parent.request):
                await (await parent.narrow(folder)).folder(outside)

    with pytest.raises(NotFoundError):
        asyncio.run(read_outside())


def test_an_override_of_request_can_call_methods(url: str, token: str, folder: Folder) -> None:
    class CheckingClient(Client):
        def request(self, *args: Any, **query: Any) -> Any:
            self.folder(folder)
            return super().request(*args, **query)

    with CheckingClient(url, token) as client:
        assert client.request("GET", "/users/me")["email"] == "python@example.com"


def test_request_accepts_an_empty_mapping(client: Client, folder: Folder) -> None:
    assert client.request("GET", f"/folders/{folder.id}", params={})["name"] == folder.name


def test_the_feed_of_all_shares_is_reset_after_a_change_of_groups(admin: Client, url: str) -> None:
    name = secrets.token_hex(8)
    with Client(url, scaidrived("token", "--user", f"{name}@example.com", "--create")) as user:
        folder = user.create_folder("Own", user.create_share(name))
        feed = user.changes(cursor="latest")
        hidden = admin.create_share(f"Hidden {name}")
        admin.add_share_member(hidden, admin.create_group(f"Readers {name}"), "reader")
        admin.add_group_member(admin.create_group(name), user.me().id)
        assert folder.id in [item.id for item in feed.reset()]
        user.rename(folder, "Renamed")
        assert [change.name for change in feed] == ["Renamed"]
