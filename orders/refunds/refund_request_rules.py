"""Rules of refunds that people ask for: what they saw, and what has been decided."""

from __future__ import annotations

from dataclasses import dataclass

from orders.core.order_rules import OrderRefusal
from orders.models import RefundRequest


@dataclass(frozen=True, slots=True, kw_only=True)
class Seen:
    """What a person saw of an order's refunds before deciding, in minor units."""

    refunded: int
    pending: int


class AlreadyDecided(OrderRefusal):
    """Somebody has approved or refused the request before."""

    code = "invalid_transition"


def refuse_decided(request: RefundRequest) -> None:
    """Raise `AlreadyDecided` unless the request waits."""
    if request.status == RefundRequest.Status.WAITING:
        return
    raise AlreadyDecided(
        f"{request.decided_by.removeprefix('staff:')} has {request.status} this request. No new"
        " refund was submitted.",
        order=request.order,
        preconditions=[{"name": "waiting", "passed": False}],
    )
