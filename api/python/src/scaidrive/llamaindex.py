"""A LlamaIndex retriever. It needs the extra `llamaindex`."""

import asyncio
from typing import Any

from llama_index.core.retrievers import BaseRetriever
from llama_index.core.schema import NodeWithScore, QueryBundle, TextNode

from ._client import Client
from ._retrieval import best_passages, metadata, require_known


class ScaiDriveRetriever(BaseRetriever):  # type: ignore[misc, unused-ignore]
    """Retrieves the `k` best passages that the client's user may read.

    Further options are those of `Client.passages`. Of a node's metadata, a language model sees only
    the citation.
    """

    def __init__(self, client: Client, *, k: int = 4, **options: Any) -> None:
        require_known(options)
        super().__init__()
        self._client, self._k, self._options = client, k, options

    def _retrieve(self, query_bundle: QueryBundle) -> list[NodeWithScore]:
        query, nodes = query_bundle.query_str, []
        for passage in best_passages(self._client, query, self._k, **self._options):
            fields = metadata(passage)
            node = TextNode(
                text=passage.text,
                metadata=fields,
                excluded_llm_metadata_keys=[key for key in fields if key != "citation"],
                excluded_embed_metadata_keys=list(fields),
            )
            nodes.append(NodeWithScore(node=node, score=passage.score))
        return nodes

    async def _aretrieve(self, query_bundle: QueryBundle) -> list[NodeWithScore]:
        return await asyncio.to_thread(self._retrieve, query_bundle)
