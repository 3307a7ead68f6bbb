"""Streamed reads and writes, and batches."""

import io
import os
import pickle
import random
import subprocess
import tempfile
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import httpx
import pytest
from conftest import Forward, Wire

import scaidrive
from scaidrive import Client, Folder, Upload, _batch, _download, _source


@pytest.mark.parametrize("kind", ["TemporaryFile", "NamedTemporaryFile", "SpooledTemporaryFile"])
def test_a_freshly_written_file_is_uploaded(client: Client, folder: Folder, kind: str) -> None:
    with getattr(tempfile, kind)() as source:
        source.write(b"one")
        file = client.upload(source, "a", folder)
        source.write(b" two")
        assert client.read(client.update(file, source)) == b"one two"
        source.seek(0)
        source.read(1)
        source.write(b"NE")
        with pytest.warns(UserWarning, match="from its start"):
            files = client.upload_many([Upload(source, "b")], folder)
        assert client.read(files["b"]) == b"oNE two"


def test_pipes_and_iterables_are_uploaded(
    client: Client, folder: Folder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_source, "SPOOL_MEMORY_BYTES", 4)
    with subprocess.Popen(["echo", "piped"], stdout=subprocess.PIPE) as process:
        file = client.upload(process.stdout, "a", folder)
    assert client.read(file) == b"piped\n"
    assert client.read(client.update(file, iter([b"one", b"", b"two", b"!"]))) == b"onetwo!"


def test_a_broken_source_stores_nothing(client: Client, folder: Folder) -> None:
    def breaks_off() -> Iterator[bytes]:
        yield b"half"
        raise ValueError("the source broke")

    for source in (breaks_off(), ["text"], [b"a", None], 5):
        with pytest.raises(ValueError, match="the source"):
            client.upload(source, "a", folder)
    assert list(client.children(folder)) == []


def test_a_stream_reads_one_version_on_demand(
    client: Client, folder: Folder, wire: Wire, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_download, "RANGE_BYTES", 1)
    content = random.Random(30).randbytes(1_500_000)
    file = client.upload(content, "a", folder)
    pieces = client.stream(file)
    first = next(pieces)
    assert wire.received < len(first) + 20_000 < len(content)
    client.update(file, b"")
    assert first + b"".join(pieces) == content and list(client.stream(file)) == []
    for offset, length in [(5, 0), (len(first) - 1, 2), (1_499_999, 9), (9, None), (9**9, None)]:
        pieces = client.stream(file, version=1, offset=offset, length=length)
        assert b"".join(pieces) == content[offset:][:length]


@pytest.fixture(params=[b"small", b"too large for a batch"])
def content(request: Any, monkeypatch: pytest.MonkeyPatch) -> bytes:
    monkeypatch.setattr(_batch, "SMALL_FILE_BYTES", 10)
    return request.param


def test_files_are_never_replaced(client: Client, folder: Folder, content: bytes) -> None:
    time, narrowed = datetime(2020, 1, 2, tzinfo=timezone.utc), client.narrow(folder)
    for attempt, path in enumerate(["é/b/c", "é/b/c", "e\u0301/B/C"], 1):
        upload = Upload(content, path, attributes={"n": attempt}, client_modified_at=time)
        file = narrowed.upload_many([Upload(b"", "é/empty"), upload])[path]
        assert (file.path, file.version, client.read(file)) == ("/Project/é/b/c", 1, content)
        assert (file.attributes, file.client_modified_at) == ({"n": attempt}, time)
    for edited in (content + b"!", content.upper()):
        with pytest.raises(scaidrive.BatchError, match="NAME_CONFLICT"):
            narrowed.upload_many([Upload(edited, "é/b/c")])


def test_a_token_without_read_adds_files(client: Client, folder: Folder, content: bytes) -> None:
    dropper = client.narrow(folder, permissions=["CREATE"])
    dropper.upload_many([Upload(content, "a/b"), Upload(content, "a/c")])
    assert sorted(item.name for item in client.walk(folder)) == ["a", "b", "c"]


