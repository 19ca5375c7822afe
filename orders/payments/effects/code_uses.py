"""Return the uses of the catalogue's discount codes when a paid order is cancelled."""

from __future__ import annotations

from orders.core.order_units import is_cancelled_unshipped
from orders.models import Order, StockHold


def return_code_uses(order: Order) -> None:
    """Free the locked order's codes if the buyer gets nothing. Safe to repeat.

    This does not lock the codes: a restock may have locked the items already, and a purchase that
    still counts the use only stays further below the limit. A remote store counts its own codes.
    """
    code_ids = (order.checkout.pricing or {}).get("discount_ids")
    if code_ids and is_cancelled_unshipped(order):
        names = [StockHold.code_name(code_id) for code_id in code_ids]
        order.checkout.stock_holds.filter(store=None, sku__in=names).delete()
