"""A LangChain retriever. It needs the extra `langchain`."""

import asyncio
from typing import Any

from langchain_core.documents import Document
from langchain_core.retrievers import BaseRetriever

from ._client import Client, Container
from ._models import Where
from ._retrieval import best_passages, metadata, require_known


class ScaiDriveRetriever(BaseRetriever):  # type: ignore[misc, unused-ignore]
    """Retrieves the `k` best passages that the client's user may read.

    `invoke` also takes `k` and the options of `Client.passages`, which override the fields.
    """

    client: Client
    k: int = 4
    within: Container | None = None
    where: Where | None = None

    def __init__(self, **fields: Any) -> None:
        require_known(fields, type(self).model_fields)
        super().__init__(**fields)

    def _get_relevant_documents(
        self, query: str, *, run_manager: Any, k: int | None = None, **options: Any
    ) -> list[Document]:
        options = {"within": self.within, "where": self.where} | options
        passages = best_passages(self.client, query, self.k if k is None else k, **options)
        return [Document(page_content=it.text, metadata=metadata(it)) for it in passages]

    async def _aget_relevant_documents(
        self, query: str, *, run_manager: Any, **options: Any
    ) -> list[Document]:
        retrieve = self._get_relevant_documents
        return await asyncio.to_thread(retrieve, query, run_manager=run_manager, **options)
