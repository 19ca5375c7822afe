"""Notice a model that starts a purchase again, in a new checkout, after it may have paid."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any, NamedTuple

from django.db.models import Q, QuerySet

from orders.checkouts.equal_charges import equal_charges_of_connection
from orders.errors import Refusal
from orders.models import CheckoutSession, Operation

Status = Operation.Status

RECENT = timedelta(minutes=15)
RECENT_FOR_CONNECTION = timedelta(hours=1)


class Repeat(NamedTuple):
    """The latest equal purchase. With `must_be_named`, the saved method needs `repeat_of`."""

    checkout_id: str
    must_be_named: bool = False

    @property
    def warning(self) -> str:
        text = (
            "You have a recent payment for the same items and buyer in checkout"
            f" {self.checkout_id}. If you are retrying that purchase, cancel this checkout and call"
            " get_checkout for that one. Continue only if the buyer wants the items again"
        )
        named = ", and then send that checkout's id as `repeat_of` when you pay"
        return f"{text}{named if self.must_be_named else ''}."


class RepeatedPurchase(Refusal):
    """The saved method would pay for the same items again, and the request does not say so."""

    code = "repeated_purchase"

    def __init__(self, repeat: Repeat) -> None:
        super().__init__(
            "This looks like a purchase that you have just made. This call charged nothing.",
            earlier_checkout_id=repeat.checkout_id,
            next_step=repeat.warning,
        )


def unnamed_repeat(
    checkout: CheckoutSession, repeat_of: str, *, actor: str, now: datetime
) -> RepeatedPurchase | None:
    """Only the latest purchase's id counts, so a model that replays a whole errand is stopped."""
    repeat = repeat_by_connection(
        checkout.merchant_id, actor, checkout.id, checkout.line_items, now=now
    )
    is_unnamed = repeat and repeat.must_be_named and repeat.checkout_id != repeat_of
    return RepeatedPurchase(repeat) if repeat and is_unnamed else None


def repeat_by_connection(
    merchant_id: str,
    actor: str,
    checkout_id: str,
    line_items: list[dict[str, Any]],
    *,
    now: datetime,
) -> Repeat | None:
    """A connection has one buyer, so only the items count. An unknown outcome counts at any age."""
    charges = equal_charges_of_connection(
        merchant_id, actor, checkout_id, line_items, since=now - RECENT_FOR_CONNECTION
    )
    if not charges:
        return None
    # Ranked by when each payment began: a late settlement must not make an earlier one the latest.
    used_budget = any(charge.used_budget for charge in charges)
    return Repeat(max(charges).checkout_id, must_be_named=used_budget)


def unfinished_charges(merchant_id: str, actor: str) -> QuerySet[Operation]:
    """Return the caller's charges that have no outcome yet. Each condition has a partial index."""
    return Operation.objects.filter(
        Q(status=Status.INDETERMINATE) | Q(status__in=[Status.ACCEPTED, Status.SUBMITTING]),
        merchant_id=merchant_id,
        actor=actor,
        type=Operation.Type.CHARGE,
    )
