"""An order's state for a model, from the same source as the pages."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from orders.accounting.order_units import units_of
from orders.accounting.shipments import removed_names
from orders.accounting.store_changes import store_notice
from orders.accounting.store_lines import goods_notice
from orders.api.authentication import OPERATOR
from orders.api.mcp.arguments import Caller
from orders.api.mcp.next_steps import OrderState, amended, order_step
from orders.api.protocols.shops import shop_of
from orders.api.public_url import optional_public_url
from orders.base.actor_names import connection_id_of
from orders.core.access import Principal
from orders.core.buyers.buyer_links import order_path
from orders.core.buyers.eu_purchases import withdrawal_path
from orders.core.purchase_status.flags import PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import state_of
from orders.core.request_results import RequestResult
from orders.core.rules.request_rules import request_obstacle
from orders.models import Mail, Order, OrderRequest
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_facts import facts_of_orders
from orders.purchases.purchases import order_of_checkout

COMPLETE = (StatusFlag.AUTHORISED, StatusFlag.TO_CONFIRM, StatusFlag.TO_SHIP, StatusFlag.SHIPPED)
ENDED = (StatusFlag.CANCELLED, StatusFlag.REFUNDED)
WITHDRAW = (
    "To withdraw from the purchase, the buyer opens `withdrawal_url`. A request is no withdrawal,"
    " and may not refund the postage."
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


def status_fields(caller: Caller, order: Order) -> dict[str, str]:
    """Return an order's state, links and next step."""
    fields, state = read_status(caller, order, facts_of_orders([order])[order.id])
    return fields | {"next_step": order_step(state)}


def read_status(
    caller: Caller, order: Order, facts: PurchaseFacts
) -> tuple[dict[str, str], OrderState]:
    """Return an order's status fields and links, and the state that decides its next step."""
    actor, status = caller.principal.actor, status_of(caller.principal, order, facts)
    is_complete = status.code in COMPLETE and not store_notice(order)
    fields = status.fields | order_link(caller, order)
    receipts = Mail.objects.filter(checkout=order.checkout_id, kind=Mail.Kind.RECEIPT)
    sent = receipts.filter(status=Mail.Status.SENT, recipient=order.buyer.get("email", ""))
    return fields, OrderState(
        number=order.public_number,
        change="" if is_complete else status.title,
        has_ended=status.code in ENDED,
        is_reopened=not is_complete and order_of_checkout(order.checkout) != order,
        is_shared=order.actor != actor and bool(connection_id_of(actor)),
        is_edited=bool(order.store_lines),
        has_receipt="receipt_url" in fields,
        was_emailed=sent.exists(),
    )


def possible_request(caller: Caller, order: Order, earlier: Sequence[RequestResult]) -> str:
    """Return the type of a cancellation or return that the caller can ask for now, or ""."""
    requests = [result.request for result in earlier]
    types = [OrderRequest.Type.CANCEL] if any(line.to_ship for line in units_of(order)) else []
    types.append(OrderRequest.Type.RETURN)
    possible = (name for name in types if not request_obstacle(order, name, requests))
    return "" if caller.principal.role == OPERATOR else next(possible, "")


def order_urls(url: str, *, amount_captured: int) -> dict[str, str]:
    """Return the links of an order's page. It has a receipt once money is captured."""
    return {"order_url": url} | ({"receipt_url": f"{url}/receipt"} if amount_captured else {})


def order_link(caller: Caller, order: Order) -> dict[str, str]:
    """Return the buyer's links, which show an order only to the actor who placed it."""
    base_url = optional_public_url(caller.request)
    if not base_url or order.actor != caller.principal.actor:
        return {}
    url = base_url.rstrip("/") + order_path(order)
    return order_urls(url, amount_captured=order.amount_captured)


def with_withdrawal(caller: Caller, order: Order, result: dict[str, Any]) -> dict[str, Any]:
    """Add the withdrawal form's link. A shared order's leads to its page, after a sign-in."""
    own_url = order_link(caller, order).get("order_url")
    url = f"{own_url}/withdrawal" if own_url else result.get("order_url")
    if not (url and withdrawal_path(order, shop_of(order.merchant_id).sells_to_eu)):
        return result
    pending = (each for each in result.get("requests", ()) if each["waiting_for"])
    note = "" if any(each["withdrawal"] for each in pending) else WITHDRAW
    return amended(result, note=note) | {"withdrawal_url": url}
