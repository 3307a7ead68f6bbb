"""Finds the changes to a Python module's public names that can break a program that uses them."""

import inspect
import typing
from collections.abc import Iterator
from inspect import Parameter, Signature
from types import ModuleType, NoneType, UnionType
from typing import Any, Literal

POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
VARIADIC = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def find_breaks(old: ModuleType, new: ModuleType) -> set[str]:
    """Returns one line for each break."""
    breaks: set[str] = set()
    exports = _exports(new)
    for name, value in _exports(old).items():
        breaks.update(_compare(name, value, exports))
    return breaks


def _exports(module: ModuleType) -> dict[str, Any]:
    defined = [
        name
        for name, value in vars(module).items()
        if not name.startswith("_") and getattr(value, "__module__", None) == module.__name__
    ]
    return {name: getattr(module, name) for name in getattr(module, "__all__", defined)}


def _members(owner: type) -> dict[str, Any]:
    """Returns the public attributes and the special methods. A field's value is `None`."""
    members: dict[str, Any] = {}
    for base in reversed(owner.__mro__):
        members |= vars(base) | dict.fromkeys(inspect.get_annotations(base))
    return {
        name: value
        for name, value in members.items()
        if not name.startswith("_") or (name.endswith("__") and inspect.isfunction(value))
    }


def _compare(place: str, old: Any, namespace: dict[str, Any]) -> Iterator[str]:
    name = place.rpartition(".")[2]
    if name not in namespace:
        yield f"{place}: removed"
        return
    new = namespace[name]
    if _kind(old) != _kind(new):
        yield f"{place}: {_kind(old)} became {_kind(new)}"
    elif inspect.isclass(old):
        for base in _ancestors(old) - _ancestors(new):
            if not base.startswith("_"):
                yield f"{place}: no longer extends {base}"
        members = _members(new)
        for member, value in _members(old).items():
            yield from _compare(f"{place}.{member}", value, members)
    elif inspect.isfunction(old):
        for signature in _signatures(old):
            outcomes = [list(_compare_signatures(signature, it)) for it in _signatures(new)]
            yield from (f"{place}: {change}" for change in min(outcomes, key=len))
    elif typing.get_origin(old) and not _fits(old, new):
        yield f"{place}: type narrowed"


def _kind(value: Any) -> str:
    kinds = {
        "class": inspect.isclass(value),
        "async function": inspect.iscoroutinefunction(value),
        "async generator": inspect.isasyncgenfunction(value),
        "function": inspect.isfunction(value),
    }
    return next((kind for kind, matches in kinds.items() if matches), "value")


def _signatures(function: Any) -> list[Signature]:
    return [inspect.signature(it) for it in typing.get_overloads(function) or [function]]


def _compare_signatures(old: Signature, new: Signature) -> Iterator[str]:
    parameters = list(new.parameters.values())
    unmatched = dict(new.parameters)
    for position, before in enumerate(old.parameters.values()):
        after = _find_counterpart(before, position, parameters)
        if after is None:
            yield f"parameter {before.name} removed or moved"
            continue
        unmatched.pop(after.name, None)
        # The two modules have separate classes, so their instances are never equal.
        if before.default is not Parameter.empty and repr(before.default) != repr(after.default):
            yield f"default of {before.name} changed"
        if not _fits(before.annotation, after.annotation):
            yield f"type of {before.name} changed"
    for name, added in unmatched.items():
        if added.default is Parameter.empty and added.kind not in VARIADIC:
            yield f"parameter {name} newly required"
    if not _fits(new.return_annotation, old.return_annotation):
        yield "return type changed"


def _find_counterpart(old: Parameter, position: int, new: list[Parameter]) -> Parameter | None:
    """Returns the parameter that receives the argument, in each way that a caller may pass it."""
    for index, candidate in enumerate(new):
        if old.kind in VARIADIC:
            matches = candidate.kind == old.kind
        else:
            matches = (
                candidate.kind in (old.kind, Parameter.POSITIONAL_OR_KEYWORD)
                and (old.kind not in POSITIONAL or index == position)
                and (old.kind == Parameter.POSITIONAL_ONLY or candidate.name == old.name)
            )
        if matches:
            return candidate
    return None


def _fits(given: Any, expected: Any) -> bool:
    """Whether each value of one type belongs to the other. Type arguments are not compared."""
    if expected in (Any, Parameter.empty):
        return True
    accepted = {getattr(it, "__name__", repr(it)) for it in _alternatives(expected)}
    return all(_ancestors(it) & accepted for it in _alternatives(given))


def _alternatives(annotation: Any) -> list[Any]:
    origin = typing.get_origin(annotation)
    if origin in (typing.Union, UnionType, Literal):
        return [it for member in typing.get_args(annotation) for it in _alternatives(member)]
    return [NoneType if annotation is None else origin or annotation]


def _ancestors(value: Any) -> set[str]:
    """Returns the name of a class or literal, and those of the classes that include it."""
    if inspect.isclass(value):
        return {base.__name__ for base in value.__mro__}
    return {getattr(value, "__name__", repr(value)), type(value).__name__}
