"""Awkward sources, batches and arguments, with both clients."""

import asyncio
import gzip
import io
import subprocess
import tarfile
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import scaidrive
from scaidrive import AsyncClient, BatchError, Client, Folder, NotFoundError, Upload, _batch

Call = Callable[..., Any]


@pytest.fixture(params=["blocking", "async"])
def call(request: Any, client: Client, url: str, token: str) -> Iterator[Call]:
    """Calls a client's method by its name."""
    if request.param == "blocking":
        yield lambda method, *args, **kwargs: getattr(client, method)(*args, **kwargs)
        return
    loop, other = asyncio.new_event_loop(), AsyncClient(url, token)
    run = loop.run_until_complete
    yield lambda method, *args, **kwargs: run(getattr(other, method)(*args, **kwargs))
    run(other.close())
    loop.close()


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
        (BatchError, "`path` must be str", "upload_many", [Upload(b"", Path("b"))], share),
        (TypeError, "`name` must be str", "upload", b"", Path("b"), share),
        (TypeError, "`file` must be File", "update", file.id, b"2"),
        (TypeError, "`item` must be", "rename", file.id, "b"),
        (TypeError, "`item` must be", "move", file.id, share),
        (TypeError, "or its id", "read", None),
        (NotFoundError, "`find`", "read", "/a"),
        (NotFoundError, "`delete_share`", "delete", share),
        (NotFoundError, "`delete`", "purge", file),
        (scaidrive.NameConflictError, "case", "upload", b"", "A", share),
        (FileNotFoundError, "create it first", "download", file, tmp_path / "absent/a"),
    ]:
        with pytest.raises(error, match=text):
            call(*arguments)


def test_errors_about_identities_name_the_fix(admin: Client, url: str) -> None:
    for kind in (Client, AsyncClient):
        with pytest.raises(TypeError, match="`token` must be"):
            kind(url, None)
    with pytest.raises(NotFoundError, match="search="):
        admin.user("admin@scaidrive.local")
