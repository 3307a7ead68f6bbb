"""Token exchange, and the client with a token for one folder."""

import multiprocessing
import random
import time
from pathlib import Path

import httpx
import pytest
from conftest import Wire

import scaidrive
from scaidrive import Client, Folder


def test_a_folder_token_works_inside_its_folder(
    client: Client, folder: Folder, wire: Wire, tmp_path: Path
) -> None:
    outside = client.upload(b"lighthouse outside", "outside.txt", folder.share_id)
    narrowed = client.narrow(folder)
    feed = narrowed.changes(cursor="latest")
    content = random.Random(20).randbytes(1_000_000)
    inner = narrowed.create_folder("inner")
    file = narrowed.move(narrowed.upload(content, "a.bin"), inner)
    wire.clear()
    file = narrowed.update(file, content + b"more")
    assert wire.sent < 10_000
    narrowed.download(narrowed.find("/Project/inner/a.bin").id, tmp_path / "a")
    assert (tmp_path / "a").read_bytes() == content + b"more"
    client.update(outside, b"lighthouse, still outside")
    assert {change.resource_id for change in feed} == {inner.id, file.id}
    assert [item.path for item in narrowed.walk()] == ["/Project/inner", "/Project/inner/a.bin"]
    assert [item.id for item in feed.reset()] == [folder.id, inner.id, file.id]
    assert [item.id for item in narrowed.children()] == [inner.id]
    note = narrowed.upload(b"lighthouse inside", "note.txt")
    found = narrowed.passages("lighthouse", wait_for=note, wait_seconds=60)
    assert [passage.path for passage in found] == ["/Project/note.txt"]
    with pytest.raises(scaidrive.NotFoundError):
        narrowed.read(outside)
    with pytest.raises(scaidrive.TokenExchangeError, match="invalid_target"):
        narrowed.narrow(folder.share_id)


def test_permissions_are_narrowed(client: Client, folder: Folder) -> None:
    with pytest.raises(scaidrive.PermissionDeniedError):
        client.narrow(folder, permissions=["READ"]).upload(b"a", "a")
    dropped = client.narrow(folder, permissions=["CREATE"]).upload(b"a", "a")
    assert dropped.name == "" and client.read(dropped.id) == b"a"
    with pytest.raises(ValueError, match="non-empty"):
        client.narrow(folder, permissions=[])
    with pytest.raises(scaidrive.TokenExchangeError, match="3,?600"):
        client.narrow(folder, expires_in=100_000)


def test_a_token_without_read_creates_in_subfolders(client: Client, folder: Folder) -> None:
    dropper = client.narrow(folder, permissions=["CREATE"])
    inner = dropper.create_folder("inner")
    for name, parent in [("object", inner), ("id", inner.id)]:
        assert client.file(dropper.upload(b"a", name, parent)).path == f"/Project/inner/{name}"
        assert client.folder(dropper.create_folder(f"{name}s", parent)).parent_id == inner.id
    anywhere = client.narrow(permissions=["CREATE"])
    assert client.read(anywhere.upload(b"b", "b", anywhere.create_folder("b", folder)).id) == b"b"


def test_a_token_reports_that_its_folder_is_gone(client: Client, folder: Folder) -> None:
    narrowed = client.narrow(folder)
    feed = narrowed.changes(cursor="latest")
    client.delete(folder)
    for call in [
        lambda: narrowed.upload(b"a", "a"),
        lambda: narrowed.create_folder("a"),
        lambda: narrowed.find("/Project"),
        lambda: list(narrowed.children()),
        lambda: list(narrowed.walk()),
        lambda: list(feed.reset()),
    ]:
        with pytest.raises(scaidrive.NotFoundError, match="token's folder is gone") as raised:
            call()
        assert (raised.value.status, raised.value.code) == (404, "NOT_FOUND")
    assert [change.change_type for change in narrowed.changes(cursor=feed.cursor)] == ["deleted"]


@pytest.mark.parametrize("seconds", [3600, 601])
def test_a_lifetime_is_shortened_to_that_of_the_source(
    client: Client, folder: Folder, url: str, seconds: int
) -> None:
    renewable = client.narrow(expires_in=600)
    with Client(url, renewable.token().access_token) as fixed:
        for source in (renewable, fixed):
            narrowed = source.narrow(folder, expires_in=seconds)
            assert narrowed.token().expires_at.timestamp() <= time.time() + 600
            assert narrowed.folder(folder).id == folder.id


