"""The retrievers, with LangChain's standard tests and in a LlamaIndex query engine."""

import asyncio
from typing import Any

import pytest
from langchain_tests.integration_tests import RetrieversIntegrationTests
from llama_index.core.llms import MockLLM
from llama_index.core.query_engine import RetrieverQueryEngine

from scaidrive import Client, Condition, Folder, langchain, llamaindex


@pytest.fixture
def reader(client: Client, folder: Folder) -> Client:
    """Returns a client for a folder with five indexed reports."""
    for year in range(2020, 2025):
        text = f"The lighthouse was painted in {year}.".encode()
        file = client.upload(text, f"{year}.txt", folder, attributes={"year": year})
        client.search("lighthouse", wait_for=file, wait_seconds=60)
    return client.narrow(folder, permissions=["READ"])


class TestLangChain(RetrieversIntegrationTests):
    @pytest.fixture(autouse=True)
    def keep_reader(self, reader: Client) -> None:
        self.reader = reader

    @property
    def retriever_constructor(self) -> type[langchain.ScaiDriveRetriever]:
        return langchain.ScaiDriveRetriever

    @property
    def retriever_constructor_params(self) -> dict[str, Any]:
        return {"client": self.reader, "k": 2}

    @property
    def retriever_query_example(self) -> str:
        return "lighthouse"


def test_langchain_filters_and_cites(reader: Client) -> None:
    retriever = langchain.ScaiDriveRetriever(client=reader, where=[Condition("year", "gt", 2023)])
    (document,) = retriever.invoke("lighthouse")
    assert document.metadata["citation"] == "[1] /Project/2024.txt"
    assert document.metadata["version_number"] == 1
    assert document.metadata["attributes"] == {"year": 2024}
    assert document.metadata["semantic"] is False
    (document,) = asyncio.run(retriever.ainvoke("lighthouse", where={"year": 2021}))
    assert "2021" in document.page_content


def test_llamaindex_gives_cited_passages_to_a_model(reader: Client) -> None:
    assert len(asyncio.run(llamaindex.ScaiDriveRetriever(reader, k=3).aretrieve("lighthouse"))) == 3
    retriever = llamaindex.ScaiDriveRetriever(reader, where={"year": 2022})
    # This model repeats its prompt.
    response = RetrieverQueryEngine.from_args(retriever, llm=MockLLM()).query("lighthouse")
    assert "[1] /Project/2022.txt" in str(response) and "painted in 2022" in str(response)
    assert [node.metadata["path"] for node in response.source_nodes] == ["/Project/2022.txt"]


@pytest.mark.parametrize("name", ["filter", "filters", "search_kwargs"])
def test_an_unknown_option_is_refused(client: Client, name: str) -> None:
    options: dict[str, Any] = {name: {"year": 2021}}
    for retriever in (langchain.ScaiDriveRetriever, llamaindex.ScaiDriveRetriever):
        with pytest.raises(TypeError, match=f"unknown option: {name}"):
            retriever(client=client, **options)
    with pytest.raises(TypeError, match=f"unknown option: {name}"):
        langchain.ScaiDriveRetriever(client=client).invoke("lighthouse", **options)


@pytest.mark.parametrize(("syntax", "count"), [(None, 5), ("operators", 4)])
def test_a_word_is_excluded_on_request(reader: Client, syntax: str | None, count: int) -> None:
    options: dict[str, Any] = {"client": reader, "k": 9, "syntax": syntax}
    assert len(langchain.ScaiDriveRetriever(**options).invoke("lighthouse -2022")) == count
    assert len(llamaindex.ScaiDriveRetriever(**options).retrieve("lighthouse -2022")) == count


def test_a_filter_from_a_generator_applies_to_every_query(reader: Client) -> None:
    conditions = (Condition("year", "eq", year) for year in [2022])
    retriever = llamaindex.ScaiDriveRetriever(reader, where=conditions)
    assert [len(retriever.retrieve("lighthouse")) for _ in range(2)] == [1, 1]
