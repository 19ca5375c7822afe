"""The language and the words of a merchant's catalogue."""

from __future__ import annotations

from django.db import connection

from orders.models import Merchant
from orders.stores.matching.dictionaries import languages_of
from orders.stores.matching.ranks import all_of, any_of, quoted

MAX_WORDS = 2000
_SAMPLE = """
SELECT concat_ws(' ', left(string_agg(DISTINCT name, ' '), 2000),
    left(string_agg(DISTINCT description, ' '), 8000))
FROM (
    SELECT name COLLATE "C", substr(description, 1, 400) COLLATE "C" AS description
    FROM orders_product WHERE merchant_id = %s ORDER BY sku LIMIT 100
) first_products
"""
_WORDS = """
SELECT word FROM orders_productword WHERE trigrams @@ %s::tsquery
ORDER BY length(word), word LIMIT %s
"""


def catalogue_languages(merchant: Merchant) -> frozenset[str]:
    with connection.cursor() as cursor:
        cursor.execute(_SAMPLE, [merchant.id])
        (sample,) = cursor.fetchone()
    return languages_of(sample)


def words_like(merchant: Merchant, patterns: set[str]) -> list[str]:
    """The catalogue's `Vocabulary`: return the words that have all the trigrams of a pattern."""
    trigrams = (
        [part[start : start + 3] for part in pattern.split() for start in range(len(part) - 2)]
        for pattern in sorted(patterns)
    )
    if not (query := any_of(all_of(map(quoted, group)) for group in trigrams if group)):
        return []
    with connection.cursor() as cursor:
        cursor.execute(_WORDS, [of_merchant(merchant, query), MAX_WORDS])
        return [word for (word,) in cursor.fetchall()]


def of_merchant(merchant: Merchant, query: str) -> str:
    """Restrict a text search query. A condition on the column would select the wrong index."""
    return all_of([query, quoted(f"={merchant.id}")])
