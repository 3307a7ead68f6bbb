"""Each kind of change to a module, in both directions."""

from types import ModuleType

import pytest
from python_breaks import find_breaks

ONE_WAY = [
    ("def f(): ...", "def _f(): ...", "f: removed"),
    ("A = 1; __all__ = ['A']", "A = 1; __all__ = []", "A: removed"),
    ("class A:\n def f(self): ...", "class A: ...", "A.f: removed"),
    ("class A:\n def __enter__(self): ...", "class A: ...", "A.__enter__: removed"),
    ("class A: size: int", "class A: ...", "A.size: removed"),
    ("class A(ValueError): ...", "class A(Exception): ...", "A: no longer extends ValueError"),
    ("def f(a=1): ...", "def f(): ...", "f: parameter a removed or moved"),
    ("def f(a=1): ...", "def f(*, a=1): ...", "f: parameter a removed or moved"),
    ("def f(a=1): ...", "def f(b=1, /): ...", "f: parameter a removed or moved"),
    ("def f(**a): ...", "def f(): ...", "f: parameter a removed or moved"),
    ("def f(a=1): ...", "def f(a): ...", "f: default of a changed"),
    ("def f(a: int | str): ...", "def f(a: int): ...", "f: type of a changed"),
    ("def f(a: Literal[1, 2]): ...", "def f(a: Literal[1]): ...", "f: type of a changed"),
    ("def f() -> int: ...", "def f() -> int | None: ...", "f: return type changed"),
    ("def f() -> bool: ...", "def f() -> int: ...", "f: return type changed"),
    ("A = int | str; __all__ = ['A']", "A = bool | str; __all__ = ['A']", "A: type narrowed"),
]

BOTH_WAYS = [
    ("def f(a): ...", "def f(b): ..."),
    ("def f(a, b): ...", "def f(b, a): ..."),
    ("def f(): ...", "def f(*, a): ..."),
    ("def f(a=1): ...", "def f(a=2): ..."),
    ("def f(): ...", "async def f(): ..."),
]


def compare(*sources: str) -> set[str]:
    modules = [ModuleType("old"), ModuleType("new")]
    for module, source in zip(modules, sources, strict=True):
        exec(f"from typing import Literal\n{source}", vars(module))
    return find_breaks(*modules)


@pytest.mark.parametrize(("old", "new", "expected"), ONE_WAY)
def test_a_change_breaks_and_its_reverse_does_not(old: str, new: str, expected: str) -> None:
    assert compare(old, new) == {expected}
    assert not compare(new, old)


@pytest.mark.parametrize(("old", "new"), BOTH_WAYS)
def test_a_change_and_its_reverse_break(old: str, new: str) -> None:
    assert compare(old, new) and compare(new, old)
    assert not compare(old, old)
