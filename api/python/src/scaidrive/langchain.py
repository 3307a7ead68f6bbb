"""A LangChain retriever. It needs the extra `langchain`."""

import asyncio
from typing import Any

from langchain_core.documents import Document
from langchain_core.retrievers import BaseRetriever

from ._async_client import AsyncClient
from ._base import Container
from ._client import Client
from ._models import Syntax, Where
from ._retrieval import Found, best_passages, best_passages_async, require_known


class ScaiDriveRetriever(BaseRetriever):  # type: ignore[misc, unused-ignore]
    """Retrieves the `k` best passages that the client's user may read.

    `invoke` also takes `k` and the options of `Client.passages`, which override the fields.
    """

    client: Client | AsyncClient
    k: int = 4
    within: Container | None = None
    where: Where | None = None
    syntax: Syntax | None = None

    def __init__(self, **fields: Any) -> None:
        require_known(fields, type(self).model_fields)
        super().__init__(**fields)

    def _get_relevant_documents(
        self, query: str, *, run_manager: Any, k: int | None = None, **options: Any
    ) -> list[Document]:
        return _documents(best_passages(self.client, query, **self._arguments(k, options)))

    async def _aget_relevant_documents(
        self, query: str, *, run_manager: Any, k: int | None = None, **options: Any
    ) -> list[Document]:
        if not isinstance(self.client, AsyncClient):
            retrieve = self._get_relevant_documents
            options |= {} if k is None else {"k": k}
            return await asyncio.to_thread(retrieve, query, run_manager=run_manager, **options)
        arguments = self._arguments(k, options)
        return _documents(await best_passages_async(self.client, query, **arguments))

    def _arguments(self, k: int | None, options: dict[str, Any]) -> dict[str, Any]:
        require_known(options)
        count = self.k if k is None else k
        # A subclass's `passages` may not take `syntax`.
        if self.syntax is not None:
            options = {"syntax": self.syntax} | options
        return {"count": count, "within": self.within, "where": self.where} | options


def _documents(found: Found) -> list[Document]:
    return [Document(page_content=it.text, metadata=fields) for it, fields in found]
