"""Capture an order: take the money that completing its checkout had reserved."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from idempotency.responses import Answer, Claim
from orders.core.rules.order_rules import all_reserved
from orders.models import Operation
from orders.payments.accept import move_money
from orders.payments.modify import Modification


def capture_order(
    *, claim: Claim, amount: int | None = None, respond_async: bool = False, now: datetime
) -> Answer:
    """Capture the payment of the claim's order, and confirm it; 200 with the operation.

    `amount` is in minor units, and the provider releases the rest; None captures everything.
    An authorisation that the provider has given up meanwhile is a 402, and the order cancelled.

    Raises:
        InvalidTransition: nothing is reserved, or the order is past it.
        OperationInProgress: another capture or void is under way.
        Invalid: `amount` exceeds the authorisation, or is not valid in the order's currency.
        NotFound, KeyReused, RequestInProgress
    """
    capture = Modification(
        type=Operation.Type.CAPTURE,
        hold=partial(all_reserved, verb="capture", amount=amount),
        now=now,
    )
    return move_money(capture, claim, respond_async=respond_async, now=now)
