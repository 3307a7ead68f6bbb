"""Each kind of change to a document, in both directions."""

import pytest
from openapi_breaks import Json, find_breaks

TEXT = {"type": "string"}
NUMBER = {"type": "integer"}
REFERENCE = {"$ref": "#/components/schemas/Item"}
CONTENT = {"content": {"application/json": {"schema": REFERENCE}}}
QUERY = {"in": "query", "name": "q", "schema": TEXT}


def document(schema: Json = TEXT, **operation: object) -> Json:
    paths = {"/items": {"post": {"responses": {}} | operation}}
    return {"paths": paths, "components": {"schemas": {"Item": schema}}}


def request(schema: Json) -> Json:
    return document(schema, requestBody=CONTENT)


def response(schema: Json) -> Json:
    return document(schema, responses={"200": CONTENT})


def record(*required: str, **properties: Json) -> Json:
    return {"type": "object", "properties": properties, "required": list(required)}


def enum(*values: str) -> Json:
    return TEXT | {"enum": list(values)}


def union(*variants: Json) -> Json:
    return {"oneOf": list(variants)}


ONE_WAY = [
    (document(), document() | {"paths": {}}, "POST /items: operation removed"),
    (document(), document() | {"components": {"schemas": {}}}, "Item: schema removed"),
    (document(parameters=[QUERY]), document(), "query q: removed"),
    (
        document(parameters=[QUERY]),
        document(parameters=[QUERY | {"required": True}]),
        "query q: newly required",
    ),
    (request(TEXT), document(requestBody=CONTENT | {"required": True}), "body: newly required"),
    (request(TEXT), document(requestBody={}), "application/json: removed"),
    (response(TEXT), document(), "200: removed"),
    (
        document(responses={"200": {"headers": {"ETag": {}}}}),
        document(responses={"200": {}}),
        "200 ETag: removed",
    ),
    (response(record("a", a=TEXT)), response(record()), "Item.a: field removed"),
    (request(record(a=TEXT)), request(record()), "Item.a: field removed"),
    (document(record(a=TEXT)), document(record()), "Item.a: field removed"),
    (
        response({"type": "array", "items": record(a=TEXT, children=REFERENCE)}),
        response({"type": "array", "items": record(children=REFERENCE)}),
        "Item[].a: field removed",
    ),
    (
        response({"allOf": [record(a=TEXT), record(b=TEXT)]}),
        response(record(b=TEXT)),
        "Item.a: field removed",
    ),
    (
        response(union(record(kind=enum("x")), record(kind=enum("y")))),
        response(record(kind=enum("y"))),
        "Item.kind: value x removed",
    ),
    (response(record("a", a=TEXT)), response(record(a=TEXT)), "Item.a: no longer required"),
    (request(record(a=TEXT)), request(record("a", a=TEXT)), "Item.a: newly required"),
    (response(TEXT), response({"type": ["string", "null"]}), "may now be null"),
    (request(union(TEXT, {"type": "null"})), request(TEXT), "no longer null"),
    (response(enum("x", "y")), response(enum("x")), "value y removed"),
    (request(enum("x", "y")), request(enum("x")), "value y removed"),
    (request(TEXT), request(enum("x")), "values restricted"),
    (request(TEXT), request(TEXT | {"pattern": "x"}), "pattern changed"),
    (request(NUMBER), request(NUMBER | {"minimum": 1}), "minimum raised"),
    (request(NUMBER | {"maximum": 2}), request(NUMBER | {"maximum": 1}), "maximum lowered"),
    (request(record()), request(record() | {"additionalProperties": False}), "fields refused"),
]

BOTH_WAYS = [
    (document(operationId="a"), document(operationId="b")),
    (document(tags=["a"]), document(tags=["b"])),
    (document(parameters=[QUERY]), document(parameters=[QUERY | {"schema": NUMBER}])),
    (request(record(a=TEXT)), request(record(a=NUMBER))),
    (response(record(a=TEXT)), response(record(a=NUMBER))),
    (response(TEXT | {"format": "date"}), response(TEXT | {"format": "date-time"})),
    (request(NUMBER | {"default": 1}), request(NUMBER | {"default": 2})),
]


@pytest.mark.parametrize(("old", "new", "expected"), ONE_WAY)
def test_a_change_breaks_and_its_reverse_does_not(old: Json, new: Json, expected: str) -> None:
    (found,) = find_breaks(old, new)
    assert found.endswith(expected)
    assert not find_breaks(new, old)


@pytest.mark.parametrize(("old", "new"), BOTH_WAYS)
def test_a_change_and_its_reverse_break(old: Json, new: Json) -> None:
    assert find_breaks(old, new) and find_breaks(new, old)
    assert not find_breaks(old, old)
