"""Uploads and downloads of whole trees."""

import errno
import json
import os
import random
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import httpx
import pytest
from conftest import Call, Forward, Wire, break_off, scaidrived

import scaidrive
from scaidrive import (
    BatchError,
    Client,
    Folder,
    Progress,
    _batch,
    _durable,
    _folder_download,
    _names,
)

LARGE = random.Random(1).randbytes(3_000)
Tree = dict[str, bytes | None]
"""Contents by path. A folder has `None`."""


@pytest.fixture(autouse=True)
def small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (_batch, _folder_download):
        monkeypatch.setattr(module, "SMALL_FILE_BYTES", 1_000)
        monkeypatch.setattr(module, "REQUEST_FILES", 10)


def write(root: Path, tree: Tree) -> Path:
    for number, (path, content) in enumerate(tree.items()):
        (root / path if content is None else (root / path).parent).mkdir(0o777, True, True)
        if content is not None:
            (root / path).write_bytes(content)
            os.utime(root / path, (0, 1_500_000_000.5 + number))
    return root


def read(root: Path) -> Tree:
    return {
        path.relative_to(root).as_posix(): path.read_bytes() if path.is_file() else None
        for path in root.rglob("*")
    }


def metadata(root: Path) -> dict[Path, tuple[int, int]]:
    files = {path.relative_to(root): path.stat() for path in root.rglob("*") if path.is_file()}
    return {path: (status.st_mtime_ns, status.st_mode) for path, status in files.items()}


def failures(transfer: Callable[..., Any], *arguments: Any, **options: Any) -> dict[str, type]:
    with pytest.raises(BatchError) as raised:
        transfer(*arguments, **options)
    assert not raised.value.files.keys() & raised.value.errors.keys()
    return {path: type(error) for path, error in raised.value.errors.items()}


def test_a_tree_arrives_whole(call: Call, folder: Folder, tmp_path: Path) -> None:
    tree: Tree = {f"many/{n}": b"%d\n" % n for n in range(21)}
    tree |= {"a/b/large": LARGE, "a/é\u2028.sh": b"x", "a/zero": b"", "a/c/empty": None, "e": None}
    source, copy = write(tmp_path / "source", tree), tmp_path / "new/copy"
    for name in ("a/b/large", "a/é\u2028.sh"):
        (source / name).chmod((source / name).stat().st_mode | 0o111)
    sizes = {path: len(content) for path, content in tree.items() if content is not None}
    for arguments in (("upload_folder", source, folder), ("download_folder", folder, copy)):
        seen: list[Progress] = []
        files = call(*arguments, progress=seen.append)
        assert {path: file.size for path, file in files.items()} == sizes
        done = [(it.files_done, it.bytes_done) for it in seen]
        assert done == sorted(done) and len(set(done)) == 6 and done[0] == (0, 0)
        assert done[-1] == (24, sum(sizes.values())) == (seen[0].files_total, seen[0].bytes_total)
    assert read(copy) == read(source) and metadata(copy) == metadata(source)
    assert (copy / "a").stat().st_mtime == (copy / "a/zero").stat().st_mtime


