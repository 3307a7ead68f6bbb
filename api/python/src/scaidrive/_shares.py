"""The methods for shares and their members."""

from datetime import datetime
from typing import Literal

from ._http import Session, route, without_none
from ._models import (
    UNCHANGED,
    Group,
    Role,
    ServiceAccount,
    Share,
    ShareMember,
    Unchanged,
    User,
    changed,
    id_of,
    parse,
)

Principal = User | Group | ServiceAccount | str


class ShareMethods:
    _session: Session

    async def share(self, share: Share | str) -> Share:
        """Returns a share's current state."""
        return parse(Share, await self._session.call("GET", route("/shares/{}", share)))

    async def create_share(
        self,
        name: str,
        *,
        description: str | None = None,
        share_type: Literal["project", "central"] | None = None,
        owner: Principal | None = None,
        quota_bytes: int | None = None,
        name_policy: Literal["portable", "any"] | None = None,
    ) -> Share:
        """Creates a share, which the caller owns by default.

        Its names ignore case and must be valid on Windows, unless `name_policy` is `"any"`.
        """
        body = changed(
            name=name, description=description, share_type=share_type, quota_bytes=quota_bytes
        )
        body["settings"] = None if name_policy is None else {"name_policy": name_policy}
        body["owner_id"] = None if owner is None else id_of(owner)
        return parse(Share, await self._session.call("POST", "/shares", without_none(body)))

    async def update_share(
        self,
        share: Share | str,
        *,
        name: str | Unchanged = UNCHANGED,
        description: str | None | Unchanged = UNCHANGED,
        is_public: bool | Unchanged = UNCHANGED,
        quota_bytes: int | None | Unchanged = UNCHANGED,
        max_versions: int | None | Unchanged = UNCHANGED,
        version_retention_days: int | None | Unchanged = UNCHANGED,
        trash_retention_days: int | None | Unchanged = UNCHANGED,
    ) -> Share:
        """Changes the given fields. `None` clears one."""
        settings = changed(
            max_versions=max_versions,
            version_retention_days=version_retention_days,
            trash_retention_days=trash_retention_days,
        )
        body = changed(
            name=name,
            description=description,
            is_public=is_public,
            quota_bytes=quota_bytes,
            settings=settings or UNCHANGED,
        )
        return parse(Share, await self._session.call("PATCH", route("/shares/{}", share), body))

    async def delete_share(self, share: Share | str) -> None:
        """Moves a share to the trash."""
        await self._session.call("DELETE", route("/shares/{}", share))

    async def restore_share(self, share: Share | str) -> Share:
        """Restores a share from the trash."""
        path = route("/trash/share/{}/restore", share)
        return parse(Share, await self._session.call("POST", path))

    async def purge_share(self, share: Share | str) -> None:
        """Permanently deletes a share that is in the trash."""
        await self._session.call("DELETE", route("/shares/{}", share), permanent=True)

    async def share_members(self, share: Share | str) -> list[ShareMember]:
        """Returns the users and groups that have a role in a share."""
        path = route("/shares/{}/members", share)
        return await self._session.collect(ShareMember, path, "members")

    async def add_share_member(
        self,
        share: Share | str,
        member: Principal,
        role: Role,
        *,
        expires_at: datetime | None = None,
    ) -> ShareMember:
        """Gives a user or group a role in a share."""
        kind = "group" if id_of(member).startswith("grp_") else "user"
        body = changed(
            principal_id=id_of(member), principal_type=kind, role=role, expires_at=expires_at
        )
        path = route("/shares/{}/members", share)
        return parse(ShareMember, await self._session.call("POST", path, body))

    async def update_share_member(
        self,
        share: Share | str,
        member: Principal,
        *,
        role: Role | Unchanged = UNCHANGED,
        expires_at: datetime | None | Unchanged = UNCHANGED,
    ) -> ShareMember:
        """Changes a member's role or expiry. `None` removes the expiry."""
        path = route("/shares/{}/members/{}", share, member)
        body = changed(role=role, expires_at=expires_at)
        return parse(ShareMember, await self._session.call("PATCH", path, body))

    async def remove_share_member(self, share: Share | str, member: Principal) -> None:
        """Removes a user or group from a share."""
        await self._session.call("DELETE", route("/shares/{}/members/{}", share, member))
