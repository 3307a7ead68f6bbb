"""Listings and the change feed."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import islice
from threading import Event

import httpx
import pytest
from conftest import Forward, Wire

import scaidrive
from scaidrive import Client, Folder


def small_pages(request: httpx.Request, forward: Forward) -> httpx.Response:
    if request.method == "GET" and request.url.path.endswith(("/changes", "/children", "/shares")):
        request.url = request.url.copy_set_param("limit", 2)
    return forward(request)


def test_listings_and_the_feed_continue_over_pages(client: Client, share: str, wire: Wire) -> None:
    wire.intercept = small_pages
    feed = client.changes(share, cursor="latest")
    names = ["a", "b #&%", "c\u2028line", "d", "é"]
    for name in names:
        client.create_folder(name, share)
    assert [item.name for item in client.children(share)] == names
    assert sorted(item.name for item in client.walk(share)) == names
    assert client.find("/b #&%", share).name == "b #&%"
    assert share in [it.id for it in client.shares()]
    for handled, name in enumerate(names, 1):
        assert next(feed).name == name
        resumed = [change.name for change in client.changes(share, cursor=feed.cursor)]
        assert resumed in (names[handled:], names[handled - 1 :])
    assert resumed == [] and list(feed) == []


def test_a_following_feed_waits(client: Client, folder: Folder, wire: Wire) -> None:
    feed, is_polling = client.changes(folder.share_id, cursor="latest", follow=True), Event()

    def note_poll(request: httpx.Request, forward: Forward) -> httpx.Response:
        if "wait" in request.url.params:
            is_polling.set()
        return forward(request)

    wire.intercept = note_poll
    with ThreadPoolExecutor() as pool:
        change = pool.submit(next, feed)
        was_polling = is_polling.wait(60)
        client.create_folder("new", folder)
        assert was_polling and change.result().new_path == "/Project/new"


def test_an_expired_feed_is_reset(client: Client, folder: Folder, wire: Wire) -> None:
    feed = client.changes(folder.share_id)
    expired = {"detail": "Expired.", "error": {"code": "CURSOR_EXPIRED", "history_replaced": True}}
    wire.intercept = lambda *_: httpx.Response(410, json=expired)
    with pytest.raises(scaidrive.CursorExpiredError) as raised:
        next(feed)
    assert raised.value.details["history_replaced"]
    wire.intercept = lambda *_: httpx.Response(200, content=b'{"id": "fld_1"}\n{"cur')
    with pytest.raises(scaidrive.NetworkError):
        list(feed.reset())
    assert feed.cursor is None
    wire.intercept = small_pages
    assert [item.id for item in feed.reset()] == [folder.id]
    client.rename(folder, "Renamed")
    assert [(change.change_type, change.name) for change in feed] == [("renamed", "Renamed")]


def test_the_feed_of_a_folder_token_follows_its_folder(
    client: Client, folder: Folder, other_share: str
) -> None:
    narrowed = client.narrow(folder)
    feed = narrowed.changes(cursor="latest")
    saved = feed.cursor
    client.move(folder, other_share)
    file = narrowed.upload(b"a", "a")
    expected = [("deleted", folder.id), ("created", folder.id), ("created", file.id)]
    for resumed in (narrowed.changes(cursor=saved, follow=True), feed):
        assert [(it.change_type, it.resource_id) for it in islice(resumed, 3)] == expected
    assert narrowed.search("absent", wait_for=saved, wait_seconds=60) == []
    listing = feed.reset()
    assert next(listing).id == folder.id
    later = narrowed.create_folder("later")
    assert file.id in [item.id for item in listing]
    assert [change.resource_id for change in feed] == [later.id]


def test_setting_the_cursor_repeats_a_failed_change(client: Client, share: str) -> None:
    feed = client.changes(share, cursor="latest")
    saved = feed.cursor
    for name in "ab":
        client.create_folder(name, share)
    assert next(feed).name == "a"
    feed.cursor = saved
    assert [change.name for change in feed] == ["a", "b"]


def test_the_feed_of_all_shares_is_reset(admin: Client, client: Client, folder: Folder) -> None:
    granted = admin.upload(b"a", "a", admin.create_share(folder.id))
    entry = {"principal_type": "user", "principal_id": client.me().id, "permissions": ["READ"]}
    admin.request("POST", f"/permissions/acl/file/{granted.id}", entry | {"ace_type": "allow"})
    feed = client.changes()
    assert {folder.id, granted.id} <= {item.id for item in feed.reset()}
    client.rename(folder, "Renamed")
    assert [it.name for it in feed if it.resource_id == folder.id] == ["Renamed"]


def test_a_version_from_a_replaced_history_conflicts(client: Client, share: str) -> None:
    file, other = (client.upload(b"a", name, share) for name in "ab")
    with pytest.raises(scaidrive.VersionConflictError):
        client.update(replace(file, version_id=other.version_id), b"b")