def test_failed_files_do_not_stop_the_others(
    client: Client, folder: Folder, content: bytes, tmp_path: Path
) -> None:
    expected = {
        "Project": scaidrive.NameConflictError,
        "x" * 300: scaidrive.ValidationError,
        "../a": ValueError,
        "\udcff": UnicodeEncodeError,
    }
    uploads = [Upload(content, path) for path in [*expected, "good"]]
    with pytest.raises(scaidrive.BatchError, match="5 failed and 1 stored") as raised:
        client.upload_many([Upload(tmp_path / "absent", "absent"), *uploads], folder.share_id)
    error = pickle.loads(pickle.dumps(raised.value))
    assert isinstance(error.errors.pop("absent"), FileNotFoundError)
    assert {path: type(cause) for path, cause in error.errors.items()} == expected
    assert client.read(error.files["good"]) == content


def test_a_batch_takes_paths_and_empty_folders(client: Client, share: str, tmp_path: Path) -> None:
    (tmp_path / "a/empty").mkdir(parents=True)
    (tmp_path / "a/b").write_bytes(b"b")
    uploads = [Upload(path, path.relative_to(tmp_path)) for path in tmp_path.rglob("*")]
    uploads.append(Upload(b"", "c/d/", attributes={"n": 1}))
    for _ in range(2):
        assert list(client.upload_many(uploads, share)) == ["a/b"]
    assert sorted(it.path for it in client.walk(share)) == ["/a", "/a/b", "/a/empty", "/c", "/c/d"]
    assert client.find("/c/d", share).attributes == {"n": 1}
    with pytest.raises(scaidrive.BatchError, match="`upload_folder`"):
        client.upload_many([Upload(tmp_path / "a", "alone")], share)


def test_files_keep_their_dates(client: Client, share: str, content: bytes, tmp_path: Path) -> None:
    local, copy = tmp_path / "a", tmp_path / "b"
    local.write_bytes(content)
    os.utime(local, ns=(0, 1_577_923_200_123_456_789))
    time = datetime(2020, 1, 2, 0, 0, 0, 123_000, timezone.utc)
    with open(local, "rb") as stream:
        files = [
            client.upload(local, "path", share),
            client.upload(stream, "stream", share),
            client.update(client.upload(b"", "updated", share), str(local)),
            client.upload_many([Upload(local, "batch")], share)["batch"],
        ]
    assert [file.client_modified_at for file in files] == [time] * 4
    for _ in ("new", "equal"):
        client.download(files[0], copy)
        assert copy.stat().st_mtime_ns == 1_577_923_200_123_000_000
        os.utime(copy)
    given = time.replace(year=2001)
    assert client.update(files[0], local, client_modified_at=given).client_modified_at == given
    assert client.upload(iter([content]), "spooled", share).client_modified_at is None


@pytest.mark.parametrize("keeps_time", [False, True])
def test_a_file_that_changes_while_it_is_read_is_not_stored(
    client: Client,
    share: str,
    content: bytes,
    tmp_path: Path,
    keeps_time: bool,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(_source, "CLOCK_STEP_NS", 2**63 if keeps_time else 0)
    # The server has the old content, so that a session would not read it again.
    client.upload(content, "old", share)
    (local := tmp_path / "a").write_bytes(content)
    os.utime(local, (1, 1))

    class Edited(io.FileIO):
        def read(self, size: int = -1) -> bytes:
            if not (part := super().read(size)) and size:
                local.write_bytes(content.upper())
                os.utime(local, (1, 1 if keeps_time else 2))
            return part

    with Edited(local) as source, pytest.raises(scaidrive.BatchError, match="changed"):
        client.upload_many([Upload(source, "a")], share)
    assert [item.name for item in client.children(share)] == ["old"]


def test_a_repeated_batch_takes_effect_once(client: Client, share: str, wire: Wire) -> None:
    def lose_first_response(request: httpx.Request, forward: Forward) -> httpx.Response:
        response = forward(request)
        if len(wire.paths) == 1:
            response.close()
            raise httpx.ReadError("lost")
        return response

    wire.clear()
    wire.intercept = lose_first_response
    files = client.upload_many((Upload(b"%d" % n, f"{n}.bin") for n in range(251)), share)
    assert wire.paths == ["/files/batch"] * 3
    assert [(it.name, it.version) for it in files.values()] == [(f"{n}.bin", 1) for n in range(251)]
