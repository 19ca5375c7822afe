"""Capture an order's authorised payment."""

from __future__ import annotations

from datetime import datetime

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.accounting.store_changes import CANCELLED, is_cancelled_in_store
from orders.core.rules.item_rules import ItemChoice, amount_to_capture
from orders.core.rules.order_rules import (
    InvalidTransition,
    amount_to_capture_or_void,
    require_allowed,
)
from orders.models import Operation, Order
from orders.payments.accept import move_money
from orders.payments.modify import Modification


def capture_order(
    *,
    claim: Claim,
    amount: int | None = None,
    items: ItemChoice | None = None,
    respond_async: bool = False,
    now: datetime,
) -> ActionResponse:
    """Capture the payment of the claim's order, and confirm it; 200 with the operation.

    `amount` is in minor units, and the provider releases the rest; None captures everything. With
    `items`, it defaults to their price, and the other units are released. If the provider has
    already released the authorisation, the response is a 402 and the order is cancelled.

    Raises:
        InvalidTransition: there is no active authorisation, the status is not `created`, or the
            store has cancelled the order.
        OperationInProgress: another capture or void is in progress.
        Invalid: `amount` exceeds the authorisation, or is not valid in the order's currency.
        NotFound, KeyReused, RequestInProgress
    """

    def hold(order: Order, earlier: Operation | None) -> tuple[int, Rows]:
        require_allowed(order, "capture")
        if is_cancelled_in_store(order) and not (earlier and earlier.contradicted_by):
            violation = f"{CANCELLED} Void it, or reopen it in the store."
            raise InvalidTransition(
                f"The order cannot be captured. {violation}",
                order=order,
                preconditions=[{"name": "not_cancelled", "passed": False}],
                violations=[violation],
            )
        total = amount_to_capture(order, items, amount) if items else amount
        return amount_to_capture_or_void(order, earlier, action="capture", amount=total)

    capture = Modification(
        type=Operation.Type.CAPTURE,
        hold=hold,
        request={"captured_items": items.dump()} if items else {},
        now=now,
    )
    return move_money(capture, claim, respond_async=respond_async, now=now)
