"""The assistant's requests to cancel, to return and for another address, and their decisions."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from django.test import Client

from orders.core.buyers.address_confirmations import confirmation_path
from tests.adversarial.goods.model import SUCCEEDED, counts
from tests.adversarial.goods.sale import ADDRESS, action, line_items, skus_in, take

MAX_REQUESTS = 5


@dataclass
class Request:
    id: str
    street: str = ""
    quantities: Counter | None = None
    taken_before: Counter | None = None
    exchanged_before: Counter | None = None  # only for a return
    is_approved: bool = False
    reason: str = ""
    parcels_before: int = 0
    replaced: Counter = field(default_factory=Counter)  # from those parcels, since

    def units(self, order):
        """Return the units to return or cancel, less those refunded or replaced since."""
        if not self.quantities:
            return order.to_ship
        if self.exchanged_before is None:
            return take(order.to_ship, self.quantities - (order.cancelled - self.taken_before))
        replaced = self.replaced | (order.exchanged - self.exchanged_before)
        taken = order.returned - self.taken_before + replaced
        return take(order.with_buyer, self.quantities - taken)

    def path(self, decision):
        return f"requests/{self.id}/{decision}"


def _request(sale, kind, body, **details):
    created = sale.expect(201, "requests", {"type": kind, **body}, role="agent")
    sale.requests[kind] = Request(created["id"], parcels_before=sale.order.parcels, **details)
    sale.request_count += 1


def _can_request(sale, *conflicting):
    has_money = sale.order.refundable or not sale.order.captured
    return (
        has_money and sale.request_count < MAX_REQUESTS and not sale.requests.keys() & conflicting
    )


def _can_change(sale, *conflicting):
    return _can_request(sale, *conflicting) and sale.order.is_open and not sale.order.is_cancelled


@action(3, lambda sale: _can_change(sale, "cancel", "return"))
def ask_to_cancel(sale):
    order = sale.order
    if order.captured and order.to_ship and sale.chance(0.6):
        units = sale.some(order.to_ship)
        details = {"quantities": counts(units), "taken_before": order.cancelled}
        _request(sale, "cancel", {"line_items": line_items(units)}, **details)
    else:
        _request(sale, "cancel", {})


@action(6, lambda sale: _can_request(sale, "cancel") and sale.order.with_buyer)
def ask_to_return(sale):
    """Other items replace a pending request, but must include those that were approved."""
    order, pending = sale.order, sale.requests.get("return")
    units = sale.some(order.with_buyer)
    body = {"type": "return", "line_items": line_items(units)}
    if pending and counts(units) in (pending.quantities, counts(pending.units(order))):
        assert sale.expect(200, "requests", body, role="agent")["id"] == pending.id
        return
    if pending and pending.is_approved and counts(pending.units(order)) - counts(units):
        sale.expect(409, "requests", body, role="agent")
        return
    before = {"taken_before": order.returned, "exchanged_before": order.exchanged.copy()}
    _request(sale, "return", body, quantities=counts(units), **before)
    if pending:
        sale.expect(409, pending.path("accept"), {})
    if sale.chance(0.5):  # to be refunded on arrival
        sale.expect(200, sale.requests["return"].path("approve"), {"message": "Send it to us."})
        sale.requests["return"].is_approved = True


def _units_beyond_the_return(sale):
    pending = sale.requests.get("return")
    if not (pending and pending.units(sale.order) and _can_request(sale, "cancel")):
        return []
    return take(sale.order.with_buyer, counts(sale.order.with_buyer) - pending.quantities)


@action(5, _units_beyond_the_return)
def complain_about_another_unit(sale):
    """The first complaint may have had no reason, so the buyer gives that one first."""
    order, pending = sale.order, sale.requests["return"]
    unit, earlier = sale.random.choice(_units_beyond_the_return(sale)), pending.units(order)
    if not pending.reason:
        items = line_items(take(order.units, pending.quantities))
        body = {"type": "return", "line_items": items, "reason": "Faulty"}
        assert sale.expect(200, "requests", body, role="agent")["id"] == pending.id
    body = {"line_items": line_items([unit]), "reason": f"Fault {len(sale.log)}"}
    before = {"taken_before": order.returned, "exchanged_before": order.exchanged.copy()}
    quantities = counts([*earlier, unit])
    if counts([unit]) < counts(earlier):  # it could be a correction
        sale.expect(409, "requests", {"type": "return", **body}, role="agent")
        body["line_items"] = line_items([*earlier, unit])
    _request(sale, "return", body, quantities=quantities, reason=body["reason"], **before)
    retry = sale.expect(200, "requests", {"type": "return", **body}, role="agent")
    assert (retry["id"], skus_in(retry["line_items"])) == (sale.requests["return"].id, quantities)
    sale.expect(409, pending.path("accept"), {})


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
    order, request = sale.order, sale.requests["cancel"]
    path, units = request.path("accept"), request.units(order)
    is_whole = counts(units) == counts(order.to_ship)
    # Decided before the refund, because the cancellation stands even if that fails.
    has_shipped = request.quantities and (
        request.quantities - (order.cancelled - request.taken_before) - counts(units)
    )
    if not order.captured:
        sale.expect(200, path, {})
        order.void()
    elif not order.refundable or ((order.shipped or request.quantities) and not units):
        sale.expect(409, path, {})
        return
    elif is_whole and not order.shipped:
        purpose = order.purpose(order.unrefunded, order.shipping_left, restock=True)
        sale.refund(path, {}, order.refundable, purpose)
    else:
        purpose = order.purpose(units, restock=True)
        purpose.assigned = order.deductions(purpose.price, "uncaptured")
        _refund_units(sale, path, {}, purpose)
    order.is_cancelled = is_whole and not has_shipped
    del sale.requests["cancel"]


@action(7, lambda sale: "return" in sale.requests)
def accept_the_return(sale):
    order, request = sale.order, sale.requests["return"]
    units = request.units(order)
    if not (units and order.refundable):
        sale.expect(409, request.path("accept"), {})
        return
    body = {"restock": sale.restocks(units), "refund_shipping": sale.chance(0.2)}
    if sale.chance(0.3):  # only these have arrived
        units = sale.some(units)
        body["line_items"] = line_items(units)
    shipping = order.shipping_left * body["refund_shipping"]
    purpose = order.purpose(units, shipping, restock=body["restock"])
    if any(money.source == "uncaptured" for money in order.unassigned):
        body["deduct_unassigned"] = False
    _refund_units(sale, request.path("accept"), body, purpose)
    del sale.requests["return"]


def _refund_units(sale, path, body, purpose):
    order = sale.order
    charged = purpose.price - sum(purpose.assigned.values())
    ambiguous = order.deductions(charged, "api", "dashboard")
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
