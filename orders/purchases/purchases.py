"""Purchases as people mean them: a checkout, its order if there is one, and the state of both."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any
from zoneinfo import ZoneInfo

from audit.queries import lines_of_order
from orders.anomalies.current_holds import holds_of
from orders.core.api_objects.documents import PurchaseDocument, order_document
from orders.core.purchase_status.states import UTC, PurchaseState
from orders.core.shipping_holds import Hold
from orders.models import CheckoutSession, Operation, Order
from orders.purchases.purchase_facts import full_state_of, states_of_checkouts, states_of_orders


@dataclass(frozen=True, slots=True, kw_only=True)
class Purchase:
    """A checkout with what became of it. `order` is the one that stands, or else the newest."""

    checkout: CheckoutSession
    order: Order | None
    state: PurchaseState
    buyer: dict[str, Any]

    @property
    def id(self) -> str:
        """What its page is addressed by."""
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
        """What people call the buyer: the name, or else the address; empty where none is known."""
        return str(self.buyer.get("name") or self.buyer.get("email") or "")


def purchases_of(checkouts: Iterable[CheckoutSession], *, zone: ZoneInfo = UTC) -> list[Purchase]:
    """Return the purchases of some checkouts, in the same order, in a fixed number of queries."""
    checkouts = list(checkouts)
    orders = _orders_of(checkouts)
    unbought = [checkout for checkout in checkouts if checkout.id not in orders]
    buyers = _buyers_who_paid(unbought)
    states = states_of_orders(orders.values(), zone=zone)
    if unbought:
        states |= states_of_checkouts(unbought, zone=zone)
    return [
        Purchase(
            checkout=checkout,
            order=(order := orders.get(checkout.id)),
            state=states[order.id if order else checkout.id],
            buyer=order.buyer if order else buyers.get(checkout.id) or checkout.buyer,
        )
        for checkout in checkouts
    ]


def _orders_of(checkouts: Sequence[CheckoutSession]) -> dict[str, Order]:
    """Return the order that speaks for each checkout; one that was cancelled only if alone.

    None speaks for a checkout that is being paid for again.
    """
    is_paid_for = CheckoutSession.Status.COMPLETING
    ids = [checkout.id for checkout in checkouts if checkout.status != is_paid_for]
    rows = Order.objects.filter(checkout__in=ids)
    rows = rows.select_related("merchant", "checkout")
    newest_last = sorted(
        rows, key=lambda row: (row.status != Order.Status.CANCELLED, row.created_at, row.id)
    )
    return {order.checkout_id: order for order in newest_last}


def _buyers_who_paid(checkouts: Sequence[CheckoutSession]) -> dict[str, dict[str, Any]]:
    """Return whom the last try to pay named, by the checkout; not every one names anybody."""
    if not checkouts:
        return {}
    charges = Operation.objects.filter(
        checkout__in=[checkout.id for checkout in checkouts], type=Operation.Type.CHARGE
    )
    rows = charges.order_by("id").values_list("checkout_id", "handler_request__buyer")
    return {checkout_id: buyer for checkout_id, buyer in rows if buyer}


def checkout_id_of(purchase_id: str) -> str | None:
    """Return the checkout that an id belongs to: a checkout's own, or an order's.

    The order may never have come to be: then only the audit log knows what was to be bought. Whose
    the checkout is has to be seen to by the caller.
    """
    if purchase_id.startswith("cs_"):
        return purchase_id
    if order := Order.objects.filter(id=purchase_id).only("checkout_id").first():
        return order.checkout_id
    lines = lines_of_order(purchase_id, at_most=1)
    return next((line.checkout_session_id for line in lines if line.checkout_session_id), None)


def order_of_checkout(checkout: CheckoutSession) -> Order | None:
    """Return the order of a checkout that speaks for it: of several, the one that is not off.

    A checkout that was bought again after a release has two; one that can be bought again has none
    that does.
    """
    if checkout.status != CheckoutSession.Status.COMPLETED:
        return None
    return checkout.orders.order_by("-created_at", "-id").first()


def merchant_order_document(order: Order, holds: Sequence[Hold] | None = None) -> dict[str, Any]:
    """Return an order with its fraud warning and all of its shipping holds. Not for agents."""
    warning = {"fraud_warning": order.fraud_warning} if order.fraud_warning else {}
    return order_document(order, holds=holds_of(order) if holds is None else [*holds], **warning)


def purchase_document(checkout: CheckoutSession, *, order: Order | None = None) -> dict[str, Any]:
    """Return a purchase as the API shows it; without `order` the one that stands now.

    None speaks for a checkout that is being paid for again.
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
