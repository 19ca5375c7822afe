"""Divide a card's spending among its approvals. Pure: no database, no clock."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from orders.handlers.issuing import ProviderAuthorization


class Share(NamedTuple):
    """One reservation's part of an authorisation."""

    held: int
    spent: int


def amount_held(seen: ProviderAuthorization, *, captured: int, is_overdue: bool) -> int:
    """Return how much the provider still holds.

    A capture is what closes an approved authorisation, so one that is closed without a capture
    keeps its hold until the capture appears or is overdue.
    """
    approved = sum(decision.amount for decision in seen.decisions if decision.approved)
    if not seen.decisions and seen.approved:
        approved = seen.amount
    if seen.status == "closed" and not (captured or is_overdue):
        return approved
    if seen.status != "pending":
        return 0
    # After a partial capture `amount` may be the total or the remainder. This bounds both.
    return max(min(seen.amount, approved - captured), 0)


def shares(
    approvals: Sequence[int], *, held: int, captured: int, unapproved: int, restored: int
) -> tuple[list[Share], Share]:
    """Return each approval's share, and the unapproved rest. Captures use approvals first."""
    covered = held + captured - unapproved
    spent_left = min(captured, covered)
    held_left = covered - spent_left
    rest = Share(held - held_left, captured - spent_left)
    approved = []
    for amount in approvals:
        spent = min(amount, spent_left)
        holding = min(amount - spent, held_left)
        refunded = min(spent, restored)
        spent_left, held_left, restored = (
            spent_left - spent,
            held_left - holding,
            restored - refunded,
        )
        approved.append(Share(holding, spent - refunded))
    return approved, Share(rest.held, max(rest.spent - restored, 0))


def restored_amounts(captured: Mapping[str, int], refunds: Mapping[str, int]) -> dict[str, int]:
    """Return how much of each purchase, given oldest first, the card's refunds have returned.

    A refund can name the wrong purchase or none. Whatever does not fit goes to the oldest
    purchases, which frees the least room in the current period.
    """
    left = max(sum(refunds.values()), 0)
    restored = dict.fromkeys(captured, 0)
    for limits in (refunds, captured):
        for reference, amount in captured.items():
            part = max(min(limits.get(reference, 0), amount - restored[reference], left), 0)
            restored[reference] += part
            left -= part
    return restored
