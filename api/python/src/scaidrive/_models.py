"""The values that the client takes and returns."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import Field, dataclass, field, fields
from datetime import datetime, timezone
from enum import Enum
from functools import cache
from typing import Any, ClassVar, Final, Literal, Protocol, TypeVar

AttributeValue = str | int | float | bool | list[str]
AdminRole = Literal["tenant_admin", "partner_admin", "super_admin"]
Role = Literal["reader", "contributor", "admin", "owner"]
Syntax = Literal["plain", "operators"]

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
_KINDS = {
    "fil_": "file",
    "fld_": "folder",
    "shr_": "share",
    "usr_": "user",
    "grp_": "group",
    "tnt_": "tenant",
    "lnk_": "link",
}


class Unchanged(Enum):
    """The default of an argument for which `None` clears the field."""

    UNCHANGED = "unchanged"


UNCHANGED: Final = Unchanged.UNCHANGED


@dataclass(frozen=True, kw_only=True)
class Share:
    """A tree of files with its own members. `share_type` is `personal`, `project` or `central`."""

    id: str
    name: str
    share_type: str
    # A share stays equal to itself, and usable as a key, while these change.
    description: str | None = field(default=None, compare=False)
    owner_id: str = field(default="", compare=False)
    is_public: bool = field(default=False, compare=False)
    is_deleted: bool = field(default=False, compare=False)
    quota_bytes: int | None = field(default=None, compare=False)
    used_bytes: int = field(default=0, compare=False)


@dataclass(frozen=True, kw_only=True)
class ShareMember:
    """The role of a user or group in a share."""

    principal_id: str
    principal_type: str
    principal_name: str | None = None
    role: Role
    expires_at: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class Tenant:
    """An organization with its own users and files. `status` is `active` or `suspended`."""

    id: str
    name: str
    display_name: str | None = None
    partner_id: str
    status: str
    created_at: datetime


@dataclass(frozen=True, kw_only=True)
class _Account:
    """What administrators and the user both see."""

    id: str
    tenant_id: str
    email: str | None = None
    display_name: str | None = None
    admin_role: AdminRole | None = None
    is_guest: bool = False


@dataclass(frozen=True, kw_only=True)
class User(_Account):
    """A user. `status` is `active`, `pending`, `suspended`, `inactive` or `deleted`."""

    status: str
    quota_bytes: int | None = None
    last_login_at: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class Identity(_Account):
    """The user of a token, with that token's scopes."""

    partner_id: str
    scopes: list[str] = field(hash=False)


@dataclass(frozen=True, kw_only=True)
class Group:
    """A set of users."""

    id: str
    name: str
    description: str | None = None
    member_count: int


@dataclass(frozen=True, kw_only=True)
class GroupMember:
    """A user in a group."""

    user_id: str
    email: str | None = None
    display_name: str | None = None


@dataclass(frozen=True, kw_only=True)
class ServiceAccount:
    """A user for a program. `scopes` is the most that any of its keys allows."""

    id: str
    name: str
    scopes: list[str] = field(hash=False)
    acts_for_group_id: str | None = None
    is_active: bool
    last_used_at: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class Key:
    """An API key, without its secret."""

    id: str
    name: str
    scopes: list[str] = field(hash=False)
    created_at: datetime
    expires_at: datetime | None = None
    last_used_at: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class CreatedKey(Key):
    """A new API key. The server returns its secret only once."""

    secret: str = field(repr=False)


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
    client_modified_at: datetime | None = field(default=None, compare=False)
    """The modification time that the uploader gave."""
    executable: bool = field(default=False, compare=False)


@dataclass(frozen=True, kw_only=True)
class Version:
    """One version of a file's content."""

    id: str
    version_number: int
    size: int
    checksum_sha256: str | None = None
    created_at: datetime
    created_by: str


@dataclass(frozen=True, kw_only=True)
class TrashEntry(_Item):
    """A deleted `file` or `folder`. With `is_restricted`, its name is a placeholder."""

    type: str
    size: int | None = None
    deleted_at: datetime | None = None
    deleted_by: str | None = None
    is_restricted: bool = False


@dataclass(frozen=True, kw_only=True)
class OpenUpload:
    """An unfinished upload, which reserves `file_size` bytes of the quota."""

    session_id: str
    share_id: str
    file_name: str | None = None
    file_size: int
    last_active_at: datetime
    expires_at: datetime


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
    attributes: dict[str, AttributeValue] = field(default_factory=dict, hash=False)