def test_only_changed_files_travel_and_in_batches(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    tree: Tree = {f"d/{n}": b"old" for n in range(10)} | {"large": LARGE}
    source, copy = write(tmp_path / "source", tree), tmp_path / "copy"

    def transfer() -> list[str]:
        wire.clear()
        client.upload_folder(source, share)
        client.download_folder(share, copy)
        assert read(copy) == read(source) and metadata(copy) == metadata(source)
        return [path.rpartition("/")[2] for path in wire.paths if "batch" in path or "cont" in path]

    assert transfer() == ["batch", "batch", "download", "content"]
    assert transfer() == []
    write(source, {f"d/{n}": b"new" for n in range(10)})
    assert transfer() == ["batch", "download"]
    for name in ("d/0", "large"):
        os.utime(source / name, (0, 1_000))
        (source / name).chmod((source / name).stat().st_mode | 0o111)
    assert transfer() == ["batch"]
    assert [client.find(path, share).version for path in ("/d/0", "/large")] == [2, 1]


@pytest.mark.parametrize("content", [b"small", LARGE], ids=["small", "large"])
def test_an_upload_replaces_only_the_listed_version(
    client: Client, share: str, tmp_path: Path, content: bytes
) -> None:
    theirs = client.upload(b"theirs", "PLAN", client.create_folder("D", share))
    write(tmp_path, {"d/plan": content, "other": b""})
    assert failures(client.upload_folder, tmp_path, share, overwrite=False) == {
        "d/plan": scaidrive.NameConflictError
    }

    def edit(progress: Progress) -> None:
        if progress.files_done == progress.bytes_done == 0:
            client.update(theirs, b"theirs, again")

    assert failures(client.upload_folder, tmp_path, share, progress=edit) == {
        "d/plan": scaidrive.VersionConflictError
    }
    assert client.read(theirs) == b"theirs, again"
    assert client.upload_folder(tmp_path, share)["d/plan"].id == theirs.id
    assert client.read(theirs) == content


def test_bad_items_of_an_upload_fail_alone(client: Client, share: str, tmp_path: Path) -> None:
    names = ["good", "a:b", "A", "a", "ß", "ss", "\udcff", "gone", "swapped", "taken/x"]
    names += ["d/x", "D/y", ".scaidrive-0123456789abcdef.part"]
    write(tmp_path, dict.fromkeys(names, b"1"))
    client.upload(b"", "taken", share)

    def disturb(progress: Progress) -> None:
        if progress.files_done == 0:
            (tmp_path / "gone").unlink()
            (tmp_path / "swapped").unlink()
            (tmp_path / "swapped").symlink_to("good")

    assert failures(client.upload_folder, tmp_path, share, progress=disturb) == {
        **dict.fromkeys(["A", "a", "d", "D", "taken/x"], scaidrive.NameConflictError),
        "a:b": scaidrive.ValidationError,
        "\udcff": UnicodeEncodeError,
        "gone": FileNotFoundError,
        "swapped": OSError,
    }
    assert sorted(item.name for item in client.walk(share)) == ["good", "ss", "taken", "ß"]
    exact = client.create_share(secrets.token_hex(8), name_policy="any")
    files = client.upload_folder(tmp_path, exact, exclude=lambda path: path.name not in "aAdx")
    assert sorted(files) == ["A", "a", "d/x"]


def test_links_and_pipes_are_listed_as_skipped(client: Client, share: str, tmp_path: Path) -> None:
    write(tmp_path, {"d": None})
    (tmp_path / "d/link").symlink_to(tmp_path)
    os.mkfifo(tmp_path / "pipe")
    with pytest.warns(UserWarning, match="2 symbolic links or special files"):
        assert client.upload_folder(tmp_path, share).skipped == ("pipe", "d/link")
    assert [item.path for item in client.walk(share)] == ["/d"]


def test_limited_tokens_move_trees(client: Client, folder: Folder, tmp_path: Path) -> None:
    source = write(tmp_path / "source", {"a/small": b"1", "a/large": LARGE, "a/empty": None})
    client.narrow(folder, permissions=["CREATE"]).upload_folder(source)
    assert len(client.narrow(folder).upload_folder(source)) == 2
    client.narrow(folder, permissions=["READ"]).download_folder(None, tmp_path / "copy")
    assert read(tmp_path / "copy") == read(source)


def test_a_download_follows_no_link_and_deletes_nothing(
    client: Client, share: str, tmp_path: Path
) -> None:
    names = ["folder-link/x", "file-link", "file/x", "folder", "good"]
    client.upload_folder(write(tmp_path / "source", dict.fromkeys(names, b"new")), share)
    outside = write(tmp_path / "outside", {"x": b"old"})
    copy = write(tmp_path / "copy", {"file": b"old", "folder": None, "good": b"old", "own": b"old"})
    (copy / "folder-link").symlink_to(outside)
    (copy / "file-link").symlink_to(outside / "x")
    (copy / "good").chmod(0o640)
    before = read(copy)
    assert failures(client.download_folder, share, copy) == {
        **dict.fromkeys(["folder-link", "file"], FileExistsError),
        **dict.fromkeys(["file-link", "folder"], ValueError),
    }
    assert read(outside) == {"x": b"old"} and read(copy) == before | {"good": b"new"}
    assert (copy / "good").stat().st_mode & 0o777 == 0o640


def rewrite(wire: Wire, suffix: str, change: Callable[[bytes], Any]) -> None:
    """Changes the responses of one route."""

    def intercept(request: httpx.Request, forward: Forward) -> httpx.Response:
        response = forward(request)
        if not request.url.path.endswith(suffix):
            return response
        return httpx.Response(response.status_code, content=change(response.read()))

    wire.intercept = intercept


def test_a_name_cannot_leave_the_target(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    client.upload_many([scaidrive.Upload(b"", it) for it in ("1", "2", "3/x", "good")], share)
    names = {"1": "../out", "2": str(tmp_path / "out"), "3": ".."}

    def rename(body: bytes) -> bytes:
        for old, new in names.items():
            body = body.replace(b'"name":"%b"' % old.encode(), f'"name":{json.dumps(new)}'.encode())
        return body

    rewrite(wire, "/snapshot", rename)
    assert list(failures(client.download_folder, share, tmp_path / "copy").values()) == [
        ValueError
    ] * 3
    assert read(tmp_path) == {"copy": None, "copy/good": b""}
    for name in ("..\\out", "C:out", "nul.txt", "dot."):
        _names.check_local_name(name, "linux")
        with pytest.raises(ValueError, match="not a valid name"):
            _names.check_local_name(name, "win32")


def test_names_clash_only_on_a_disk_that_ignores_case(
    client: Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    share = client.create_share(secrets.token_hex(8), name_policy="any")
    source = write(tmp_path / "source", {"a": b"1", "A": b"2", "b": b"3"})
    client.upload_folder(source, share)
    client.download_folder(share, tmp_path / "exact")
    assert read(tmp_path / "exact") == read(source)
    monkeypatch.setattr(_folder_download, "_is_same_name", lambda *_: True)
    assert failures(client.download_folder, share, tmp_path / "folded").keys() == {"a", "A"}
    assert read(tmp_path / "folded") == {"b": b"3"}


def test_corruption_is_reported(client: Client, share: str, wire: Wire, tmp_path: Path) -> None:
    source = write(tmp_path / "source", {"a": b"first", "b": b"second"})
    client.upload_folder(source, share)
    rewrite(wire, "/download", lambda body: body.replace(b"first", b"FIRST"))
    assert failures(client.download_folder, share, tmp_path / "copy") == {
        "a": scaidrive.IntegrityError
    }
    assert read(tmp_path / "copy") == {"b": b"second"}

    def corrupt(request: httpx.Request, forward: Forward) -> httpx.Response:
        request.stream = httpx.ByteStream(request.content.replace(b"first", b"FIRST"))
        return forward(request)

    other = client.create_folder("other", share)
    wire.intercept = corrupt
    assert failures(client.upload_folder, source, other) == {"a": scaidrive.IntegrityError}


def test_a_broken_batch_continues_with_single_files(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    source = write(tmp_path / "source", {"a": b"first", "b": b"second", "c": b"third"})
    client.upload_folder(source, share)
    rewrite(wire, "/download", lambda body: break_off(body[: body.index(b"econd")]))
    client.download_folder(share, tmp_path / "copy")
    assert read(tmp_path / "copy") == read(source)


def test_an_unavailable_file_fails_alone_but_an_outage_ends_the_call(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    files = client.upload_folder(write(tmp_path / "source", {"a": LARGE, "b": LARGE}), share)
    failing = [f"{files['a'].id}/content"]
    wire.intercept = lambda request, forward: (
        httpx.Response(503, headers={"Retry-After": "60"})
        if request.url.path.endswith(tuple(failing))
        else forward(request)
    )
    assert failures(client.download_folder, share, tmp_path / "copy") == {
        "a": scaidrive.UnavailableError
    }
    assert read(tmp_path / "copy") == {"b": LARGE}
    failing.append("/users/me")
    with pytest.raises(scaidrive.UnavailableError):
        client.download_folder(share, tmp_path / "copy")


def test_changes_during_a_download_mix_and_lose_nothing(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    tree: Tree = dict.fromkeys(["edited", "grown", "deleted", "mine"], b"old")
    files, copy = client.upload_folder(write(tmp_path / "source", tree), share), tmp_path / "copy"

    def change(request: httpx.Request, forward: Forward) -> httpx.Response:
        if request.url.path.endswith("/download"):
            client.update(files["edited"], b"new")
            client.update(files["grown"], bytes(2 << 20))
            client.delete(files["deleted"])
            write(copy, {"mine": b"mine"})
        return forward(request)

    wire.intercept = change
    with pytest.raises(BatchError) as raised:
        client.download_folder(share, copy)
    assert raised.value.errors.keys() == {"deleted", "mine"}
    assert [file.version for file in raised.value.files.values()] == [2, 2]
    assert read(copy) == {"edited": b"new", "grown": bytes(2 << 20), "mine": b"mine"}


def test_an_error_in_the_progress_function_ends_the_call(
    call: Call, share: str, tmp_path: Path
) -> None:
    def stop(progress: Progress) -> None:
        if progress.bytes_done and not progress.files_done:
            raise KeyError("stop")

    source = write(tmp_path / "source", {"a": LARGE + share.encode()})
    with pytest.raises(KeyError):
        call("upload_folder", source, share, progress=stop)
    call("upload_folder", source, share)
    with pytest.raises(KeyError):
        call("download_folder", share, tmp_path / "copy", progress=stop)
    assert read(tmp_path / "copy") == {}


def test_an_item_below_a_hidden_folder_is_reported(
    client: Client, folder: Folder, url: str, tmp_path: Path
) -> None:
    client.upload_folder(write(tmp_path / "source", {"hidden/inner/a": b"", "b": b""}), folder)
    hidden, email = client.find("/Project/hidden", folder), f"{secrets.token_hex(8)}@example.com"
    body = {"inherit_from_parent": False, "copy_inherited": False}
    client.request("PUT", f"/permissions/acl/folder/{hidden.id}/inheritance", body)
    with Client(url, scaidrived("token", "--user", email, "--create")) as other:
        for item in (folder, *client.children(hidden)):
            client.share_with(item, email, "reader")
        assert failures(other.download_folder, folder, tmp_path / "copy") == {
            "…/inner": scaidrive.PermissionDeniedError
        }
    assert read(tmp_path / "copy") == {"b": b""}


def test_unchanged_files_are_sent_while_the_server_has_lost_content(
    client: Client, share: str, wire: Wire, tmp_path: Path
) -> None:
    client.upload_folder(write(tmp_path, {"a": b"1"}), share)
    rewrite(wire, "/manifest", lambda body: b'{"is_lost":false,' + body[1:])
    wire.clear()
    assert client.upload_folder(tmp_path, share)["a"].version == 1
    assert "/files/batch" in wire.paths


def test_content_that_is_not_durable_replaces_nothing(
    client: Client, share: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [str(number) for number in range(_durable.GROUP_MIN)]
    client.upload_folder(write(tmp_path / "source", dict.fromkeys(names, b"new")), share)
    copy = write(tmp_path / "copy", old := dict.fromkeys(names, b"old"))
    libc = Mock(syncfs=Mock(return_value=-1))
    monkeypatch.setattr(_durable, "_libc_with_syncfs", lambda: libc)
    monkeypatch.setattr(_durable, "_file_system_type", lambda *_: 0xEF53)
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(errno.EIO, "failed")))
    with pytest.raises(OSError, match="failed"):
        client.download_folder(share, copy)
    assert read(copy) == old and libc.syncfs.call_count == 1
