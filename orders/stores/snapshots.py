"""Read the order that a store should have."""

from __future__ import annotations

from orders.models import ExternalMovement, Operation, Order
from orders.models.orders import is_captured
from orders.stores.quotes import Quote
from orders.stores.records import OrderSnapshot, Refund


def snapshot_of(order: Order) -> OrderSnapshot:
    """Return an order for its store. Only an order with refunds costs queries beyond `checkout`.

    A store's total is the agreed one, so the rest of a partial capture counts as a refund.
    """
    checkout, captured = order.checkout, order.amount_captured
    uncaptured = max(order.amount_total - captured, 0) if captured else 0
    refunds = _refunds(order) if order.amount_refunded else []
    if uncaptured:
        rest = Refund(reference=f"uncaptured_{order.id}", amount=uncaptured, reason="Not captured")
        refunds.insert(0, rest)
    return OrderSnapshot(
        order_id=order.id,
        currency=order.currency,
        total=order.amount_total,
        line_items=order.line_items,
        shipping_amount=checkout.shipping_amount,
        tax_amount=checkout.tax_amount,
        discount_amount=checkout.discount_amount,
        quote=Quote.load(checkout.pricing["quote"]) if checkout.pricing else None,
        buyer=checkout.buyer | order.buyer,
        shipping_address=order.shipping_address,
        metadata=order.metadata,
        payment_handler=order.payment_handler,
        payment_reference=order.payment_reference,
        created_at=order.created_at,
        is_paid=is_captured(order) and not order.capture_failed,
        is_cancelled=order.status == Order.Status.CANCELLED,
        refunds=tuple(refunds),
        kept=captured - order.amount_refunded,
        refunded=order.amount_refunded + uncaptured,
    )


def _refunds(order: Order) -> list[Refund]:
    """Return the refunds that count, Sarvex's and those made at the provider, oldest first."""
    ours = order.operations.filter(
        type=Operation.Type.REFUND, status=Operation.Status.SUCCEEDED, reversed_at=None
    )
    dated = [
        (
            operation.created_at,
            Refund(
                # The first attempt's id, which a refund keeps when it is recovered.
                reference=operation.root_id,
                amount=operation.amount,
                reason=operation.handler_request.get("reason") or "",
            ),
        )
        for operation in ours
    ]
    dated += [
        (
            movement.created_at,
            Refund(reference=movement.operation_name or movement.reference, amount=movement.amount),
        )
        for movement in order.external_movements.filter(kind=ExternalMovement.Kind.REFUND)
        if movement.counts_in(order.currency)
    ]
    return [refund for _, refund in sorted(dated, key=lambda pair: pair[0])]
