"""An order's state for a model, from the same source as the pages."""

from __future__ import annotations

from zoneinfo import ZoneInfo

from orders.api.mcp import advice
from orders.core.access import Principal
from orders.core.purchase_status.flags import Sign
from orders.core.purchase_status.states import state_of
from orders.models import Order
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_facts import facts_of_orders
from orders.purchases.purchases import order_of_checkout

COMPLETE = (Sign.AUTHORISED, Sign.TO_CONFIRM, Sign.TO_SHIP, Sign.SHIPPED)
ENDED = (Sign.CANCELLED, Sign.REFUNDED)


def status_fields(principal: Principal, order: Order) -> dict[str, str]:
    """Return the buyer's view for an agent, and the merchant's for other roles."""
    facts, zone = facts_of_orders([order])[order.id], ZoneInfo(order.merchant.time_zone)
    if principal.is_agent:
        status = order_status(facts, zone)
        code, title, message = status.code, status.title, f"{status.message} {status.advice}"
    else:
        state = state_of(facts, zone=zone)
        code, title, message = state.code, state.word, state.headline
    next_step = advice.PAID if code in COMPLETE else f"{title}. {_advice(code, order)}"
    return {"status_detail": code, "status_message": message.strip(), "next_step": next_step}


def _advice(code: str, order: Order) -> str:
    if order_of_checkout(order.checkout) != order:
        return advice.REOPENED
    return advice.ENDED if code in ENDED else advice.CHANGED
