"""Tell a store's staff that refunding or cancelling an order there moves no money."""

from __future__ import annotations

from orders.currencies import format_amount
from orders.stores.compare import is_closed
from orders.stores.records import Note, OrderSnapshot, StoredOrder, StoredStatus


def note_for(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    """Return the note that the copy should have. Only another change by staff gives another one."""
    if is_closed(order) or not order.total or stored.status == StoredStatus.DELETED:
        return None

    def refund(amount: int) -> str:
        money = format_amount(amount, order.currency)
        # A refund made at the provider may not have reached Sarvex yet.
        return (
            f"Unless the buyer has been refunded already, refund {money} of order"
            f" {order.order_id} in Sarvex."
        )

    if stored.status == StoredStatus.CANCELLED:
        void = f"To release the buyer's money, void order {order.order_id} in Sarvex."
        advice = refund(order.kept) if order.is_paid else void
        text = f"Cancelling this order here does not return any money to the buyer. {advice}"
        return Note(reference="cancelled", text=text)
    by_staff = sum(entry.amount for entry in stored.refunds if not entry.reference)
    unpaid = min(by_staff, stored.refunded - order.refunded)
    if unpaid <= 0 or stored.currency != order.currency:
        return None
    capture = (
        f"The payment is not captured yet. In Sarvex, void order {order.order_id} or capture"
        f" {format_amount(unpaid, order.currency)} less."
    )
    advice = refund(unpaid) if order.is_paid else capture
    text = f"A refund entered here does not return any money to the buyer. {advice}"
    return Note(reference=f"refunds {format_amount(by_staff, order.currency)}", text=text)
