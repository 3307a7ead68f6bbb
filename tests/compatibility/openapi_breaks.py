"""Finds the changes to an OpenAPI document that can break a program written for the old one."""

import math
from collections.abc import Iterator
from typing import Any, Literal

Json = dict[str, Any]
Direction = Literal["request", "response"]

LOWER_BOUNDS = ("minimum", "minItems", "minLength")
UPPER_BOUNDS = ("maximum", "maxItems", "maxLength")


def find_breaks(old: Json, new: Json) -> set[str]:
    """Returns one line for each break. A named schema is reported under its own name."""
    return set(_Comparison(old, new).compare_documents())


class _Comparison:
    def __init__(self, old: Json, new: Json) -> None:
        self.old = old
        self.new = new
        self.results: dict[tuple[str, str, Direction], list[str]] = {}

    def compare_documents(self) -> Iterator[str]:
        for path, operations in self.old["paths"].items():
            for method, old in operations.items():
                place = f"{method.upper()} {path.removeprefix('/api/v1')}"
                if new := self.new["paths"].get(path, {}).get(method):
                    yield from self.compare_operations(place, old, new)
                else:
                    yield f"{place}: operation removed"
        compared = {name for name, _, _ in self.results}
        for name in self.old["components"]["schemas"]:
            if name not in self.new["components"]["schemas"]:
                yield f"{name}: schema removed"
            elif name not in compared:
                # No operation refers to the messages of a stream, for example.
                schema = {"$ref": f"#/components/schemas/{name}"}
                yield from self.compare_schemas(name, schema, schema, "response")

    def compare_operations(self, place: str, old: Json, new: Json) -> Iterator[str]:
        # Generated clients name their modules and functions after these two.
        for key in ("operationId", "tags"):
            if old.get(key) != new.get(key):
                yield f"{place}: {key} changed"
        old_inputs = _inputs(self.old, old)
        new_inputs = _inputs(self.new, new)
        yield from self.compare_parts(place, old_inputs, new_inputs, "request")
        for name, part in new_inputs.items():
            if part.get("required") and not old_inputs.get(name, {}).get("required"):
                yield f"{place} {name}: newly required"
        # An operation may stop failing in some way, but not stop succeeding.
        responses = {
            status: response
            for status, response in old["responses"].items()
            if status < "400" or status in new["responses"]
        }
        yield from self.compare_parts(place, responses, new["responses"], "response")

    def compare_parts(
        self, parent: str, old_parts: Json, new_parts: Json, direction: Direction
    ) -> Iterator[str]:
        """Compares parameters, bodies, responses, headers or media types by name."""
        for name, part in old_parts.items():
            place = f"{parent} {name}"
            if name not in new_parts:
                yield f"{place}: removed"
                continue
            old = _resolve(self.old, part)
            new = _resolve(self.new, new_parts[name])
            if schema := old.get("schema"):
                yield from self.compare_schemas(place, schema, new.get("schema", {}), direction)
            for key in old.keys() & {"content", "headers"}:
                yield from self.compare_parts(place, old[key], new.get(key, {}), direction)

    def compare_schemas(self, place: str, old: Json, new: Json, direction: Direction) -> list[str]:
        old_variants = _variants(self.old, old)
        new_variants = _variants(self.new, new)
        breaks = []
        old_types = {variant.get("type", "any") for variant in old_variants}
        new_types = {variant.get("type", "any") for variant in new_variants}
        if direction == "response" and "any" not in old_types:
            breaks += [f"{place}: may now be {kind}" for kind in new_types - old_types]
        for variant in old_variants:
            kind = variant.get("type", "any")
            outcomes = [
                self.compare_once(place, variant, candidate, direction)
                for candidate in new_variants
                if candidate.get("type", kind) == kind
            ]
            if outcomes:
                closest = min(outcomes, key=len)
                breaks += closest
            elif direction == "request" or kind not in ("null", "any"):
                breaks.append(f"{place}: no longer {kind}")
        return breaks

    def compare_once(self, place: str, old: Json, new: Json, direction: Direction) -> list[str]:
        """Remembers the result for named variants, which also ends a schema's recursion."""
        if "name" not in old or "name" not in new:
            return list(self.compare_variants(place, old, new, direction))
        key = (old["name"], new["name"], direction)
        if key not in self.results:
            self.results[key] = []
            self.results[key] = list(self.compare_variants(old["name"], old, new, direction))
        return self.results[key]

    def compare_variants(
        self, place: str, old: Json, new: Json, direction: Direction
    ) -> Iterator[str]:
        if "format" in old and old["format"] != new.get("format"):
            yield f"{place}: format changed"
        for value in old.get("enum", []):
            if "enum" in new and value not in new["enum"]:
                yield f"{place}: value {value} removed"
        if direction == "request":
            yield from _compare_constraints(place, old, new)
        for name, schema in old.get("properties", {}).items():
            field = f"{place}.{name}"
            if name not in new.get("properties", {}):
                yield f"{field}: field removed"
                continue
            yield from self.compare_schemas(field, schema, new["properties"][name], direction)
            was_required = name in old.get("required", [])
            if direction == "response" and was_required and name not in new.get("required", []):
                yield f"{field}: no longer required"
        for key in ("items", "additionalProperties"):
            if isinstance(schema := old.get(key), dict):
                yield from self.compare_schemas(f"{place}[]", schema, new.get(key) or {}, direction)


