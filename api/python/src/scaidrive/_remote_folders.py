"""Finds and creates the folders below the destination of an upload."""

from contextlib import suppress

from ._errors import NameConflictError, NotFoundError, PermissionDeniedError
from ._feed import children
from ._http import Session


class RemoteFolders:
    """The tree below `folder_id`, which is `None` for the root of the share."""

    def __init__(self, session: Session, share_id: str, folder_id: str | None) -> None:
        self.session, self.share_id, self.folder_id = session, share_id, folder_id
        self._listings: dict[str | None, dict[str, str]] = {}  # Ids by folder and name.

    def remember(self, parent_id: str | None, name: str, item_id: str) -> None:
        self._listings.setdefault(parent_id, {})[name] = item_id

    async def ensure(self, path: str) -> str | None:
        """Returns the id of the folder at a relative path, and creates what is missing."""
        folder_id = self.folder_id
        for name in path.split("/") if path else ():
            folder_id = await self._ensure_child(folder_id, name)
        return folder_id

    async def _ensure_child(self, parent_id: str | None, name: str) -> str:
        folder_id = self._listings.get(parent_id, {}).get(name, "")
        if not folder_id.startswith("fld_"):
            body = {"share_id": self.share_id, "parent_id": parent_id, "name": name}
            try:
                folder_id = (await self.session.call("POST", "/folders", body))["id"]
            except NameConflictError:
                if not (folder_id := await self.conflicting(parent_id, name)).startswith("fld_"):
                    raise
            self.remember(parent_id, name, folder_id)
        return folder_id

    async def conflicting(self, folder_id: str | None, name: str) -> str:
        """Returns the id of the item that has taken a name, or "" if that is not certain."""
        listing = self._listings.setdefault(folder_id, {})
        if name not in listing:
            with suppress(PermissionDeniedError):
                async for item in children(self.session.call, self.share_id, folder_id):
                    listing[item.name] = item.id
        if name in listing:
            return listing[name]
        # The share's name policy decides which other spellings are the same name.
        found = await self.look_up(folder_id, name)
        return found if found in listing.values() else ""

    async def look_up(self, folder_id: str | None, relative: str) -> str:
        """Returns the id of the item at a path below a folder, or "" if none is visible."""
        with suppress(NotFoundError, PermissionDeniedError):
            folder = await self.session.call("GET", f"/folders/{folder_id}") if folder_id else {}
            path = f"{folder.get('path', '').rstrip('/')}/{relative}"
            found = await self.session.call("GET", f"/shares/{self.share_id}/items", path=path)
            return str(found["id"])
        return ""
