"""Check JSON against a declared shape, without the cost of a schema library on each request."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

import orjson

from orders.api.acp.errors import InvalidField

MAX_NAME_LENGTH = 100


class Shape(Protocol):
    def check(self, value: Any, path: str) -> None:
        """Raise `InvalidField` for the first mismatch. The error never quotes a value."""


@dataclass(frozen=True, slots=True)
class Value:
    expected: str
    accepts: Callable[[Any], object]

    def check(self, value: Any, path: str) -> None:
        if not self.accepts(value):
            raise InvalidField(path, f"Must be {self.expected}.")


@dataclass(frozen=True, slots=True)
class Array:
    item: Shape

    def check(self, value: Any, path: str) -> None:
        if not isinstance(value, list):
            raise InvalidField(path, "Must be an array.")
        for index, item in enumerate(value):
            self.item.check(item, f"{path}[{index}]")


@dataclass(frozen=True, slots=True)
class Object:
    """`others` is the shape of the fields that are not named. Without it, they are errors."""

    fields: Mapping[str, Shape]
    required: tuple[str, ...] = ()
    others: Shape | None = None

    def check(self, value: Any, path: str) -> None:
        if not isinstance(value, dict):
            raise InvalidField(path, "Must be an object.")
        for name, field in value.items():
            if shape := self.fields.get(name):
                shape.check(field, f"{path}.{name}")
            elif self.others:
                self.others.check(field, _path_of(name, path))
            else:
                raise InvalidField(_path_of(name, path), "Unknown field.")
        for name in self.required:
            if name not in value:
                raise InvalidField(f"{path}.{name}", "This field is required.", code="missing")


def choice(*choices: str) -> Value:
    return Value(f"one of: {', '.join(choices)}", lambda value: value in choices)


def text(max_length: int) -> Value:
    return Value(
        f"a string of at most {max_length} characters",
        lambda value: isinstance(value, str) and len(value) <= max_length,
    )


def is_integer(value: Any) -> bool:
    """As in JSON Schema, `1.0` is an integer and `true` is not."""
    return type(value) is int or (type(value) is float and value.is_integer())


def _path_of(name: str, parent: str) -> str:
    name = name[:MAX_NAME_LENGTH]
    if re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII):
        return f"{parent}.{name}"
    return f"{parent}[{orjson.dumps(name).decode()}]"
