"""A LlamaIndex retriever. It needs the extra `llamaindex`."""

import asyncio
from collections.abc import Iterator
from typing import Any

from llama_index.core.retrievers import BaseRetriever
from llama_index.core.schema import NodeWithScore, QueryBundle, TextNode

from ._async_client import AsyncClient
from ._client import Client
from ._retrieval import Found, best_passages, best_passages_async, require_known


class ScaiDriveRetriever(BaseRetriever):  # type: ignore[misc, unused-ignore]
    """Retrieves the `k` best passages that the client's user may read.

    Further options are those of `Client.passages`. Of a node's metadata, a language model sees only
    the citation.
    """

    def __init__(self, client: Client | AsyncClient, *, k: int = 4, **options: Any) -> None:
        require_known(options)
        super().__init__()
        self._client, self._k = client, k
        # The first query would exhaust an iterator, and later ones would have no filter.
        self._options = {
            name: list(value) if isinstance(value, Iterator) else value
            for name, value in options.items()
        }

    def _retrieve(self, query_bundle: QueryBundle) -> list[NodeWithScore]:
        return _nodes(best_passages(self._client, query_bundle.query_str, self._k, **self._options))

    async def _aretrieve(self, query_bundle: QueryBundle) -> list[NodeWithScore]:
        if not isinstance(self._client, AsyncClient):
            return await asyncio.to_thread(self._retrieve, query_bundle)
        query = query_bundle.query_str
        return _nodes(await best_passages_async(self._client, query, self._k, **self._options))


def _nodes(found: Found) -> list[NodeWithScore]:
    nodes = []
    for passage, fields in found:
        node = TextNode(
            text=passage.text,
            metadata=fields,
            excluded_llm_metadata_keys=[key for key in fields if key != "citation"],
            excluded_embed_metadata_keys=list(fields),
        )
        nodes.append(NodeWithScore(node=node, score=passage.score))
    return nodes
