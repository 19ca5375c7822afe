"""Void an order's authorised payment."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from idempotency.responses import ActionResponse, Claim
from orders.core.rules.order_rules import amount_to_capture_or_void
from orders.models import Operation
from orders.payments.accept import move_money
from orders.payments.modify import Modification


def void_order(*, claim: Claim, respond_async: bool = False, now: datetime) -> ActionResponse:
    """Release the authorisation and cancel the claim's order; 200 with the operation.

    If the provider has already captured the payment, the response is a 409 and the order records
    the capture.

    Raises:
        InvalidTransition: there is no active authorisation, or the status is not `created`.
        OperationInProgress: another void or capture is in progress.
        NotFound, KeyReused, RequestInProgress
    """
    void = Modification(
        type=Operation.Type.VOID, hold=partial(amount_to_capture_or_void, action="void"), now=now
    )
    return move_money(void, claim, respond_async=respond_async, now=now)
