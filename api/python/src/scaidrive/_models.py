"""The values that the client takes and returns."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields
from datetime import datetime, timezone
from typing import Any, Literal, TypeVar

AttributeValue = str | int | float | bool | list[str]


@dataclass(frozen=True, kw_only=True)
class Share:
    """A tree of files with its own members. `share_type` is `personal`, `project` or `central`."""

    id: str
    name: str
    share_type: str


@dataclass(frozen=True, kw_only=True)
class _Item:
    id: str
    share_id: str = ""
    name: str = ""
    path: str = ""
    modified_at: datetime | None = None
    attributes: dict[str, AttributeValue] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, kw_only=True)
class Folder(_Item):
    """A folder. A caller who may write but not read it gets only `id` and `share_id`."""

    parent_id: str | None = None


@dataclass(frozen=True, kw_only=True)
class File(_Item):
    """A file at one version. A caller who may write but not read it gets only `id`."""

    folder_id: str | None = None
    size: int = 0
    mime_type: str = ""
    version: int = 0
    version_id: str = ""
    checksum_sha256: str | None = None


@dataclass(frozen=True, kw_only=True)
class Change:
    """An entry of the change feed. With `subtree`, everything below the item changed too."""

    change_type: str
    resource_type: str
    resource_id: str
    share_id: str
    changed_at: datetime
    changed_by: str
    subtree: bool
    attributes_only: bool = False
    name: str | None = None
    parent_id: str | None = None
    old_path: str | None = None
    new_path: str | None = None
    version_id: str | None = None
    attributes: dict[str, AttributeValue] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, kw_only=True)
class Page:
    """The plain text of one page. `page` counts from 1."""

    page: int
    text: str


@dataclass(frozen=True, kw_only=True)
class FileText:
    """The extracted text of one version. Without `has_pages`, pages are pieces of a fixed size."""

    version_id: str
    version_number: int
    pages: list[Page]
    has_pages: bool
    status: str
    """`complete`, `partial`, `no_text`, or `pending` while scanned pages wait for OCR."""
    reason: str | None = None


@dataclass(frozen=True, kw_only=True)
class SearchResult(_Item):
    """A file or folder that matches. `highlight` is an excerpt in HTML."""

    type: str
    score: float
    highlight: str | None = None
    page: int | None = None
    version_id: str | None = None
    version_number: int | None = None


@dataclass(frozen=True, kw_only=True)
class Passage:
    """A piece of text, with the file and version that it came from."""

    text: str
    citation: str
    score: float
    file_id: str
    share_id: str
    path: str
    page: int | None = None
    section: str | None = None
    version_id: str | None = None
    version_number: int | None = None


class Passages(list[Passage]):
    """A list of passages, best first."""

    truncated: bool = False
    """Whether `max_tokens` cut or excluded a passage."""


@dataclass(frozen=True)
class Condition:
    """A test of one attribute, such as `Condition("year", "gte", 2025)`."""

    key: str
    op: Literal["eq", "ne", "lt", "lte", "gt", "gte", "in", "exists"]
    value: str | float | bool | Sequence[str | float | bool] | None = None


Where = Mapping[str, str | float | bool] | Sequence[Condition]


@dataclass(frozen=True)
class Token:
    """A bearer token. `expires_at` is `None` if the client does not know its expiry."""

    access_token: str = field(repr=False)
    expires_at: datetime | None = None


Model = TypeVar("Model", Share, Folder, File, Change, Page, FileText, SearchResult, Passage)


def parse(model: type[Model], body: Mapping[str, Any]) -> Model:
    """Builds a model from JSON, and ignores the fields that a newer server adds."""
    names = (it.name for it in fields(model) if body.get(it.name) is not None)
    values: dict[str, Any] = {
        name: _parse_time(body[name]) if name.endswith("_at") else body[name] for name in names
    }
    return model(**values)


def parse_item(body: Mapping[str, Any]) -> File | Folder:
    return parse(File, body) if body["id"].startswith("fil_") else parse(Folder, body)


def _parse_time(text: str) -> datetime:
    # Python 3.10 reads neither `Z` nor fractions of arbitrary length.
    fraction = re.search(r"\.(\d{1,6})", text)
    microsecond = int(fraction[1].ljust(6, "0")) if fraction else 0
    return datetime.fromisoformat(text[:19]).replace(microsecond=microsecond, tzinfo=timezone.utc)
