"""The assistant's requests to cancel, to return and for another address, and their decisions."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from django.test import Client

from orders.core.buyers.address_confirmations import confirmation_path
from tests.adversarial.goods.model import SUCCEEDED, Purpose, counts
from tests.adversarial.goods.sale import ADDRESS, action, line_items, take

MAX_REQUESTS = 5


@dataclass
class Request:
    id: str
    street: str = ""
    quantities: Counter | None = None
    returned_before: Counter | None = None

    def units(self, order):
        """Return the units to return, less the shipped ones that were refunded since."""
        return take(order.with_buyer, self.quantities - (order.returned - self.returned_before))

    def path(self, decision):
        return f"requests/{self.id}/{decision}"


def _request(sale, kind, body, **details):
    created = sale.expect(201, "requests", {"type": kind, **body}, role="agent")
    sale.requests[kind] = Request(created["id"], **details)
    sale.request_count += 1


def _can_request(sale, *conflicting):
    has_money = sale.order.refundable or not sale.order.captured
    return (
        has_money and sale.request_count < MAX_REQUESTS and not sale.requests.keys() & conflicting
    )


def _can_change(sale, *conflicting):
    return _can_request(sale, *conflicting) and sale.order.is_open and not sale.order.is_cancelled


@action(2, lambda sale: _can_change(sale, "cancel", "return"))
def ask_to_cancel(sale):
    _request(sale, "cancel", {})


@action(6, lambda sale: _can_request(sale, "cancel", "return") and sale.order.with_buyer)
def ask_to_return(sale):
    units = sale.some(sale.order.with_buyer)
    details = {"quantities": counts(units), "returned_before": sale.order.returned}
    _request(sale, "return", {"line_items": line_items(units)}, **details)
    if sale.chance(0.5):  # to be refunded on arrival
        sale.expect(200, sale.requests["return"].path("approve"), {"message": "Send it to us."})


@action(1, lambda sale: _can_change(sale, "address"))
def ask_for_another_address(sale):
    street = f"Allee {len(sale.log)}"
    _request(sale, "address", {"shipping_address": ADDRESS | {"line1": street}}, street=street)


@action(4, lambda sale: "address" in sale.requests)
def accept_the_address(sale):
    request = sale.requests.pop("address")
    sale.expect(409, request.path("accept"), {})
    assert Client().post(confirmation_path(request.id), {"action": "confirm"}).status_code == 303
    sale.expect(200, request.path("accept"), {})
    sale.order.street = request.street


@action(1, lambda sale: sale.requests)
def decline(sale):
    request = sale.requests.pop(sale.random.choice(sorted(sale.requests)))
    sale.expect(200, request.path("decline"), {})


@action(5, lambda sale: "cancel" in sale.requests)
def accept_the_cancellation(sale):
    order, path = sale.order, sale.requests["cancel"].path("accept")
    if not order.captured:
        sale.expect(200, path, {})
        order.void()
    elif not order.refundable or (order.shipped and not order.to_ship):
        sale.expect(409, path, {})
        return
    elif not order.shipped:
        purpose = Purpose(order.unrefunded, order.shipping_left, restock=True)
        sale.refund(path, {}, order.refundable, purpose)
    else:
        purpose = Purpose(order.to_ship, restock=True)
        purpose.assigned = _deductions(order, purpose.price, "uncaptured")
        _refund_units(sale, path, {}, purpose)
    order.is_cancelled = True
    del sale.requests["cancel"]


@action(7, lambda sale: "return" in sale.requests)
def accept_the_return(sale):
    order, request = sale.order, sale.requests["return"]
    units = request.units(order)
    if not (units and order.refundable):
        sale.expect(409, request.path("accept"), {})
        return
    body = {"restock": sale.chance(0.6), "refund_shipping": sale.chance(0.2)}
    if sale.chance(0.3):  # only these have arrived
        units = sale.some(units)
        body["line_items"] = line_items(units)
    purpose = Purpose(units, order.shipping_left * body["refund_shipping"], body["restock"])
    if any(money.source == "uncaptured" for money in order.unassigned):
        body["deduct_unassigned"] = False
    _refund_units(sale, request.path("accept"), body, purpose)
    del sale.requests["return"]


def _deductions(order, price, *sources):
    """Return the unassigned money that can count towards a price, oldest first."""
    shares = {}
    for money, amount in order.unassigned.items():
        if money.source in sources and (share := min(amount, price - sum(shares.values()))):
            shares[money] = share
    return shares


def _refund_units(sale, path, body, purpose):
    order = sale.order
    charged = purpose.price - sum(purpose.assigned.values())
    ambiguous = _deductions(order, charged, "api", "dashboard")
    amount, if_deducted = min(charged, order.refundable), charged - sum(ambiguous.values())
    if if_deducted < amount and "deduct_unassigned" not in body:
        sale.expect(409, path, body)
        is_settled = all(money.status == SUCCEEDED for money in ambiguous)
        body["deduct_unassigned"] = is_settled and sale.chance(0.5)
    if body.get("deduct_unassigned", True):
        amount = min(amount, if_deducted)
        purpose.assigned |= ambiguous
    if amount:
        sale.refund(path, body, amount, purpose)
    else:
        sale.expect(200, path, body)
        order.record(purpose)
