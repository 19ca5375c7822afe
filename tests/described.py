"""Judge every answer that a test gets by what the OpenAPI document says of it."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import cache
from typing import Any, NamedTuple

import jsonschema_rs

from sarvex.openapi import _building, openapi_document

# Every operation and status that was answered in this process, and was as described.
answered: set[tuple[str, int]] = set()


class Described(NamedTuple):
    """An operation, and the addresses that it is at."""

    pattern: re.Pattern[str]
    method: str
    operation: dict[str, Any]


def judge(method: str, path: str, *, status: int, headers: Mapping[str, str], body: bytes) -> None:
    """Fail where an answer is not as described: by status, media type, members or problem code.

    A member that is not described fails too. What is sent to no described route is passed over.
    """
    operation = _operation(method, path.partition("?")[0])
    if operation is None:
        return
    name = f"{operation['operationId']} {status}"
    assert str(status) in operation["responses"], f"{name} is not described"
    content = operation["responses"][str(status)]["content"]
    media_type = headers["Content-Type"]
    assert media_type in content, f"{name} is described as {list(content)}, not {media_type}"
    if media_type.endswith("json"):
        answer = json.loads(body)
        validate(answer, content[media_type]["schema"], name=name)
        if status >= 400:
            assert answer["code"] in content[media_type]["examples"], f"{name}: {answer['code']}"
    answered.add((operation["operationId"], status))


def validate(value: Any, schema: dict[str, Any], *, name: str) -> None:
    """Fail where a value is not as a schema of the document describes it, or has more members."""
    errors = [
        f"{'.'.join(map(str, error.instance_path))}: {error.message}"
        for error in _validator(json.dumps(schema)).iter_errors(value)
    ]
    assert not errors, f"{name} is not as described: {errors}"


@cache
def document() -> dict[str, Any]:
    """Return the document."""
    with _building:  # drf-spectacular is not thread-safe, and tests send requests in parallel
        found: dict[str, Any] = json.loads(openapi_document())
    return found


@cache
def _operations() -> list[Described]:
    # A key may hold anything, slashes too.
    return [
        Described(
            re.compile(re.sub(r"\{\w+\}", "[^/]+", path.replace("{key}", ".+"))),
            method.upper(),
            operation,
        )
        for path, methods in document()["paths"].items()
        for method, operation in methods.items()
    ]


def _operation(method: str, path: str) -> dict[str, Any] | None:
    path = path.rstrip("/")
    found = (
        one.operation
        for one in _operations()
        if one.method == method and one.pattern.fullmatch(path)
    )
    return next(found, None)


@cache
def _validator(schema: str) -> Any:
    """Return what validates by a schema, and lets no member pass that it does not name."""
    strict = {**_strict(json.loads(schema)), "components": _strict_components()}
    return jsonschema_rs.Draft202012Validator(strict, validate_formats=True)


@cache
def _strict_components() -> dict[str, Any]:
    return {"schemas": _strict(document()["components"]["schemas"])}


def _strict(schema: Any) -> Any:
    if isinstance(schema, list):
        return [_strict(inner) for inner in schema]
    if not isinstance(schema, dict):
        return schema
    inner = {name: _strict(value) for name, value in schema.items()}
    is_closed = isinstance(schema.get("properties"), dict)
    return {"additionalProperties": False, **inner} if is_closed else inner
