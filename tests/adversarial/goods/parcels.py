"""The actions that send goods."""

from __future__ import annotations

from tests.adversarial.goods.model import FAILED, counts
from tests.adversarial.goods.sale import action, line_items, skus_in, take


def _newest_parcel(response):
    return skus_in(response.json()["shipments"][-1]["line_items"])


@action(7, lambda sale: sale.order.refundable and sale.order.is_open and sale.order.to_ship)
def ship(sale):
    """The holds that the order shows have been checked against the model."""
    order, body = sale.order, {}
    failed = counts(order.units_in(FAILED))  # these may wait for another refund
    certain = take(order.to_ship, counts(order.to_ship) - failed)
    if certain and sale.chance(0.7):
        certain = sale.some(certain)
        body["line_items"] = line_items(certain)
    if holds := sorted(sale.holds):
        sale.expect(409, "ship", body | ({"despite_holds": holds[1:]} if holds[1:] else {}))
        if sale.chance(0.5):
            return
        body["despite_holds"] = holds
    response = sale.post("ship", body)
    assert response.status == 200, response.content
    parcel = _newest_parcel(response)
    allowed = certain if "line_items" in body else order.to_ship
    assert counts(certain) <= parcel <= counts(allowed)
    for unit in take(order.to_ship, parcel):
        unit.is_shipped = True
    order.parcels.append(parcel)


@action(2)
def ship_an_unpaid_unit(sale):
    order = sale.order
    paid = order.to_ship if order.refundable else []
    if unpaid := [unit for unit in order.units if unit not in paid]:
        unit = sale.random.choice(unpaid)
        units = [unit, *(other for other in paid if other.sku == unit.sku)]
        body = {"line_items": line_items(units), "despite_holds": ["amount_unassigned"]}
        sale.expect(409, "ship", body)


@action(3, lambda sale: sale.order.parcels)
def send_again(sale):
    order = sale.order
    position = sale.random.choice([index for index, left in enumerate(order.parcels) if left])
    units = sale.some(take(order.shipped, order.parcels[position]))
    body = {"replaces": sale.document["shipments"][position]["id"], "line_items": line_items(units)}
    if not (order.refundable and counts(units) <= counts(order.with_buyer)):
        sale.expect(409, "ship", body | {"despite_holds": ["amount_unassigned"]})
        return
    if order.may_be_unpaid(units):
        sale.expect(409, "ship", body)
        body["despite_holds"] = ["amount_unassigned"]
    response = sale.post("ship", body)
    # A refund names no parcel, so it may have been for these units.
    is_ambiguous = len(order.with_buyer) < len(order.shipped) or order.refunds(FAILED)
    if response.status == 409 and (is_ambiguous or sale.holds or sale.requests):
        return
    assert response.status == 200, response.content
    assert _newest_parcel(response) == counts(units)
    order.parcels[position] -= counts(units)
    order.parcels.append(counts(units))
    order.resent += counts(units)
