"""A factory for intended repeat purchases, and violations of their constraints."""

from __future__ import annotations

from functools import partial

from orders.models import CheckoutSession, IntendedRepeat
from tests.audit.rules import Violation
from tests.orders.models.rows import a_checkout


def a_repeat(
    *pair: CheckoutSession, confirmed_by: str = "staff:ann", reason: str = "He wanted two"
) -> IntendedRepeat:
    """Record that two similar purchases were both intended."""
    first, second = pair or (a_checkout(), a_checkout())
    repeat = IntendedRepeat(
        merchant=first.merchant,
        first=first,
        second=second,
        confirmed_by=confirmed_by,
        reason=reason,
    )
    repeat.save(force_insert=True)
    return repeat


def duplicate_pair() -> None:
    repeat = a_repeat()
    a_repeat(repeat.first, repeat.second)


def reversed_pair() -> None:
    first, second = a_checkout(), a_checkout()
    a_repeat(second, first)


VIOLATIONS = [
    Violation("one_intended_repeat_per_pair", "a duplicate pair", duplicate_pair),
    Violation("intended_repeats_are_written_in_one_way", "a reversed pair", reversed_pair),
    Violation("intended_repeats_say_who_and_why", "no name", partial(a_repeat, confirmed_by="")),
    Violation("intended_repeats_say_who_and_why", "no reason", partial(a_repeat, reason="")),
]
