"""Search every column of every table, and Redis, for personal data."""

from __future__ import annotations

import io
from collections.abc import Iterable

from django.core.management import call_command
from django.db import connection

from idempotency import replay_cache, request_log
from idempotency.redis_client import redis_client

COLUMNS = """
SELECT table_name, array_agg(column_name::text), array_agg(data_type::text)
FROM information_schema.columns WHERE table_schema = 'public' GROUP BY table_name
"""


def erase(merchant_id: str, *options: str) -> str:
    output = io.StringIO()
    call_command("erase_buyer", merchant_id, *options, stdout=output)
    return output.getvalue()


def everything() -> set[tuple[str, str]]:
    """Return each stored value as text, with the name of its column."""
    request_log.flush_and_wait()
    stored = set()
    with connection.cursor() as cursor:
        cursor.execute(COLUMNS)
        for table, columns, types in cursor.fetchall():
            texts = [
                f"encode(\"{column}\", 'escape')" if kind == "bytea" else f'"{column}"::text'
                for column, kind in zip(columns, types, strict=True)
            ]
            cursor.execute(f"SELECT {', '.join(texts)} FROM {table}")  # noqa: S608
            for row in cursor.fetchall():
                stored |= {(f"{table}.{c}", v) for c, v in zip(columns, row, strict=True) if v}
    names = list(redis_client().scan_iter(count=1000, _type="string"))
    for name, value in zip(names, redis_client().mget(names), strict=True):
        location = "replay cache" if name.startswith(replay_cache.PREFIX) else "Redis"
        stored.add((location, (value or b"").decode(errors="replace")))
    return stored


def holding(stored: set[tuple[str, str]], terms: Iterable[str]) -> set[tuple[str, str]]:
    """Return the values with one of the terms, in any case. Search stores digits in reverse."""
    variants = {form.lower() for word in terms for form in (word, word[::-1])}
    lowered = ((value, value[1].lower()) for value in stored)
    return {value for value, text in lowered if any(word in text for word in variants)}


def places(stored: set[tuple[str, str]], terms: Iterable[str]) -> set[str]:
    return {location for location, _ in holding(stored, terms)}
