"""JSON schemas of the API's objects, derived from their `Document` classes."""

from __future__ import annotations

from datetime import datetime
from enum import Enum
from itertools import chain
from types import NoneType
from typing import Annotated, Any, Literal, get_args, get_origin

from orders.base.json_documents import Component, Document, is_document, without_null

Schema = dict[str, Any]

SCHEMAS = "#/components/schemas/"
_BASIC: dict[Any, Schema] = {
    str: {"type": "string"},
    int: {"type": "integer"},
    bool: {"type": "boolean"},
    datetime: {"type": "string", "format": "date-time"},
    NoneType: {"type": "null"},
    Any: {},
}


def name_of(document: type[Document]) -> str:
    return document.__name__.removesuffix("Document")


def reference(document: type[Document]) -> Schema:
    return {"$ref": f"{SCHEMAS}{name_of(document)}"}


def page_of(document: type[Document]) -> Schema:
    """Return a reference to the schema of a list's page."""
    return {"$ref": f"{SCHEMAS}{name_of(document)}Page"}


def schema_of(type_: Any) -> Schema:
    """Return the schema of a field's type."""
    if get_origin(type_) is Annotated:
        return _annotated(*get_args(type_))
    if is_document(type_):
        return reference(type_)
    if isinstance(type_, type) and issubclass(type_, Enum):
        return {"$ref": f"{SCHEMAS}{_name_of_choices(type_)}"}
    if get_origin(type_) is Literal:
        choices = get_args(type_)
        basic = _BASIC[type(choices[0])]
        return (
            {**basic, "const": choices[0]} if len(choices) == 1 else {**basic, "enum": [*choices]}
        )
    if get_origin(type_) is list:
        return {"type": "array", "items": schema_of(get_args(type_)[0])}
    if get_origin(type_) is dict:
        return {"type": "object", "additionalProperties": schema_of(get_args(type_)[1]) or True}
    if get_args(type_):
        return _union([schema_of(variant) for variant in get_args(type_)])
    return _BASIC[type_]


def _annotated(type_: Any, *notes: Any) -> Schema:
    schema = schema_of(type_)
    for note in notes:
        if isinstance(note, Component):
            schema = {"$ref": f"{SCHEMAS}{note.name}"}
        else:
            schema = {**schema, "description": note}
    return schema


def _union(schemas: list[Schema]) -> Schema:
    *others, last = schemas
    if len(others) == 1 and last == _BASIC[NoneType] and "type" in others[0]:
        return {**others[0], "type": [others[0]["type"], "null"]}
    return {"anyOf": schemas}


def object_schema(document: type[Document]) -> Schema:
    """Allow unknown fields, because later releases may add some."""
    return {
        "type": "object",
        "description": document.__doc__,
        "properties": {name: schema_of(type_) for name, type_ in document.field_types.items()},
        "required": [name for name in document.field_types if name not in document.optional],
    }


def _name_of_choices(choices: type[Enum]) -> str:
    """Return the schema name of an enum: `Order.Status` becomes OrderStatus."""
    return choices.__qualname__.replace(".", "")


def _page_schema(document: type[Document]) -> Schema:
    return {
        "type": "object",
        "properties": {
            "data": {"type": "array", "items": reference(document)},
            "next_cursor": {
                "type": ["string", "null"],
                "description": (
                    "Pass this value as `cursor` to get the next page. Null on the last page."
                ),
            },
            **{name: schema_of(type_) for name, type_ in document.page_fields.items()},
        },
        "required": ["data", "next_cursor"],
    }


def describe_documents(result: Schema, **_: Any) -> Schema:
    """Add the schemas of all documents, and of their pages, that the OpenAPI document refers to."""
    schemas = result["components"]["schemas"]
    available = _all_schemas()
    missing = _references(result) - schemas.keys()
    while missing:
        schemas.update({name: available[name] for name in missing})
        missing = set().union(*(_references(available[name]) for name in missing)) - schemas.keys()
    result["components"]["schemas"] = dict(sorted(schemas.items()))
    return result


def _all_schemas() -> dict[str, Schema]:
    """Return the schemas of all documents, their pages and their enums."""
    schemas = {}
    for document in _all_documents(Document):
        schemas[name_of(document)] = object_schema(document)
        schemas[f"{name_of(document)}Page"] = _page_schema(document)
        for type_ in map(without_null, document.field_types.values()):
            if isinstance(type_[0], type) and issubclass(type_[0], Enum):
                schemas[_name_of_choices(type_[0])] = {
                    "type": "string",
                    "enum": [choice.value for choice in type_[0]],
                }
    return schemas


def _all_documents(base: type[Document]) -> list[type[Document]]:
    inner = [_all_documents(document) for document in base.__subclasses__()]
    return [*base.__subclasses__(), *chain.from_iterable(inner)]


def _references(value: Any) -> set[str]:
    """Return the names of all schemas that a part of the OpenAPI document refers to."""
    if isinstance(value, list):
        return set().union(*map(_references, value))
    if not isinstance(value, dict):
        return set()
    target = value.get("$ref")
    if isinstance(target, str):
        return {target.removeprefix(SCHEMAS)} if target.startswith(SCHEMAS) else set()
    return set().union(*(_references(inner) for inner in value.values()))
