"""Sanitise provider data, so that no value can prevent a response from being stored."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from hashlib import sha256
from math import isfinite
from typing import Any

# Far above any real payment, yet low enough that sums fit in a column.
MAX_STORED_AMOUNT = 10**15
# The ISO 4217 code for "no currency".
NO_CURRENCY = "xxx"
MAX_DEPTH = 32


def text(value: object, *, max_length: int | None = None) -> str:
    """Remove or replace characters that PostgreSQL rejects, and truncate to `max_length`."""
    string = "" if value is None else str(value)
    return string.encode("utf-8", "replace").decode().replace("\0", "")[:max_length]


def name(value: str, *, max_length: int) -> str:
    """Return an id that fits its column. Long ids are hashed, so that they stay distinct."""
    full_name = text(value)
    return (
        full_name
        if len(full_name) <= max_length
        else sha256(full_name.encode()).hexdigest()[:max_length]
    )


def amount(value: Any) -> int | None:
    """Clamp an integer to ±`MAX_STORED_AMOUNT`. Return None for any other type."""
    return (
        max(-MAX_STORED_AMOUNT, min(MAX_STORED_AMOUNT, value)) if isinstance(value, int) else None
    )


def currency(value: str) -> str:
    """Return the currency code, or `NO_CURRENCY` if it is too long."""
    code = text(value)
    return code if len(code) <= 3 else NO_CURRENCY


def document(value: Any, *, depth: int = 0) -> Any:
    """Sanitise a JSON value recursively, so that it can be stored and serialised again."""
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, int):
        return amount(value)
    if isinstance(value, float):
        return value if isfinite(value) else None
    if not isinstance(value, dict | list | tuple):
        return text(value)
    if depth >= MAX_DEPTH:
        return None
    if isinstance(value, dict):
        return {text(key): document(inner, depth=depth + 1) for key, inner in value.items()}
    return [document(inner, depth=depth + 1) for inner in value]


def _json_object(value: Any) -> dict[str, Any]:
    return document(value) if isinstance(value, dict) else {}


def _payment_method(value: Any) -> dict[str, Any]:
    """Drop the display fields that are not text."""
    return {
        key: inner
        for key, inner in _json_object(value).items()
        if key not in ("type", "brand", "last4", "wallet") or isinstance(inner, str | None)
    }


# The sanitiser for each field of provider data, by field name.
COLUMNS: dict[str, Callable[[Any], Any]] = {
    "amount": amount,
    "captured_amount": amount,
    "gross": amount,
    "fee": amount,
    "fee_tax": amount,
    "net": amount,
    "refunded_amount": amount,
    "currency": currency,
    "code": partial(text, max_length=64),
    "decline_code": partial(text, max_length=64),
    "message": partial(text, max_length=500),
    "note": text,
    "pending_reason": partial(text, max_length=64),
    "reason": partial(text, max_length=100),
    "failure_reason": partial(text, max_length=100),
    "type": partial(text, max_length=100),
    "category": partial(text, max_length=64),
    "source": partial(name, max_length=255),
    "event_id": partial(name, max_length=255),
    "reference": partial(name, max_length=255),
    "payment": partial(name, max_length=255),
    "operation_id": partial(name, max_length=40),
    "payment_method": _payment_method,
    "trace_reference": partial(text, max_length=100),
    "response": _json_object,
    "evidence": document,
}


class Storable:
    """A mixin for frozen dataclasses of provider data. Sanitises their fields on creation."""

    __slots__ = ()

    def __post_init__(self) -> None:
        for field in COLUMNS.keys() & self.__dataclass_fields__.keys():  # type: ignore[attr-defined]
            object.__setattr__(self, field, COLUMNS[field](getattr(self, field)))
