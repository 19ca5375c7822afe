"""Validate every response that a test receives against the OpenAPI document."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import cache
from typing import Any, NamedTuple

import jsonschema_rs

from sarvex.openapi import _building, openapi_document

# The (operation, status) pairs that have passed validation in this process.
validated: set[tuple[str, int]] = set()


class Route(NamedTuple):
    """An OpenAPI operation and its path pattern."""

    pattern: re.Pattern[str]
    method: str
    operation: dict[str, Any]


def check_response(
    method: str, path: str, *, status: int, headers: Mapping[str, str], body: bytes
) -> None:
    """Assert that a response's status, media type, fields and error code are documented.

    Undocumented fields fail too. Requests to undocumented routes are ignored.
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
        payload = json.loads(body)
        validate(payload, content[media_type]["schema"], name=name)
        if status >= 400:
            assert payload["code"] in content[media_type]["examples"], f"{name}: {payload['code']}"
    validated.add((operation["operationId"], status))


def validate(value: Any, schema: dict[str, Any], *, name: str) -> None:
    """Assert that a value matches a schema and has no undocumented fields."""
    errors = [
        f"{'.'.join(map(str, error.instance_path))}: {error.message}"
        for error in _validator(json.dumps(schema)).iter_errors(value)
    ]
    assert not errors, f"{name} is not as described: {errors}"


@cache
def document() -> dict[str, Any]:
    with _building:  # drf-spectacular is not thread-safe, and tests send requests in parallel
        spec: dict[str, Any] = json.loads(openapi_document())
    return spec


@cache
def _operations() -> list[Route]:
    # An idempotency key can contain slashes.
    return [
        Route(
            re.compile(re.sub(r"\{\w+\}", "[^/]+", path.replace("{key}", ".+"))),
            method.upper(),
            operation,
        )
        for path, methods in document()["paths"].items()
        for method, operation in methods.items()
    ]


def _operation(method: str, path: str) -> dict[str, Any] | None:
    path = path.rstrip("/")
    matches = (
        route.operation
        for route in _operations()
        if route.method == method and route.pattern.fullmatch(path)
    )
    return next(matches, None)


@cache
def _validator(schema: str) -> Any:
    """Return a validator that also rejects fields missing from the schema."""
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
