"""Postcodes in a search, however they are spaced or hyphenated.

The index holds a postcode's parts as the buyer wrote them, so the query asks for each way to split
it. The row's own postcode then rules out words that only happen to spell it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice

from django.db.models import Func, Q, TextField, Value
from django.db.models.fields.json import KT
from django.db.models.functions import Lower
from django.db.models.lookups import Exact

from orders.search_words import plain_words

POSTCODE = re.compile(r"(?=.*[0-9])[a-z0-9]{5,10}")
# Keeps names, prices and email addresses out.
RAW_POSTCODE = re.compile(r"[\w -]+")
MAX_PART_LENGTH = 5
MAX_POSTCODES = 3  # each costs a search two queries


def postcodes_in(text: str) -> list[tuple[str, str]]:
    """Return candidate postcodes, in lower case without separators, each with the other words."""
    return list(islice(_candidates(text.replace(", ", " ").split()), MAX_POSTCODES))


def _candidates(parts: list[str]) -> Iterator[tuple[str, str]]:
    for length in (3, 2, 1):
        for start in range(len(parts) - length + 1):
            candidate, remaining = (
                parts[start : start + length],
                parts[:start] + parts[start + length :],
            )
            if length > 1 and (
                max(map(len, candidate)) > MAX_PART_LENGTH or (length > 2 and remaining)
            ):
                continue
            code = "".join(plain_words(" ".join(candidate)))
            if RAW_POSTCODE.fullmatch(" ".join(candidate)) and POSTCODE.fullmatch(code):
                yield code, " ".join(remaining)


def postcode_query(code: str) -> str:
    """Return the text search query for a postcode as one word, or as any two."""
    splits = [f"('{code[:at]}' & '{code[at:]}')" for at in range(1, len(code) - 1)]
    return " | ".join([f"'{code}'", *splits])


def has_postcode(code: str) -> Q:
    """Return the condition that a purchase ships to this postcode. No index serves it."""
    stored = Func(
        Lower(KT("shipping_address__postal_code")),
        *map(Value, ("[^a-z0-9]", "", "g")),
        function="regexp_replace",
        output_field=TextField(),
    )
    return Q(Exact(stored, code))