def test_tokens_are_renewed(
    client: Client, folder: Folder, wire: Wire, monkeypatch: pytest.MonkeyPatch
) -> None:
    narrowed = client.narrow(folder, expires_in=1000).narrow(permissions=["READ"], expires_in=500)
    assert narrowed.token().access_token not in repr(narrowed.token())
    now, route = time.time(), f"/folders/{folder.id}"
    for elapsed, exchanges in [(0, 0), (450, 1), (900, 2)]:
        monkeypatch.setattr(time, "time", lambda elapsed=elapsed: now + elapsed)
        wire.clear()
        narrowed.folder(folder)
        assert wire.paths == ["/auth/token"] * exchanges + [route]
    wire.clear()
    wire.intercept = lambda request, forward: (
        httpx.Response(401) if len(wire.paths) == 1 else forward(request)
    )
    narrowed.folder(folder)
    assert wire.paths == [route, "/auth/token", route]


def test_acting_for_a_user_ends_with_the_key(
    admin: Client, client: Client, folder: Folder, url: str
) -> None:
    user = client.request("GET", "/users/me")["id"]
    group = admin.request("POST", "/admin/groups", {"name": folder.id})["id"]
    scopes = ["files:read", "files:write", "users:act"]
    account = {"name": folder.id, "scopes": scopes, "acts_for_group_id": group}
    account_id = admin.request("POST", "/admin/service-accounts", account)["id"]
    keys = f"/admin/service-accounts/{account_id}/keys"
    key = admin.request("POST", keys, {"name": "test"})
    with Client(url, key["secret"]) as backend:
        with pytest.raises(scaidrive.TokenExchangeError):
            backend.act_for(user)
        admin.request("POST", f"/admin/groups/{group}/members", {"user_id": user})
        acting = backend.act_for(user, folder)
        assert client.file(acting.upload(b"a", "a")).path == "/Project/a"
        admin.request("DELETE", f"{keys}/{key['id']}")
        with pytest.raises(scaidrive.TokenExchangeError):
            acting.folder(folder)


def test_a_restarted_backend_frees_the_quota_of_its_upload(admin: Client, url: str) -> None:
    group, user = admin.create_group("Restart"), admin.create_user("restart@example.com")
    admin.add_group_member(group, user)
    admin.request("PUT", f"/quotas/users/{user.id}", {"limit_bytes": 20})
    scopes = ["files:read", "files:write", "users:act"]
    account = admin.create_service_account("Restart", scopes=scopes, acts_for=group)
    share = admin.create_share("Restart")
    admin.add_share_member(share, user, "contributor")
    with Client(url, admin.create_api_key(account, "test").secret) as backend:
        for name, limit in [("unlimited", "all"), ("limited", share)]:
            session = {"share_id": share.id, "file_name": name, "file_size": 12}
            backend.act_for(user, limit).request("POST", "/uploads", session)
            restarted = backend.act_for(user, limit)
            with pytest.raises(scaidrive.QuotaExceededError, match="GET /users/me/uploads"):
                restarted.upload(bytes(12), name, share)
            assert backend.act_for(user, limit, permissions=["CREATE"]).open_uploads() == []
            [upload] = restarted.open_uploads()
            assert (upload.file_name, upload.file_size) == (name, 12)
            restarted.cancel_upload(upload)
            assert restarted.open_uploads() == []
        assert restarted.upload(bytes(12), "retried").size == 12


def test_a_renewal_keeps_the_user_whose_address_is_reused(
    admin: Client, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """P7: a client never gets another user's permissions."""
    group, first = admin.create_group("Reuse"), admin.create_user("reused@example.com")
    admin.add_group_member(group, first)
    scopes = ["files:read", "users:act"]
    account = admin.create_service_account("Reuse", scopes=scopes, acts_for=group)
    with Client(url, admin.create_api_key(account, "test").secret) as backend:
        acting = backend.act_for("reused@example.com")
        admin.update_user(first, email="former@example.com")
        admin.add_group_member(group, admin.create_user("reused@example.com"))
        later = time.time() + 3600
        monkeypatch.setattr(time, "time", lambda: later)
        assert acting.me().id == first.id


def test_forked_processes_share_no_connection(
    admin: Client, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    """P7: on a shared connection, a process could read the response to another user."""
    send, addresses = httpx.HTTPTransport.handle_request, []

    def record(transport: httpx.HTTPTransport, request: httpx.Request) -> httpx.Response:
        response = send(transport, request)
        addresses.append(response.extensions["network_stream"].get_extra_info("client_addr"))
        return response

    def work() -> None:
        assert admin.me() == identity and addresses[-1] != addresses[0]
        with pytest.raises(scaidrive.ScaiDriveError, match="before a fork"):
            client.me()

    client.me()
    monkeypatch.setattr(httpx.HTTPTransport, "handle_request", record)
    identity = admin.me()
    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    child.join()
    assert child.exitcode == 0 and admin.me() == identity
