"""A purchase combines a checkout, its order if there is one, and their status."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any
from zoneinfo import ZoneInfo

from audit.queries import entries_for_order
from orders.accounting.shipping_holds import Hold
from orders.anomalies.current_holds import holds_of
from orders.core.api_objects.checkout_documents import PurchaseDocument
from orders.core.api_objects.order_documents import order_document
from orders.core.purchase_status.states import UTC, PurchaseState
from orders.models import CheckoutSession, Operation, Order
from orders.purchases.listed_rows import load_purchase_rows
from orders.purchases.purchase_facts import full_state_of, states_of_checkouts, states_of_orders


@dataclass(frozen=True, slots=True, kw_only=True)
class Purchase:
    """A checkout and its outcome. `order` is the active order, or else the newest."""

    checkout: CheckoutSession
    order: Order | None
    state: PurchaseState
    buyer: dict[str, Any]

    @property
    def id(self) -> str:
        """The id in the URL of the purchase page."""
        return self.order.id if self.order else self.checkout.id

    @property
    def number(self) -> str:
        """The order's number. Without an order, the merchant's own if there is one."""
        return self.order.number if self.order else self.checkout.merchant_order_id or ""

    @property
    def name(self) -> str:
        """The number as it is written in a sentence, such as #1001."""
        return Order.format_number(self.number)

    @property
    def buyer_name(self) -> str:
        """The buyer's name, or else their email. Empty if both are unknown."""
        return str(self.buyer.get("name") or self.buyer.get("email") or "")


def purchases_of(checkouts: Iterable[CheckoutSession], *, zone: ZoneInfo = UTC) -> list[Purchase]:
    """Return the purchases of some checkouts, in the same order, in a fixed number of queries."""
    checkouts = list(checkouts)
    orders = _orders_of(checkouts)
    without_order = [checkout for checkout in checkouts if checkout.id not in orders]
    buyers = _buyers_from_charges(without_order)
    states = states_of_orders(orders.values(), zone=zone)
    if without_order:
        states |= states_of_checkouts(without_order, zone=zone)
    return [
        Purchase(
            checkout=checkout,
            order=(order := orders.get(checkout.id)),
            state=states[order.id if order else checkout.id],
            buyer=order.buyer if order else buyers.get(checkout.id) or checkout.buyer,
        )
        for checkout in checkouts
    ]


def full_purchase_of(checkout: CheckoutSession, *, zone: ZoneInfo) -> Purchase:
    """Return one purchase, with its order's `full_state_of`."""
    if (order := _orders_of([checkout]).get(checkout.id)) is None:
        return purchases_of([checkout], zone=zone)[0]
    state = full_state_of(order, zone=zone)
    return Purchase(checkout=checkout, order=order, state=state, buyer=order.buyer)


def _orders_of(checkouts: Sequence[CheckoutSession]) -> dict[str, Order]:
    """Return each checkout's newest order, preferring orders that are not cancelled.

    Checkouts that are being paid again are omitted.
    """
    completing = CheckoutSession.Status.COMPLETING
    ids = [checkout.id for checkout in checkouts if checkout.status != completing]
    rows = load_purchase_rows(Order, ids, by="checkout_id") if ids else []
    newest_last = sorted(
        rows, key=lambda row: (row.status != Order.Status.CANCELLED, row.created_at, row.id)
    )
    return {order.checkout_id: order for order in newest_last}


def _buyers_from_charges(checkouts: Sequence[CheckoutSession]) -> dict[str, dict[str, Any]]:
    """Return, by checkout id, the buyer of the latest payment attempt that named one."""
    if not checkouts:
        return {}
    charges = Operation.objects.filter(
        checkout__in=[checkout.id for checkout in checkouts], type=Operation.Type.CHARGE
    )
    rows = charges.order_by("id").values_list("checkout_id", "handler_request__buyer")
    return {checkout_id: buyer for checkout_id, buyer in rows if buyer}


def checkout_id_of(purchase_id: str) -> str | None:
    """Resolve a checkout id or an order id to a checkout id.

    If the order was never created, the audit log supplies its checkout. The caller must check which
    merchant owns the checkout.
    """
    if purchase_id.startswith("cs_"):
        return purchase_id
    for checkout_id in Order.objects.filter(id=purchase_id).values_list("checkout_id", flat=True):
        return checkout_id
    entries = entries_for_order(purchase_id, limit=1)
    return next((entry.checkout_session_id for entry in entries if entry.checkout_session_id), None)


def order_of_checkout(checkout: CheckoutSession) -> Order | None:
    """Return the current order of a completed checkout.

    A checkout that was paid again after a void has two orders, and the newest is current. A
    reopened checkout has no current order.
    """
    if checkout.status != CheckoutSession.Status.COMPLETED:
        return None
    return checkout.orders.order_by("-created_at", "-id").first()


def merchant_order_document(order: Order, holds: Sequence[Hold] | None = None) -> dict[str, Any]:
    """Return an order with its fraud warning and all of its shipping holds. Not for agents."""
    warning = {"fraud_warning": order.fraud_warning} if order.fraud_warning else {}
    return order_document(order, holds=holds_of(order) if holds is None else [*holds], **warning)


def purchase_document(checkout: CheckoutSession, *, order: Order | None = None) -> dict[str, Any]:
    """Return a purchase's API representation. `order` defaults to the current order.

    While a checkout is being paid again, the status is the checkout's instead of the order's.
    """
    order = order or order_of_checkout(checkout)
    if order is None or checkout.status == CheckoutSession.Status.COMPLETING:
        state = states_of_checkouts([checkout])[checkout.id]
    else:
        state = full_state_of(order)
    return PurchaseDocument.of(
        checkout,
        status_detail=state.code,
        status_message=state.headline,
        status_advice=state.advice,
        order=merchant_order_document(order, state.holds) if order else None,
    )
