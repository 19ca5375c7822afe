"""Parse a search query into combinations of words, an amount and dates."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date

from orders.search.days import Span, spans
from orders.search.labels import (
    amounts_with_currency_names,
    without_amount_label,
    without_id_label,
    without_titles,
)
from orders.search.phones import split_phone
from orders.search.postcodes import postcodes_in

MAX_WORDS = 12  # longer queries are not split into an amount and a date
MAX_DATE_WORDS = 4  # words, as in `on 10 December 2026`


@dataclass(frozen=True, slots=True, kw_only=True)
class ParsedQuery:
    """One interpretation of a query: the words, amounts and dates that a purchase must match.

    `amounts` maps minor units to their possible currencies. With `is_number`, the words are digits
    that match a whole term or an id suffix, never a prefix. `phone` is a text search query for a
    phone number. `postcode` is in lower case, without separators.
    """

    words: str = ""
    is_number: bool = False
    phone: str = ""
    postcode: str = ""
    amounts: dict[int, list[str]] = field(default_factory=dict)
    days: list[Span] = field(default_factory=list)


def parse_query(text: str, *, today: date) -> Iterator[ParsedQuery]:
    """Yield every interpretation of a query. A purchase may match any of them."""
    text = without_titles(text)
    yield from _literal_queries(text, today)
    if number := without_id_label(text):
        yield ParsedQuery(words=number, is_number=number.isdigit())
    if (bare := without_amount_label(text)) != text:
        yield from (parsed for parsed in _literal_queries(bare, today) if parsed.amounts)
    phone, remaining = split_phone(number or text)
    if phone and not spans(text, today=today):
        yield ParsedQuery(words=remaining, phone=phone)
    if not number:
        yield from (ParsedQuery(words=words, postcode=code) for code, words in postcodes_in(text))


def _literal_queries(text: str, today: date) -> Iterator[ParsedQuery]:
    parts = text.split()
    if amounts := amounts_with_currency_names(text):
        yield ParsedQuery(amounts=amounts)
        if "".join(parts).isdigit():
            yield ParsedQuery(words=text, is_number=True)
        return
    if days := spans(text, today=today):
        yield ParsedQuery(days=days)
        if text.isalpha():  # "Friday" can also be a name
            yield ParsedQuery(words=text)
        return
    yield ParsedQuery(words=text)
    if 1 < len(parts) <= MAX_WORDS:
        remaining, days = _without_days(parts, today)
        if days:
            amounts = amounts_with_currency_names(" ".join(remaining))
            yield ParsedQuery(
                words="" if amounts else " ".join(remaining), amounts=amounts, days=days
            )
        remaining, amounts = _without_amount(remaining)
        if remaining and amounts:
            yield ParsedQuery(words=" ".join(remaining), amounts=amounts, days=days)


def _without_days(parts: list[str], today: date) -> tuple[list[str], list[Span]]:
    """Extract dates from the parts. Return the remaining parts and the dates."""
    for length in range(min(MAX_DATE_WORDS, len(parts) - 1), 0, -1):
        for start in range(len(parts) - length + 1):
            remaining = parts[:start] + parts[start + length :]
            words = " ".join(parts[start : start + length])
            has_amount = bool(amounts_with_currency_names(" ".join(remaining)))
            if days := spans(words, today=today, has_amount=has_amount):
                return remaining, days
    return parts, []


def _without_amount(parts: list[str]) -> tuple[list[str], dict[int, list[str]]]:
    """Extract an amount from the parts. Return the remaining parts and the amount."""
    for length in (3, 2, 1):
        for start in range(len(parts) - length + 1):
            if amounts := amounts_with_currency_names(" ".join(parts[start : start + length])):
                return parts[:start] + parts[start + length :], amounts
    return parts, {}
