"""Search every column of every table, and Redis, without knowing what they hold."""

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
    found = set()
    with connection.cursor() as cursor:
        cursor.execute(COLUMNS)
        for table, columns, types in cursor.fetchall():
            texts = [
                f"encode(\"{column}\", 'escape')" if kind == "bytea" else f'"{column}"::text'
                for column, kind in zip(columns, types, strict=True)
            ]
            cursor.execute(f"SELECT {', '.join(texts)} FROM {table}")  # noqa: S608
            for row in cursor.fetchall():
                found |= {(f"{table}.{c}", v) for c, v in zip(columns, row, strict=True) if v}
    for name in redis_client().scan_iter(count=1000):
        if redis_client().type(name) == b"string":
            place = "replay cache" if name.startswith(replay_cache.PREFIX) else "Redis"
            found.add((place, (redis_client().get(name) or b"").decode(errors="replace")))
    return found


def holding(stored: set[tuple[str, str]], words: Iterable[str]) -> set[tuple[str, str]]:
    """Return the values with one of the words, in any case. Search stores digits in reverse."""
    wanted = {form.lower() for word in words for form in (word, word[::-1])}
    return {(place, text) for place, text in stored if any(w in text.lower() for w in wanted)}


def places(stored: set[tuple[str, str]], words: Iterable[str]) -> set[str]:
    return {place for place, _ in holding(stored, words)}
