"""Chunking, uploads and downloads."""

import gc
import hashlib
import io
import random
import weakref
from pathlib import Path

import httpx
import pytest
from conftest import Forward, Wire, break_off

import scaidrive
from scaidrive import Client, Folder, _upload

MB = 1_000_000


def noise(seed: int, size: int) -> bytes:
    return random.Random(seed).randbytes(size)


def test_chunks_are_those_of_the_server(client: Client, folder: Folder, wire: Wire) -> None:
    content = noise(2, 5 * MB) + bytes(2 * MB) + noise(3, 300_001)
    empty = client.upload(b"", "by the server", folder)
    assert client.read(empty) == b""
    client.request("PUT", f"/files/{empty.id}/content", content)
    wire.clear()
    copy = client.upload(content, "by the client", folder)
    assert wire.sent < 5_000
    assert copy.checksum_sha256 == hashlib.sha256(content).hexdigest()
    assert client.read(copy) == content


@pytest.mark.parametrize("seed", range(4))
def test_random_edits_send_little_more_than_their_size(
    client: Client, folder: Folder, wire: Wire, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Small limits make these files take the paths of very large ones.
    monkeypatch.setattr(_upload, "DECLARED_CHUNKS_MAX", 5)
    monkeypatch.setattr(_upload, "SIGNED_BLOCKS_MAX", 200)
    monkeypatch.setattr(_upload, "BATCH_BYTES", MB)
    rng = random.Random(100 + seed)
    content = bytearray(rng.randbytes(4 * MB))
    file = client.upload(bytes(content), "disk.img", folder)
    added = 0
    for start in (rng.randrange(3 * MB), rng.randrange(3 * MB), 0, 5 * MB):
        new = rng.randbytes(rng.choice([0, 1, 50_000]))
        content[start : start + rng.choice([0, 1, 50_000, 400_000])] = new
        added += len(new)
    wire.clear()
    file = client.update(file, io.BytesIO(content))
    assert wire.sent < added + 40_000
    assert file.version == 2 and client.read(file) == content


def test_a_version_with_fixed_chunks_is_reused(
    client: Client, folder: Folder, wire: Wire, tmp_path: Path
) -> None:
    content, size = noise(4, 2 << 20), 1 << 20
    request = {"share_id": folder.share_id, "file_name": "a", "file_size": 2 * size}
    session = client.request("POST", "/uploads", request | {"chunk_size": size})["session_id"]
    for index in range(2):
        client.request("PUT", f"/uploads/{session}/chunks/{index}", content[index * size :][:size])
    file = client.file(client.request("POST", f"/uploads/{session}/complete")["id"])
    (tmp_path / "a").write_bytes(content)
    wire.clear()
    client.download(file, tmp_path / "a")
    client.update(file, b"new" + content)
    assert wire.sent + wire.received < 60_000
    assert client.read(file) == b"new" + content


@pytest.mark.parametrize("settings", [{"conflict_resolution": "CLIENT_WINS"}, {"max_versions": 1}])
def test_a_concurrent_edit_is_not_overwritten(client: Client, share: str, settings: dict) -> None:
    client.request("PATCH", f"/shares/{share}", {"settings": settings})
    file = client.upload(noise(5, 9_000), "plan.txt", share)
    client.update(client.update(file, b"theirs"), b"theirs, again")
    with pytest.raises(scaidrive.VersionConflictError) as raised:
        client.update(file, noise(5, 9_000) + b"mine")
    assert raised.value.details["conflict"]["resource_id"] == file.id
    with pytest.raises(scaidrive.NameConflictError):
        client.upload(b"mine", "plan.txt", share)
    assert client.read(file) == b"theirs, again"


def test_a_source_that_changes_is_not_stored(client: Client, folder: Folder, wire: Wire) -> None:
    source = io.BytesIO(noise(6, 1_000))

    def edit_source(request: httpx.Request, forward: Forward) -> httpx.Response:
        source.getbuffer()[:4] = b"edit"
        return forward(request)

    wire.intercept = edit_source
    with pytest.raises(scaidrive.IntegrityError):
        client.upload(source, "a", folder)
    with pytest.raises(scaidrive.ApiError, match="EXPIRED"):
        client.request("GET", wire.paths[-1])
    assert list(client.children(folder)) == []


def test_plain_chunks_replace_a_failing_delta(client: Client, folder: Folder, wire: Wire) -> None:
    file = client.upload(noise(7, 9_000), "a", folder)
    wire.intercept = lambda request, forward: (
        httpx.Response(503) if request.url.path.endswith("/delta") else forward(request)
    )
    assert client.read(client.update(file, noise(7, 9_000) + b"!")) == noise(7, 9_000) + b"!"
    assert any(path.endswith("/delta") for path in wire.paths)


def test_a_download_reuses_and_replaces_the_local_file(
    client: Client, folder: Folder, wire: Wire, tmp_path: Path
) -> None:
    content, local = noise(8, 6 * MB), tmp_path / "disk.img"
    file = client.download(client.upload(content, "disk.img", folder).id, local)
    assert local.read_bytes() == content
    local.chmod(0o600)
    edited = content[:MB] + b"inserted" + content[MB:]
    client.update(file, edited)
    wire.clear()
    assert client.download(file, local).version == 2
    assert wire.received < 1.5 * MB
    assert local.read_bytes() == edited and local.stat().st_mode & 0o777 == 0o600
    assert client.read(file, version=1) == content


@pytest.mark.parametrize("fault", ["corrupt response", "local edit"])
def test_a_failed_download_leaves_the_local_file(
    client: Client, folder: Folder, wire: Wire, tmp_path: Path, fault: str
) -> None:
    file, local = client.upload(b"remote", "a", folder), tmp_path / "a"
    local.write_bytes(b"mine")

    def disturb(request: httpx.Request, forward: Forward) -> httpx.Response:
        if request.url.path.endswith("/content"):
            if fault == "corrupt response":
                return httpx.Response(206, content=b"remotE")
            local.write_bytes(b"mine, edited")
        return forward(request)

    wire.intercept = disturb
    with pytest.raises(scaidrive.IntegrityError):
        client.download(file, local)
    assert local.read_bytes().startswith(b"mine") and list(tmp_path.iterdir()) == [local]


def test_objects_stay_usable_after_a_move_to_another_share(
    client: Client, folder: Folder, other_share: str
) -> None:
    file, loose = client.upload(b"a", "a", folder), client.upload(b"b", "b", folder.share_id)
    client.move(folder, other_share)
    file = client.update(file, b"lighthouse")
    added = [client.upload(b"c", "c", folder), client.create_folder("d", folder)]
    expected = {item.id for item in [file, client.move(loose, folder), *added]}
    assert {item.id for item in client.walk(folder)} == expected
    assert {item.id for item in client.children(folder)} == expected
    options = {"within": folder, "wait_for": file, "wait_seconds": 60}
    assert [result.id for result in client.search("lighthouse", **options)] == [file.id]
    assert [passage.file_id for passage in client.passages("lighthouse", **options)] == [file.id]


def test_a_range_survives_a_break_and_a_proxy_that_ignores_it(
    client: Client, folder: Folder, wire: Wire
) -> None:
    file, served = client.upload(content := noise(9, 2 * MB), "a", folder), []

    def disturb(request: httpx.Request, forward: Forward) -> httpx.Response:
        if not request.url.path.endswith("/content"):
            return forward(request)
        served.append(request)
        return httpx.Response(200, content=content if served[1:] else break_off(b"junk"))

    wire.intercept = disturb
    assert b"".join(client.stream(file, offset=1_100_000, length=9)) == content[1_100_000:][:9]


def test_a_sent_body_is_freed_at_once(client: Client, folder: Folder, wire: Wire) -> None:
    requests: list[weakref.ref[httpx.Request]] = []

    def watch(request: httpx.Request, forward: Forward) -> httpx.Response:
        requests.append(weakref.ref(request))
        return forward(request)

    wire.intercept = watch
    gc.disable()
    try:
        client.upload(noise(10, 1_000), "a", folder)
        assert [request() for request in requests] == [None] * 3
    finally:
        gc.enable()
