"""Void an order: release the money that completing its checkout had reserved."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from idempotency.responses import Answer, Claim
from orders.core.rules.order_rules import all_reserved
from orders.models import Operation
from orders.payments.accept import move_money
from orders.payments.modify import Modification


def void_order(*, claim: Claim, respond_async: bool = False, now: datetime) -> Answer:
    """Release all the reserved money of the claim's order, and cancel it; 200 with the operation.

    Money that turns out to be captured at the provider is a 409, and the order says so.

    Raises:
        InvalidTransition: nothing is reserved, or the order is past it.
        OperationInProgress: another void or capture is under way.
        NotFound, KeyReused, RequestInProgress
    """
    void = Modification(type=Operation.Type.VOID, hold=partial(all_reserved, verb="void"), now=now)
    return move_money(void, claim, respond_async=respond_async, now=now)
