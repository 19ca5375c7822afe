"""Manually confirm an order that is paid and in stock."""

from __future__ import annotations

from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.accounting.shipping_holds import shipping_holds
from orders.core.api_objects.order_documents import order_document
from orders.core.responses import success_response
from orders.core.rules.order_rules import reject_while_settling, require_allowed
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceError
from orders.payments.effects import balance
from orders.payments.modify import order_of, record_order_rejection
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


def confirm_order(
    *, claim: Claim, stock_available: bool | None = None, now: datetime
) -> ActionResponse:
    """Confirm the claim's captured order; 200 with the order.

    `stock_available` updates the order's stock flag, unless it is None. An out-of-stock order
    cannot be confirmed. The flag is saved even if the confirmation is rejected.

    Raises:
        InvalidTransition: the order is not captured, not in stock or no longer `created`.
        ClosedAfterRestore: the order may have been refunded before the database was restored.
        NotFound, KeyReused
    """

    def confirm(key: ClaimedKey | None) -> Change:
        order = order_of(claim)
        reject_after_restore(order.merchant, order.payment_handler)
        if stock_available is not None:
            order.stock_available = stock_available
        if not order.amount_captured:
            reject_while_settling(order)
        require_allowed(order, "confirm")
        rows = balance.confirm(order, origin=keys.origin(claim, key, now=now))
        document = order_document(order, holds=shipping_holds(order))
        return Change(rows=rows, response=success_response(document), result_id=order.id)

    def save_stock() -> None:
        if stock_available is not None:
            origin = keys.origin(claim, None, now=now)
            write(balance.set_stock_available(order_of(claim), stock_available, origin=origin))

    try:
        response = keys.change_once(claim, confirm, now=now)
    except ServiceError as error:
        record_order_rejection(claim, error, action="confirm", also_write=save_stock, now=now)
        raise
    return keys.finish(claim, response, now=now)
