"""Which names a share or a disk accepts, and which it treats as the same."""

import re
import sys
import unicodedata
from collections.abc import Callable, Iterable

_WINDOWS_REFUSES = re.compile(
    r'[\x00-\x1f\\:*?"<>|]|[. ]$|^(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(COM|LPT)[0-9¹²³]) *(\.|$)',
    re.IGNORECASE,
)


def join(folder: str, name: str) -> str:
    """Returns a relative path. The top folder's path is empty."""
    return f"{folder}/{name}" if folder else name


def parent(path: str) -> str:
    return path.rpartition("/")[0]


def check_path(path: str) -> None:
    # JSON would escape a name that is not Unicode, and the server would reject all files.
    if {b"", b".", b".."} & set(path.encode().split(b"/")):
        raise ValueError("the path must be relative, without empty names, `.` or `..`")


def check_local_name(name: str, platform: str = sys.platform) -> None:
    """Refuses a name from the server that would not name an item in its local folder."""
    is_path = name in ("", ".", "..") or "/" in name or "\0" in name
    if is_path or (platform == "win32" and _WINDOWS_REFUSES.search(name)):
        raise ValueError(f"{name!r} is not a valid name on this system; rename it on the server")


def portable_key(path: str) -> str:
    """Returns the form in which a portable share compares names."""
    if path.isascii():
        return path.lower()
    folded = map(_fold_simply, unicodedata.normalize("NFC", path))
    return unicodedata.normalize("NFC", "".join(folded))


def _fold_simply(character: str) -> str:
    """Folds one character to one, so that `ß` stays different from `ss`."""
    return next(it for it in (character.casefold(), character.lower(), character) if len(it) == 1)


def widest_key(path: str) -> str:
    """Returns a key that is equal for paths which any share or disk may treat as one."""
    return unicodedata.normalize("NFD", unicodedata.normalize("NFD", path).upper().casefold())


def clashes(
    names: Iterable[str],
    key: Callable[[str], str],
    is_same: Callable[[str, str], bool] = lambda _first, _second: True,
) -> dict[str, str]:
    """Maps each name to another one with its key, if `is_same` confirms the pair.

    Callers refuse all of them. Choosing one could replace what an earlier call stored for another.
    """
    groups: dict[str, list[str]] = {}
    found: dict[str, str] = {}
    for name in names:
        group = groups.setdefault(key(name), [])
        if (other := next((it for it in group if is_same(it, name)), None)) is None:
            group.append(name)
        else:
            found[name], found[other] = other, name
    return found