def _compare_constraints(place: str, old: Json, new: Json) -> Iterator[str]:
    """Reports the rules that refuse a formerly valid input, or give it another meaning."""
    for name in set(new.get("required", [])) - set(old.get("required", [])):
        yield f"{place}.{name}: newly required"
    for key in LOWER_BOUNDS:
        if new.get(key, -math.inf) > old.get(key, -math.inf):
            yield f"{place}: {key} raised"
    for key in UPPER_BOUNDS:
        if new.get(key, math.inf) < old.get(key, math.inf):
            yield f"{place}: {key} lowered"
    if "enum" in new and "enum" not in old:
        yield f"{place}: values restricted"
    if "pattern" in new and new["pattern"] != old.get("pattern"):
        yield f"{place}: pattern changed"
    if "default" in old and old["default"] != new.get("default"):
        yield f"{place}: default changed"
    if new.get("additionalProperties") is False and old.get("additionalProperties") is not False:
        yield f"{place}: unknown fields refused"


def _resolve(document: Json, part: Json) -> Json:
    if "$ref" not in part:
        return part
    *_, section, name = part["$ref"].split("/")
    return _resolve(document, document["components"][section][name])


def _inputs(document: Json, operation: Json) -> Json:
    parameters = (_resolve(document, it) for it in operation.get("parameters", []))
    inputs = {f"{it['in']} {it['name']}": it for it in parameters}
    if "requestBody" in operation:
        inputs["body"] = _resolve(document, operation["requestBody"])
    return inputs


def _variants(document: Json, schema: Json) -> list[Json]:
    """Returns a schema's alternatives, each with at most one type and without composition.

    The alternatives of a named schema get a unique `name`.
    """
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return [
            {"name": f"{name}/{index}" if index else name} | variant
            for index, variant in enumerate(_variants(document, _resolve(document, schema)))
        ]
    if choices := schema.get("oneOf") or schema.get("anyOf"):
        return [variant for choice in choices for variant in _variants(document, choice)]
    if "allOf" in schema:
        merged: list[Json] = [{}]
        for part in schema["allOf"]:
            merged = [_merge(base, it) for base in merged for it in _variants(document, part)]
        return merged
    if isinstance(schema.get("type"), list):
        return [schema | {"type": kind} for kind in schema["type"]]
    return [schema]


def _merge(first: Json, second: Json) -> Json:
    merged = first | second
    merged.pop("name", None)
    merged["properties"] = first.get("properties", {}) | second.get("properties", {})
    merged["required"] = first.get("required", []) + second.get("required", [])
    return merged
