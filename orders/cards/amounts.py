"""Divide a card's spending among its approvals. Pure: no database, no clock."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from orders.handlers.issuing import ProviderAuthorization


class Share(NamedTuple):
    """One reservation's part of an authorisation."""

    held: int
    spent: int


def amount_held(
    snapshot: ProviderAuthorization, *, captured: int, released: int = 0, is_overdue: bool
) -> int:
    """Return how much the seller can still be expected to capture.

    An expired authorisation can be captured late, and a closed one may not list its capture yet.
    Both keep their hold until the capture appears or is overdue. `released` was reversed earlier.
    """
    approved = sum(decision.amount for decision in snapshot.decisions if decision.approved)
    approved = max(approved - released, 0)
    if not snapshot.decisions and snapshot.approved:
        approved = snapshot.amount
    if snapshot.status == "closed" and not (captured or is_overdue):
        return approved
    if snapshot.status == "expired" and not is_overdue:
        return max(min(snapshot.amount or approved, approved - captured), 0)
    if snapshot.status != "pending":
        return 0
    # After a partial capture `amount` may be the total or the remainder. This bounds both.
    return max(min(snapshot.amount, approved - captured), 0)


def shares(
    approvals: Sequence[int], *, held: int, captured: int, unapproved: int, restored: int
) -> tuple[list[Share], Share]:
    """Return each approval's share, and the unapproved remainder. Captures use approvals first."""
    covered = held + captured - unapproved
    spent_left = min(captured, covered)
    held_left = covered - spent_left
    remainder = Share(held - held_left, captured - spent_left)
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
    return approved, Share(remainder.held, max(remainder.spent - restored, 0))


def split_refund(
    amount: int, named: str, purchases: Mapping[str, tuple[int, int]]
) -> dict[str, int]:
    """Return how a refund changes each purchase's restored amount. A negative one reverses.

    `purchases` has the captured and restored amounts by reference, oldest first. A refund can
    name the wrong purchase or none, so any excess goes to the oldest, which frees the least
    room in the current period. Anything beyond that is dropped: a credit never raises a limit.
    """
    parts = {}
    for reference in sorted(purchases, key=lambda reference: reference != named):
        captured, restored = purchases[reference]
        if part := max(min(amount, max(captured - restored, 0)), -restored):
            parts[reference] = part
            amount -= part
    return parts
