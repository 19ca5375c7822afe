"""Snapshots of the rows that a request writes, with ids and timestamps normalised."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable
from typing import Any

import orjson
from django.apps import apps
from django.db import connection

from idempotency import request_log
from tests.support.shops.shop import Reply, Shop

APPS = ("audit", "idempotency", "orders")
# The columns that can hold a row's merchant.
MERCHANT_COLUMNS = ("merchant_id", "merchant")
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|\+00:00)?|\b1[789]\d{8}\b")
# Values that differ between runs: Sarvex's ids, the provider's ids and digests.
GENERATED_ID = re.compile(
    r"\b([a-z]{2,4})_(?:test_)?[0-9a-zA-Z]{12,}(?:_\d+)?\b"
    r"|\b[0-9a-f]{12,}(?:(?:-|_secret_)[0-9a-f]{4,})*\b"
)

Row = dict[str, Any]
Rows = dict[tuple[str, Any], Row]


def written_by(shop: Shop, send: Callable[[], Reply]) -> str:
    """Send a request; return its response and the merchant's changed rows as text.

    Ids are numbered in order of first appearance, and timestamps become `<time>`.
    """
    before = _rows(shop)
    response = send()
    after = _rows(shop)
    assert not before.keys() - after.keys(), "a request deletes nothing"
    changes = [
        f"{table} {'changed' if (table, key) in before else 'new'}\n{_text(changed)}"
        for (table, key), row in after.items()
        if (changed := _change(before.get((table, key)), row))
    ]
    headers = "".join(f"{name}: {value}\n" for name, value in sorted(response.headers.items()))
    response_text = f"{response.status}\n{headers}{response.content.decode()}\n"
    return _numbered([response_text, *sorted(changes, key=_without_ids)], shop)


def _rows(shop: Shop) -> Rows:
    """Return every row that belongs to a merchant, by table and primary key."""
    request_log.flush_and_wait()
    rows: Rows = {}
    for model in apps.get_models():
        columns = [field.column for field in model._meta.concrete_fields]
        owner = next((column for column in MERCHANT_COLUMNS if column in columns), None)
        if model._meta.app_label not in APPS or owner is None:
            continue
        table, key = model._meta.db_table, model._meta.pk.column
        with connection.cursor() as cursor:
            cursor.execute(
                f"SELECT to_jsonb({table}) FROM {table} WHERE {owner} = %s ORDER BY {key}",  # noqa: S608
                [shop.id],
            )
            for (row,) in cursor.fetchall():
                value = orjson.loads(row) if isinstance(row, str) else row
                value.pop("search", None)  # derived from other columns, with ids reversed
                rows[table, value[key]] = value
    return rows


def _change(before: Row | None, after: Row) -> Row:
    """Return a new row's non-empty columns, or the old and new value of each changed column."""
    if before is None:
        return {name: value for name, value in after.items() if value not in (None, "", {}, [])}
    return {name: [before[name], new] for name, new in after.items() if before[name] != new}


def _text(values: Row) -> str:
    return "".join(
        f"    {name}: {json.dumps(_readable(name, value), sort_keys=True)}\n"
        for name, value in sorted(values.items())
        if name not in ("id", "record_id", "provider_credential_id") or isinstance(value, str)
    )


def _readable(name: str, value: Any) -> Any:
    """Decode a stored response body, mask a sealed cart, and return other values unchanged."""
    if name == "answer_body" and isinstance(value, str):
        return bytes.fromhex(value.removeprefix("\\x")).decode()
    if isinstance(value, dict) and "sealed_cart" in value:
        return value | {"sealed_cart": "<encrypted>"}
    if isinstance(value, list):
        return [_readable(name, item) for item in value]
    return value


def _without_ids(text: str) -> str:
    return GENERATED_ID.sub("", TIME.sub("", text))


def _numbered(parts: Iterable[str], shop: Shop) -> str:
    """Join the parts, replacing ids and timestamps with placeholders."""
    placeholders: dict[str, str] = {}
    kinds: dict[str, int] = {}

    def placeholder(match: re.Match[str]) -> str:
        if match[0] not in placeholders:
            kind = match[1] or "digits"
            kinds[kind] = kinds.get(kind, 0) + 1
            placeholders[match[0]] = f"<{kind} {kinds[kind]}>"
        return placeholders[match[0]]

    text = "\n".join(parts).replace(shop.id, "<merchant>")
    return GENERATED_ID.sub(placeholder, TIME.sub("<time>", text))
