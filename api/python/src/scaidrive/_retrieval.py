"""What the retrievers for LangChain and LlamaIndex have in common."""

import inspect
from collections.abc import Iterable
from dataclasses import asdict
from typing import Any

from ._client import Client
from ._http import without_none
from ._models import Passage

TOKENS_PER_PASSAGE = 600
TOKENS_MAX = 100_000
PASSAGE_OPTIONS = inspect.getfullargspec(Client.passages).kwonlyargs


def require_known(options: Iterable[str], known: Iterable[str] = PASSAGE_OPTIONS) -> None:
    """Refuses an unknown option, which may be a filter under another library's name."""
    if unknown := sorted(set(options) - set(known)):
        names = ", ".join(unknown)
        raise TypeError(f"unknown option: {names}; limit results with `where`, `within` and `k`")


def best_passages(client: Client, query: str, count: int, **options: Any) -> list[Passage]:
    """Returns at most `count` passages. The options are those of `Client.passages`."""
    require_known(options)
    if count < 1:
        raise ValueError(f"the number of passages must be at least 1, not {count}")
    options.setdefault("max_tokens", min(count * TOKENS_PER_PASSAGE, TOKENS_MAX))
    return client.passages(query, **options)[:count]


def metadata(passage: Passage) -> dict[str, Any]:
    return without_none(asdict(passage) | {"text": None})
