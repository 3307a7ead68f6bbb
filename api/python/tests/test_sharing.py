"""Copies, links, grants and raw responses."""

import io
import secrets
import zipfile

import httpx
import pytest
from conftest import Call, Wire, break_off, scaidrived

import scaidrive
from scaidrive import Client, Folder


def test_a_copy_is_returned(call: Call, folder: Folder, other_share: str) -> None:
    file = call("upload", b"1", "a", folder)
    assert call("copy", file, folder, name="b").path == "/Project/b"
    with pytest.raises(scaidrive.NameConflictError):
        call("copy", file, folder)
    copy = call("copy", folder, other_share)
    assert isinstance(copy, Folder) and call("read", call("find", "/Project/b", copy)) == b"1"


def test_a_link_is_created_listed_and_revoked(call: Call, folder: Folder) -> None:
    link = call("create_link", folder.id, password="a long secret", max_downloads=2)
    assert (link.link_type, link.password_required, link.max_downloads) == ("DOWNLOAD", True, 2)
    assert link.url.startswith("http") and link.url not in repr(link)
    assert call("links", folder) == [link]
    call("revoke_link", link)
    assert [it.status.lower() for it in call("links", folder)] == ["revoked"]
    with pytest.raises(ValueError, match="non-empty"):
        call("create_link", folder, allowed_emails=[])


def test_a_folder_is_shared_and_unshared(client: Client, folder: Folder, url: str) -> None:
    email, file = f"{secrets.token_hex(8)}@example.com", client.upload(b"1", "a", folder)
    with Client(url, scaidrived("token", "--user", email, "--create")) as other:
        [grant] = client.share_with(folder, email, "reader")
        assert not grant.is_guest and other.read(file) == b"1"
        client.share_with(folder, [grant.principal_id], "uploader")
        other.upload(b"2", "b", folder)
        with pytest.raises(scaidrive.PermissionDeniedError):
            other.read(file)
        client.unshare(folder, grant)
        with pytest.raises(scaidrive.NotFoundError):
            other.upload(b"3", "c", folder)


def test_any_response_can_be_read(client: Client, folder: Folder, wire: Wire) -> None:
    file, path = client.upload(b"body", "a", folder), f"/folders/{folder.id}/content"
    with pytest.raises(scaidrive.ScaiDriveError, match="application/zip.*`request_raw`"):
        client.request("GET", path)
    archive = zipfile.ZipFile(io.BytesIO(b"".join(client.request_stream("GET", path))))
    assert archive.read(archive.namelist()[-1]) == b"body"
    batch = client.request_raw("POST", "/files/batch/download", {"file_ids": [file.id]})
    assert batch.content.endswith(b"}\nbody")
    report = f"/permissions/report/folder/{folder.id}"
    assert "python@example.com" in client.request_raw("GET", report, query={"format": "csv"}).text
    options = {"query": {"version": 1}, "headers": {"Range": "bytes=1-2"}}
    assert client.request_raw("GET", f"/files/{file.id}/content", **options).text == "od"
    wire.intercept = lambda *_: httpx.Response(200, content=break_off(b"half"))
    with pytest.raises(scaidrive.NetworkError, match="broke off"):
        list(client.request_stream("GET", path))
    wire.intercept = lambda *_: httpx.Response(200, html="<p>Another site</p>")
    with pytest.raises(scaidrive.ScaiDriveError, match="server's address"):
        client.request("GET", "/shares")


def test_a_path_is_accepted_as_the_reference_writes_it(call: Call, share: str, url: str) -> None:
    for prefix in ("/", "", "/api/v1/", "api/v1/", f"{url}/api/v1/"):
        assert call("request", "GET", f"{prefix}shares/{share}")["id"] == share
    with pytest.raises(ValueError, match="must be a route of"):
        call("request", "GET", "https://drive.example.com/api/v1/shares")