class _Ranking:
    semantic: bool = False
    """Whether meaning contributed to the ranking. Otherwise only keywords did."""
    pending: int = 0
    """The number of awaited files that may be missing until OCR or the virus scanner reads them."""

    def _read_status(self, body: Mapping[str, Any]) -> None:
        self.semantic, self.pending = bool(body.get("semantic")), body.get("pending") or 0


class SearchResults(list[SearchResult], _Ranking):
    """One page of results, best first."""

    total: int = 0
    """The number of matches on all pages."""
    has_more: bool = False


class Passages(list[Passage], _Ranking):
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


class Identified(Protocol):
    @property
    def id(self) -> str: ...


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Field[Any]]]


Model = TypeVar("Model", bound=_Dataclass)


def require_type(name: str, value: object, *kinds: type, fix: str = "") -> None:
    if not isinstance(value, kinds):
        expected = " or ".join(kind.__name__ for kind in kinds)
        message = f"`{name}` must be {expected}, not {type(value).__name__}"
        raise TypeError(f"{message}; {fix}" if fix else message)


def id_of(resource: Identified | str) -> str:
    if isinstance(resource, str):
        return resource
    if isinstance(resource, Folder) and resource.id == "root":
        return resource.share_id
    if not hasattr(resource, "id"):
        raise TypeError(f"expected a resource or its id, not {type(resource).__name__}")
    return resource.id


def kind_of(identifier: str) -> str | None:
    """Returns what an id names, such as `file`. A name or a path has no kind."""
    return _KINDS.get(identifier[:4])


def require_id(resource: Identified | str, *kinds: str) -> str:
    """Returns the id of a resource of one of these kinds, or raises an error that names the fix."""
    identifier = id_of(resource)
    if (kind := kind_of(identifier)) in kinds:
        return identifier
    expected = f"expected a {' or '.join(kinds)}"
    if kind is None:
        lists = (f"`{it}s` lists names" for it in kinds if it not in ("file", "folder"))
        paths = ["`find` looks up a path"] if {"file", "folder"} & set(kinds) else []
        fix = ", and ".join([*lists, *paths])
        raise TypeError(f"{expected} or its id, not {identifier!r}; {fix}")
    if "file" in kinds and kind in ("folder", "share"):
        raise TypeError(f"{expected}, not a {kind}; use `download_folder`, `children` or `{kind}`")
    if "folder" in kinds and kind == "file":
        raise TypeError(f"{expected}, not a file; use `download` or `file`, or its `folder_id`")
    raise TypeError(f"{expected}, not a {kind}")


def changed(**values: object) -> dict[str, Any]:
    """Returns the JSON of the arguments that are not `UNCHANGED`."""
    return {
        name: format_time(value) if isinstance(value, datetime) else value
        for name, value in values.items()
        if value is not UNCHANGED
    }


def format_time(time: datetime | None) -> str | None:
    if time is None:
        return None
    if not isinstance(time, datetime):
        raise TypeError(f"a time must be a datetime, not {type(time).__name__}")
    if time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone; add one, such as timezone.utc")
    return time.astimezone(timezone.utc).isoformat().replace("+00:00", "Z")


def parse(model: type[Model], body: Mapping[str, Any]) -> Model:
    """Builds a model from JSON, and ignores the fields that a newer server adds."""
    values: dict[str, Any] = {
        name: _parse_time(value) if is_time else value
        for name, is_time in _fields_of(model)
        if (value := body.get(name)) is not None
    }
    return model(**values)


@cache
def _fields_of(model: Any) -> list[tuple[str, bool]]:
    """Returns each field's name, and whether it holds a time."""
    return [(it.name, it.name.endswith("_at")) for it in fields(model)]


def parse_item(body: Mapping[str, Any]) -> File | Folder:
    return parse(File, body) if body["id"].startswith("fil_") else parse(Folder, body)


def _parse_time(text: str) -> datetime:
    # Python 3.10 reads neither `Z` nor fractions of arbitrary length.
    fraction = re.search(r"\.(\d{1,6})", text)
    microsecond = int(fraction[1].ljust(6, "0")) if fraction else 0
    return datetime.fromisoformat(text[:19]).replace(microsecond=microsecond, tzinfo=timezone.utc)
