"""What the retrievers for LangChain and LlamaIndex have in common."""

import inspect
import warnings
from collections.abc import Iterable
from dataclasses import asdict
from typing import Any

from ._async_client import AsyncClient
from ._client import Client
from ._http import without_none
from ._models import Passage

TOKENS_PER_PASSAGE = 600
TOKENS_MAX = 100_000
PASSAGE_OPTIONS = inspect.getfullargspec(Client.passages).kwonlyargs

Found = list[tuple[Passage, dict[str, Any]]]
"""Passages with their metadata."""


def require_known(options: Iterable[str], known: Iterable[str] = PASSAGE_OPTIONS) -> None:
    """Refuses an unknown option, which may be a filter under another library's name."""
    if unknown := sorted(set(options) - set(known)):
        names = ", ".join(unknown)
        raise TypeError(f"unknown option: {names}; limit results with `where`, `within` and `k`")


def best_passages(client: Client | AsyncClient, query: str, count: int, **options: Any) -> Found:
    """Returns at most `count` passages. The options are those of `Client.passages`."""
    if isinstance(client, AsyncClient):
        raise TypeError("this retriever has an AsyncClient; call `ainvoke` or `aretrieve`")
    return _with_metadata(client.passages(query, **_with_budget(options, count)), count)


async def best_passages_async(client: AsyncClient, query: str, count: int, **options: Any) -> Found:
    return _with_metadata(await client.passages(query, **_with_budget(options, count)), count)


def _with_budget(options: dict[str, Any], count: int) -> dict[str, Any]:
    require_known(options)
    if count < 1:
        raise ValueError(f"the number of passages must be at least 1, not {count}")
    return {"max_tokens": min(count * TOKENS_PER_PASSAGE, TOKENS_MAX)} | options


def _with_metadata(passages: list[Passage], count: int) -> Found:
    # A subclass of the client may return a plain list.
    if pending := getattr(passages, "pending", 0):
        warnings.warn(
            f"OCR has yet to read {pending} of the awaited files, or they await a virus scan",
            stacklevel=1,
        )
    shared = {"text": None, "semantic": getattr(passages, "semantic", None)}
    return [
        (it, without_none(asdict(it) | shared | {"attributes": it.attributes or None}))
        for it in passages[:count]
    ]
