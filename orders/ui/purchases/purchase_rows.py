"""Table rows for the purchase list."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from django.utils.safestring import SafeString

from orders.accounting.line_items import counted
from orders.accounting.shipments import paid_option
from orders.accounting.shipping_holds import Code, Hold
from orders.accounting.store_lines import current_lines
from orders.core.purchase_status.flags import PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import EXPLAINS, PurchaseState, state_of
from orders.currencies import format_amount
from orders.models import CheckoutSession, Order
from orders.purchases.purchase_facts import facts_of_checkouts, facts_with_holds
from orders.purchases.purchase_lists import ListedPurchase
from orders.ui.viewer import Viewer

LISTED_LINES = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseRow:
    """A purchase's row. `order_id` is empty if there is nothing to ship."""

    name: str
    url: str
    at: SafeString
    merchant: str
    buyer: str
    goods: str
    shipping_option: str
    state: PurchaseState
    note: str
    holds: str
    money: str
    refunded: str
    order_id: str


def purchase_rows(purchases: Sequence[ListedPurchase], viewer: Viewer) -> list[PurchaseRow]:
    """Return a row for each purchase, in the same order."""
    orders = [purchase.order for purchase in purchases if purchase.order]
    facts = {
        **facts_with_holds(orders),
        **facts_of_checkouts(each.checkout for each in purchases if each.order is None),
    }
    return [
        _row(purchase, facts[purchase.order.id if purchase.order else purchase.checkout.id], viewer)
        for purchase in purchases
    ]


def name_of(order: Order | None, checkout: CheckoutSession) -> str:
    """Return the order's number; without an order, the merchant's own if there is one."""
    return order.name if order else Order.format_number(checkout.merchant_order_id or "No order")


def _items_summary(source: Order | CheckoutSession) -> str:
    lines = (isinstance(source, Order) and current_lines(source)) or source.line_items
    goods, others = ", ".join(counted(lines[:LISTED_LINES])), len(lines[LISTED_LINES:])
    return f"{goods} + {others} more" if others else goods


def _row(purchase: ListedPurchase, facts: PurchaseFacts, viewer: Viewer) -> PurchaseRow:
    order, checkout = purchase.order, purchase.checkout
    source = order or checkout
    state = state_of(facts, zone=viewer.clock.zone)
    refunded = facts.amount_refunded
    is_partial = 0 < refunded < facts.amount_captured
    return PurchaseRow(
        name=name_of(order, checkout),
        url=purchase_url(purchase, viewer),
        at=viewer.clock.brief(purchase.at),
        merchant=source.merchant_id,
        buyer=source.buyer.get("name") or source.buyer.get("email") or "",
        goods=_items_summary(source),
        shipping_option=str(paid_option(checkout) or ""),
        state=state,
        note=_top_up(facts)
        or _deadline(facts, state, viewer)
        or _partial_capture_note(facts)
        or _hidden_status(facts, state),
        holds=", ".join(hold.noun for hold in _other_holds(state)).capitalize(),
        money=format_amount(source.amount_total, source.currency),
        refunded=format_amount(refunded, source.currency) if is_partial else "",
        order_id=order.id if order and _awaits_shipping(facts, state) else "",
    )


def purchase_url(purchase: ListedPurchase, viewer: Viewer) -> str:
    """Return the URL of the purchase page."""
    purchase_id = purchase.order.id if purchase.order else purchase.checkout.id
    return viewer.url("purchase", purchase_id=purchase_id)


def _other_holds(state: PurchaseState) -> list[Hold]:
    """Return the shipping holds that the status does not name."""
    named = (state.code, EXPLAINS.get(StatusFlag(state.code)), Code.TEST_ORDER)
    return [hold for hold in state.holds if hold.code not in named]


def _awaits_shipping(facts: PurchaseFacts, state: PurchaseState) -> bool:
    has_units = StatusFlag.TO_SHIP in facts.flags and facts.progress.to_ship > facts.progress.owed
    return (
        has_units
        and state.code in (StatusFlag.TO_SHIP, StatusFlag.REFUND_FAILED)
        and not state.is_excluded
    )


def _top_up(facts: PurchaseFacts) -> str:
    return f"Top up your {facts.provider} balance" if facts.amount_unfunded else ""


def _partial_capture_note(facts: PurchaseFacts) -> str:
    if not 0 < facts.amount_captured < facts.amount_total:
        return ""
    return f"{format_amount(facts.amount_captured, facts.currency)} captured"


def _hidden_status(facts: PurchaseFacts, state: PurchaseState) -> str:
    """Return the fulfilment or payment status if the displayed status omits it."""
    progress = facts.progress
    if progress.label and progress.label != state.label:
        return progress.label
    if state.code not in (StatusFlag.TO_CONFIRM, StatusFlag.TO_SHIP, StatusFlag.SHIPPED):
        is_hidden = state.code != StatusFlag.ITEMS_REFUNDED and not progress.label
        is_partial = 0 < facts.amount_refunded < facts.amount_captured
        return "Partially refunded" if is_hidden and is_partial else ""
    if facts.amount_refunded:
        return "Partially refunded"
    return "Refund pending" if facts.amount_refund_pending else ""


def _deadline(facts: PurchaseFacts, state: PurchaseState, viewer: Viewer) -> str:
    """Return the deadline for the next action, if there is one."""
    if state.code == StatusFlag.WAITING_FOR_BUYER and facts.action_expires_at:
        return f"until {facts.action_expires_at.astimezone(viewer.clock.zone):%H:%M}"
    days: dict[str, tuple[str, datetime | None]] = {
        StatusFlag.AUTHORISED: ("capture by", facts.capture_due_at),
        StatusFlag.FRAUD_WARNING: ("capture by", facts.capture_due_at),
        StatusFlag.DISPUTED: ("respond by", facts.answer_due_at),
        StatusFlag.INQUIRY: ("respond by", facts.answer_due_at),
    }
    label, due_at = days.get(state.code, ("", None))
    if due_at is None:
        return ""
    day = due_at.astimezone(viewer.clock.zone)
    return f"{label} {day.day} {day:%b}"
