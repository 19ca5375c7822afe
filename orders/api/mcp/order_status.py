"""An order's state for a model, from the same source as the pages."""

from __future__ import annotations

from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from orders.accounting.shipments import removed_names
from orders.accounting.store_changes import store_notice
from orders.accounting.store_lines import goods_notice
from orders.api.mcp import advice
from orders.api.mcp.arguments import Caller
from orders.api.mcp.order_details import EDITED, number_step
from orders.api.protocols.shops import shop_of
from orders.api.public_url import optional_public_url
from orders.core.access import Principal
from orders.core.buyers.buyer_links import buyer_url
from orders.core.buyers.eu_purchases import withdrawal_path
from orders.core.purchase_status.flags import PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import state_of
from orders.models import Order
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_facts import facts_of_orders
from orders.purchases.purchases import order_of_checkout

COMPLETE = (StatusFlag.AUTHORISED, StatusFlag.TO_CONFIRM, StatusFlag.TO_SHIP, StatusFlag.SHIPPED)
ENDED = (StatusFlag.CANCELLED, StatusFlag.REFUNDED)
WITHDRAW = (
    "If the buyer withdraws from the contract, give them `withdrawal_url` to confirm it. A request"
    " to cancel or return is not a withdrawal, and may not refund the delivery."
)


class OrderStatus(NamedTuple):
    code: str
    title: str
    message: str

    @property
    def fields(self) -> dict[str, str]:
        return {"status_detail": self.code, "status_message": self.message}


def status_of(principal: Principal, order: Order, facts: PurchaseFacts) -> OrderStatus:
    """Return the buyer's view for an agent, and the merchant's for other roles."""
    zone = ZoneInfo(order.merchant.time_zone)
    if principal.is_agent:
        status = order_status(facts, zone)
        removed = ", ".join(removed_names(order)) if status.code not in ENDED else ""
        removed = removed and f"Will not be sent: {removed}."
        sentences = status.message, goods_notice(order), removed, status.advice
        return OrderStatus(status.code, status.title, " ".join(filter(None, sentences)))
    state = state_of(facts, zone=zone)
    return OrderStatus(state.code, state.label, state.headline.strip())


def status_fields(
    caller: Caller, order: Order, facts: PurchaseFacts | None = None
) -> dict[str, str]:
    """Return an order's state, link and next step."""
    status = status_of(caller.principal, order, facts or facts_of_orders([order])[order.id])
    is_complete = status.code in COMPLETE and not store_notice(order)
    next_step = advice.PAID if is_complete else f"{status.title}. {_advice(status.code, order)}"
    next_step += f" {number_step(order.public_number)}"
    if order.store_lines:
        next_step += f" {EDITED}"
    return status.fields | order_link(caller, order) | {"next_step": next_step}


def order_link(caller: Caller, order: Order) -> dict[str, str]:
    """Return the buyer's link, which shows an order only if it is for the actor who placed it."""
    base_url = optional_public_url(caller.request)
    if not base_url or order.actor != caller.principal.actor:
        return {}
    return {"order_url": buyer_url(order.checkout_id, actor=order.actor, base_url=base_url)}


def with_withdrawal(caller: Caller, order: Order, result: dict[str, Any]) -> dict[str, Any]:
    """Add the withdrawal form's link. A shared order's leads to its page, after a sign-in."""
    own_url = order_link(caller, order).get("order_url")
    url = f"{own_url}/withdrawal" if own_url else result.get("order_url")
    if not (url and withdrawal_path(order, shop_of(order.merchant_id).sells_to_eu)):
        return result
    return result | {"withdrawal_url": url, "next_step": f"{result['next_step']} {WITHDRAW}"}


def _advice(code: str, order: Order) -> str:
    if order_of_checkout(order.checkout) != order:
        return advice.REOPENED
    return advice.ENDED if code in ENDED else advice.CHANGED
