"""Attributes, extracted text and search."""

import httpx
import pytest
from conftest import Forward, Wire

import scaidrive
from scaidrive import Client, Condition, Folder, _retrieval


def test_attributes_are_set_merged_and_listed(client: Client, share: str) -> None:
    feed = client.changes(share, cursor="latest")
    folder = client.create_folder("a", share, attributes={"tags": ["x"]})
    file = client.upload(b"1", "a", folder, attributes={"year": 2025, "draft": True})
    assert [change.attributes for change in feed] == [{"tags": ["x"]}, file.attributes]
    file = client.update(file, b"2", attributes={"draft": None, "score": 0.5})
    assert file.attributes == {"year": 2025, "score": 0.5}
    assert client.set_attributes(file, {"year": None}) == {"score": 0.5}
    assert [item.attributes for item in client.children(folder)] == [{"score": 0.5}]
    assert client.set_attributes(folder.id, {"tags": None}) == {}
    with pytest.raises(scaidrive.ValidationError, match="512"):
        client.upload(b"3", "b", folder, attributes={"title": "x" * 513})


def test_search_filters_and_waits(client: Client, folder: Folder) -> None:
    feed = client.changes(folder.share_id, cursor="latest")
    old = client.upload(b"The harbour is closed.", "old.txt", folder, attributes={"year": 2020})
    new = client.upload(b"The harbour is planned.", "new.txt", folder, attributes={"year": 2026})
    new = client.update(new, b"The harbour is open.", attributes={"tags": ["port"]})
    assert len(list(feed)) == 3
    for where, expected in [
        (None, {old.id, new.id}),
        ({"tags": "port"}, {new.id}),
        ([Condition("year", "lt", 2026)], {old.id}),
        ([Condition("year", "in", [2020, 2026]), Condition("tags", "exists")], {new.id}),
    ]:
        options = {"within": folder, "where": where, "wait_for": feed.cursor, "wait_seconds": 60}
        assert {result.id for result in client.search("harbour", **options)} == expected
        assert {passage.file_id for passage in client.passages("harbour", **options)} == expected
    (passage,) = client.passages("open", within=folder.id, wait_for=new, wait_seconds=60)
    assert (passage.version_id, passage.version_number) == (new.version_id, 2)
    assert [page.text.strip() for page in client.text(new).pages] == ["The harbour is open."]
    assert "planned" in client.text(new, version=1).pages[0].text
    with pytest.raises(scaidrive.ValidationError, match="60,?000"):
        client.search("harbour", wait_for=new, wait_seconds=61)


def test_text_continues_over_responses(client: Client, folder: Folder, wire: Wire) -> None:
    def one_page(request: httpx.Request, forward: Forward) -> httpx.Response:
        request.url = request.url.copy_set_param("limit", 1)
        return forward(request)

    words = [f"word{number}" for number in range(15_000)]
    file = client.upload(" ".join(words).encode(), "long.txt", folder)
    empty = client.upload(b"", "empty.txt", folder)
    wire.intercept = one_page
    text = client.text(file)
    assert (text.status, [page.page for page in text.pages]) == ("complete", [1, 2])
    assert "".join(page.text for page in text.pages).split() == words
    assert client.text(empty).status == "no_text"


def test_passages_report_truncation(client: Client, folder: Folder) -> None:
    file = client.upload(b"The harbour is open. " * 60, "a.txt", folder)
    options = {"within": folder, "wait_for": file, "wait_seconds": 60}
    assert client.passages("harbour", max_tokens=100, **options).truncated
    assert not client.passages("harbour", **options).truncated


def test_results_have_attributes_and_a_status(client: Client, folder: Folder, wire: Wire) -> None:
    file = client.upload(b"The harbour is open.", "a.txt", folder, attributes={"title": "Port"})
    options = {"within": folder, "wait_for": file, "wait_seconds": 60}
    assert client.search("harbour", **options).total == 1
    for method in (client.search, client.passages):
        found = method("harbour", **options)
        assert [it.attributes for it in set(found)] == [{"title": "Port"}]
        assert (found.semantic, found.pending) == (False, 0)
    body = {"results": [], "context": [], "truncated": False, "semantic": True, "pending": 2}
    wire.intercept = lambda *_: httpx.Response(200, json=body)
    for found in (client.search("harbour"), client.passages("harbour")):
        assert (found.semantic, found.pending) == (True, 2)
    with pytest.warns(UserWarning, match="OCR has yet to read 2"):
        _retrieval.best_passages(client, "harbour", 1)


def test_the_syntax_decides_about_operators(client: Client, folder: Folder) -> None:
    file = client.upload(b"The option -silent hides all output.", "a.txt", folder)
    query, options = "option -silent", {"within": folder, "wait_for": file, "wait_seconds": 60}
    assert client.passages(query, **options) and not client.search(query, **options)
    assert client.search(query, syntax="plain", **options)
    assert not client.passages(query, syntax="operators", **options)


def test_a_request_keeps_the_query_in_its_path(client: Client, wire: Wire) -> None:
    wire.intercept = lambda request, _: httpx.Response(200, json=dict(request.url.params))
    assert client.request("GET", "/search?folder_id=a", q="b") == {"folder_id": "a", "q": "b"}
