"""Awkward sources, batches and arguments, with both clients."""

import gzip
import io
import subprocess
import tarfile
import warnings
from pathlib import Path

import pytest
from conftest import Call

import scaidrive
from scaidrive import AsyncClient, BatchError, Client, Folder, NotFoundError, Upload, _batch


def test_a_resource_of_none_gives_no_token_for_everything(call: Call, share: str) -> None:
    for arguments in (["narrow"], ["act_for", "ann@example.com"]):
        with pytest.raises(TypeError, match='pass "all"'):
            call(*arguments, None)
    for resource in ([], ["all"], [share]):
        assert call("narrow", *resource) is not None


def test_only_a_partly_read_file_causes_a_warning(call: Call, share: str) -> None:
    source = io.BytesIO(b"head\nbody")
    source.readline()
    with pytest.warns(UserWarning, match="at byte 5"):
        assert call("upload", source, "a", share).size == 9
    with warnings.catch_warnings():
        warnings.simplefilter("error", UserWarning)
        assert call("upload", source, "b", share).size == 9


def test_streamed_archives_are_uploaded(call: Call, share: str) -> None:
    member = tarfile.TarInfo("a")
    member.size = 4
    with tarfile.open(fileobj=io.BytesIO(member.tobuf() + b"body"), mode="r|") as archive:
        file = call("upload", archive.extractfile(archive.next()), "a", share)
    assert call("read", file) == b"body"
    with subprocess.Popen(["sh", "-c", "echo zip | gzip"], stdout=subprocess.PIPE) as process:
        file = call("update", file, gzip.GzipFile(fileobj=process.stdout))
    assert call("read", file) == b"zip\n"


def test_a_used_source_does_not_empty_a_file(call: Call, share: str) -> None:
    file = call("upload", b"old", "a", share)
    with subprocess.Popen(["echo", "new"], stdout=subprocess.PIPE) as process:
        for source in ((part for part in [b"new"]), iter([b"new"]), process.stdout):
            with pytest.raises(scaidrive.NameConflictError):
                call("upload", source, "a", share)
            with pytest.raises(ValueError, match="exhausted"):
                call("update", file, source)
    assert call("read", file) == b"old"
    assert call("update", file, (part for part in ())).size == 0


@pytest.mark.parametrize("small_bytes", [0, 10])
def test_two_spellings_are_not_stored_as_one_file(
    call: Call, folder: Folder, small_bytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_batch, "SMALL_FILE_BYTES", small_bytes)
    paths = ["d/É", "d/é", "D/É", "d/E\u0301"]
    uploads = [Upload(b"1", path, attributes={"n": n}) for n, path in enumerate(paths)]
    for _ in range(2):
        with pytest.raises(BatchError, match=r"3 failed and 1 stored.*case") as raised:
            call("upload_many", uploads, folder)
        assert call("file", raised.value.files["d/É"]).attributes == {"n": 0}
    exact = call("create_share", folder.id, name_policy="any")
    assert len({file.id for file in call("upload_many", uploads, exact).values()}) == 4


def test_a_malformed_entry_fails_alone(call: Call, share: str) -> None:
    values = {"list": [1], "map": {}, "huge": 10**400, "good": 1, "text": "\udcff"}
    uploads = [Upload(b"1", path, attributes={"a": value}) for path, value in values.items()]
    truncated = gzip.GzipFile(fileobj=io.BytesIO(gzip.compress(b"1")[:-4]))
    with pytest.raises(BatchError, match="5 failed and 1 stored") as raised:
        call("upload_many", [*uploads, Upload(truncated, "truncated")], share)
    assert list(raised.value.files) == ["good"]


def test_a_search_waits_for_several_files(call: Call, share: str) -> None:
    files = call("upload_many", [Upload(b"zebra %d" % n, f"{n}.txt") for n in range(8)], share)
    for awaited in (files, list(files.values()), []):
        assert len(call("search", "zebra", within=share, wait_for=awaited, wait_seconds=60)) == 8


def test_errors_name_the_fix(call: Call, share: str, tmp_path: Path) -> None:
    file = call("upload", b"1", "a", share)
    for error, text, *arguments in [
        (BatchError, "`path` must be str", "upload_many", [Upload(b"", 5)], share),
        (TypeError, "`name` must be str", "upload", b"", Path("b"), share),
        (TypeError, "`file` must be File", "update", file.id, b"2"),
        (TypeError, "`item` must be", "rename", file.id, "b"),
        (TypeError, "`item` must be", "move", file.id, share),
        (TypeError, "or its id", "read", None),
        (NotFoundError, "`find`", "read", "/a"),
        (NotFoundError, "`find`", "read", "README"),
        (IsADirectoryError, "`upload_folder`", "upload", tmp_path, "b", share),
        (NotADirectoryError, "`upload`", "upload_folder", __file__, share),
        (FileNotFoundError, "absent", "upload_folder", tmp_path / "absent", share),
        (NotFoundError, "`delete_share`", "delete", share),
        (NotFoundError, "`delete`", "purge", file),
        (scaidrive.NameConflictError, "case", "upload", b"", "A", share),
        (FileNotFoundError, "create it first", "download", file, tmp_path / "absent/a"),
    ]:
        with pytest.raises(error, match=text):
            call(*arguments)


def test_the_wrong_kind_of_item_is_a_type_error(call: Call, folder: Folder, tmp_path: Path) -> None:
    file = call("upload", b"1", "a", folder)
    for text, *arguments in [
        ("`download_folder`", "download", folder, tmp_path / "a"),
        ("`download_folder`", "read", folder.id),
        ("not a share", "versions", folder.share_id),
        ("`download`", "download_folder", file, tmp_path / "a"),
        ("not a file", "folder", file),
        ("not a file", "upload", b"", "b", file),
        ("not a folder", "share_members", folder),
        ("not a user", "group", call("me").id),
        ("`shares` lists names", "upload", b"", "b", "Projects"),
        ("`shares` lists names", "upload_folder", tmp_path, "Projects"),
        ("`shares` lists names", "find", "/a", "Projects"),
        ("`shares` lists names", "share", "Projects"),
        ("`shares` lists names", "changes", "Projects"),
        ("`shares` lists names", "narrow", "Projects"),
        ("`shares` lists names", "empty_trash", "Projects"),
        ("`shares` lists names", "copy_many", [file], "Projects"),
        ("`shares` lists names", "create_link", "Projects"),
        ("`find` looks up a path", "move", file, "/Project"),
        ("`groups` lists names", "share_with", folder, "Staff", "reader"),
    ]:
        with pytest.raises(TypeError, match=text):
            call(*arguments)
    assert list(tmp_path.iterdir()) == []


def test_errors_about_identities_name_the_fix(admin: Client, url: str) -> None:
    for kind in (Client, AsyncClient):
        with pytest.raises(TypeError, match="`token` must be"):
            kind(url, None)
    with pytest.raises(NotFoundError, match="search="):
        admin.user("admin@scaidrive.local")
    with pytest.raises(NotFoundError, match="`groups`"):
        admin.group("Staff")
