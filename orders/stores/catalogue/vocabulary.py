"""The language and the words of a merchant's catalogue."""

from __future__ import annotations

import time
from datetime import datetime

from django.db import connection

from orders.models import Merchant
from orders.stores.matching.dictionaries import languages_of
from orders.stores.matching.ranks import all_of, any_of, quoted

MAX_WORDS = 2000
SAMPLE_SIZE = 100
LANGUAGES_TTL = 60  # seconds
_SAMPLE = """
SELECT count(*), concat_ws(' ', left(string_agg(DISTINCT name, ' '), 2000),
    left(string_agg(DISTINCT description, ' '), 8000))
FROM (
    SELECT name COLLATE "C", substr(description, 1, 400) COLLATE "C" AS description
    FROM orders_product WHERE merchant_id = %s ORDER BY sku LIMIT %s
) first_products
"""
_WORDS = """
SELECT word FROM orders_productword WHERE trigrams @@ %s::tsquery
ORDER BY length(word), word LIMIT %s
"""

_languages: dict[tuple[str, datetime], tuple[float, frozenset[str]]] = {}


def catalogue_languages(merchant: Merchant) -> frozenset[str]:
    """Cached once the sample is full. Until then, any new product can change the result."""
    key, now = (merchant.id, merchant.created_at), time.monotonic()
    expiry, languages = _languages.get(key, (now, frozenset()))
    if now < expiry:
        return languages
    with connection.cursor() as cursor:
        cursor.execute(_SAMPLE, [merchant.id, SAMPLE_SIZE])
        count, sample = cursor.fetchone()
    languages = languages_of(sample)
    if count == SAMPLE_SIZE:
        _languages[key] = (now + LANGUAGES_TTL, languages)
    return languages


def words_like(merchant: Merchant, patterns: set[str]) -> list[str]:
    """The catalogue's `Vocabulary`: return the words that have all the trigrams of a pattern."""
    trigrams = (
        [part[start : start + 3] for part in pattern.split() for start in range(len(part) - 2)]
        for pattern in sorted(patterns)
    )
    if not (query := any_of(all_of(map(quoted, group)) for group in trigrams if group)):
        return []
    with connection.cursor() as cursor:
        cursor.execute(_WORDS, [scope_to_merchant(merchant, query), MAX_WORDS])
        return [word for (word,) in cursor.fetchall()]


def scope_to_merchant(merchant: Merchant, query: str) -> str:
    """Restrict a text search query. A condition on the column would select the wrong index."""
    return all_of([query, quoted(f"={merchant.id}")])
