"""Return the uses of discount codes when a paid order is cancelled."""

from __future__ import annotations

from orders.accounting.order_units import is_cancelled_unshipped
from orders.models import Order, StockHold, StoreOrder


def return_code_uses(order: Order) -> None:
    """Free the locked order's codes if the buyer gets nothing. Safe to repeat.

    This does not lock the codes: a restock may have locked the items already, and a purchase that
    still counts the use only stays further below the limit. A remote store is updated by its sync.
    """
    pricing = order.checkout.pricing or {}
    code_ids = pricing.get("discount_ids")
    has_store_codes = order.checkout.pricing_store_id and pricing["quote"].get("discounts")
    if has_store_codes and is_cancelled_unshipped(order):
        StoreOrder.objects.filter(order=order).update(returns_codes=True)
    if code_ids and is_cancelled_unshipped(order):
        names = [StockHold.code_name(code_id) for code_id in code_ids]
        order.checkout.stock_holds.filter(store=None, sku__in=names).delete()
