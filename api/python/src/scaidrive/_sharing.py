"""The methods for links, and for sharing an item with users and groups."""

import warnings
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Literal

from ._base import BaseClient, Item
from ._http import route, without_none
from ._models import Role, Share, changed, id_of, kind_of, parse, require_id
from ._shares import Principal

LinkType = Literal["VIEW", "DOWNLOAD", "UPLOAD"]
_LIMITED_ROLES = ("editor", "uploader")


@dataclass(frozen=True, kw_only=True)
class Link:
    """A link for visitors without an account. Its `url` is a secret."""

    id: str
    url: str = field(repr=False)
    short_url: str = field(repr=False)
    link_type: str
    resource_id: str
    status: str
    password_required: bool
    expires_at: datetime | None = None
    max_downloads: int | None = None
    download_count: int = 0


@dataclass(frozen=True, kw_only=True)
class Grant:
    """A user or group with whom an item has been shared."""

    principal_id: str
    principal_type: str
    name: str | None = None
    email: str | None = None
    is_guest: bool
    expires_at: datetime | None = None


class SharingMethods(BaseClient):
    async def create_link(
        self,
        item: Share | Item,
        link_type: LinkType = "DOWNLOAD",
        *,
        password: str | None = None,
        expires_at: datetime | None = None,
        max_downloads: int | None = None,
        allowed_emails: Sequence[str] | None = None,
    ) -> Link:
        """Creates a link to a file, folder or share. An `UPLOAD` link only receives files."""
        # The server reads an empty list as no limit.
        if isinstance(allowed_emails, str) or (allowed_emails is not None and not allowed_emails):
            raise ValueError('`allowed_emails` must be a non-empty list, such as ["@example.com"]')
        kind, resource_id = _resource(item)
        body = changed(
            resource_type=kind,
            resource_id=resource_id,
            link_type=link_type,
            password=password,
            expires_at=expires_at,
            max_downloads=max_downloads,
            allowed_emails=allowed_emails and list(allowed_emails),
        )
        link = await self._in_share(
            item,
            lambda share: self._session.call("POST", "/external/links", without_none(body) | share),
        )
        _warn_of_content(link.get("content_warnings"))
        return parse(Link, link)

    async def links(self, item: Share | Item) -> list[Link]:
        """Returns the links to an item that the caller may manage, including ended ones."""
        resource_id = _resource(item)[1]
        return await self._session.collect(
            Link, "/external/links", "links", resource_id=resource_id
        )

    async def revoke_link(self, link: Link | str) -> None:
        """Ends a link permanently."""
        await self._session.call("DELETE", route("/external/links/{}", link))

    async def share_with(
        self,
        item: Share | Item,
        recipients: Principal | Iterable[Principal],
        role: Role | Literal["editor", "uploader"],
        *,
        expires_at: datetime | None = None,
        message: str | None = None,
    ) -> list[Grant]:
        """Gives users, groups or e-mail addresses a role on an item, and notifies them.

        An address without an account gets a guest account. If one recipient fails, all do.
        """
        if isinstance(recipients, str) or not isinstance(recipients, Iterable):
            recipients = [recipients]
        body = changed(
            recipients=[_recipient(it) for it in recipients],
            role="reader" if role in _LIMITED_ROLES else role,
            limited_role=role if role in _LIMITED_ROLES else None,
            expires_at=expires_at,
            message=message,
        )
        path = route("/sharing/{}/{}/grants", *_resource(item))
        granted = await self._session.call("POST", path, without_none(body))
        _warn_of_content(granted["warnings"])
        return [parse(Grant, recipient) for recipient in granted["recipients"]]

    async def unshare(self, item: Share | Item, recipient: Grant | Principal) -> None:
        """Removes a user's or group's role on an item. Inherited access stays."""
        principal = recipient.principal_id if isinstance(recipient, Grant) else recipient
        principal_id = require_id(principal, "user", "group")
        path = route("/sharing/{}/{}/grants/{}", *_resource(item), principal_id)
        await self._session.call("DELETE", path)


def _resource(item: Share | Item) -> tuple[str, str]:
    identifier = require_id(item, "file", "folder", "share")
    return str(kind_of(identifier)), identifier


def _recipient(recipient: Principal) -> dict[str, str]:
    if "@" in id_of(recipient):
        return {"email": id_of(recipient)}
    return {"principal_id": require_id(recipient, "user", "group")}


def _warn_of_content(rules: list[str] | None) -> None:
    if rules:
        warnings.warn(f"content rules warn against sharing this: {', '.join(rules)}", stacklevel=1)
