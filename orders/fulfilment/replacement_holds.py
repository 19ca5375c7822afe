"""The shipping holds that apply to a replacement."""

from __future__ import annotations

from collections.abc import Mapping

from orders.accounting.order_account import account_of
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipping_holds import HOLDS, Code, Hold
from orders.anomalies.current_holds import holds_of
from orders.base.erased import ERASED
from orders.models import Order


def replacement_holds(order: Order, units: Mapping[int, int]) -> list[Hold]:
    """Return the order's holds. Those about its unshipped units are decided for these `units`."""
    account, owed = account_of(order), amounts_owed([order.id])[order.id]
    prices = [price for index in units if (price := account.unit_price(index))]
    holds = {hold.code: hold for hold in holds_of(order, resending=True)}
    applies = {
        Code.AMOUNT_UNASSIGNED: any(price <= account.amount_unassigned for price in prices),
        Code.REFUND_FAILED: any(price <= owed for price in prices),
        Code.CANCELLATION_ACCEPTED: False,
        Code.CANCELLATION_REQUESTED: False,
    }
    if (order.shipping_address or {}).get("line1") == ERASED:
        applies[Code.ADDRESS_MISSING] = True
    return [holds.get(code, HOLDS[code]) for code in Code if applies.get(code, code in holds)]
