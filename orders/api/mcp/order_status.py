"""An order's state for a model, from the same source as the buyer's page."""

from __future__ import annotations

from zoneinfo import ZoneInfo

from orders.api.mcp import advice
from orders.core.purchase_status.flags import Sign
from orders.models import Order
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_facts import facts_of_orders

COMPLETE = (Sign.AUTHORISED, Sign.TO_CONFIRM, Sign.TO_SHIP, Sign.SHIPPED)
ENDED = (Sign.CANCELLED, Sign.REFUNDED)


def status_fields(order: Order) -> dict[str, str]:
    status = order_status(facts_of_orders([order])[order.id], ZoneInfo(order.merchant.time_zone))
    if status.code in COMPLETE:
        next_step = advice.PAID
    else:
        next_step = f"{status.title}. {advice.ENDED if status.code in ENDED else advice.CHANGED}"
    return {
        "status_detail": status.code,
        "status_message": f"{status.message} {status.advice}".strip(),
        "next_step": next_step,
    }
