"""The actions that send goods."""

from __future__ import annotations

from dataclasses import replace

from tests.adversarial.goods.forms import SKUS, fill_in
from tests.adversarial.goods.model import COLOURS, FAILED, PENDING, counts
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
    order.pack(take(order.to_ship, parcel))


@action(2)
def ship_an_unpaid_unit(sale):
    order = sale.order
    paid = order.to_ship if order.refundable else []
    if unpaid := [unit for unit in order.units if unit not in paid]:
        unit = sale.random.choice(unpaid)
        units = [unit, *(other for other in paid if other.sku == unit.sku)]
        body = {"line_items": line_items(units), "despite_holds": ["amount_unassigned"]}
        sale.expect(409, "ship", body)


@action(1, lambda sale: sale.order.returned)
def send_a_refunded_unit_again(sale):
    order = sale.order
    unit = sale.random.choice([unit for unit in order.shipped if unit not in order.with_buyer])
    units = [unit, *(other for other in order.with_buyer if other.sku == unit.sku)]
    body = {
        "replaces": sale.document["shipments"][unit.parcel]["id"],
        "line_items": line_items(units),
    }
    sale.expect(409, "ship", body | {"despite_holds": ["amount_unassigned"]})


@action(8, lambda sale: sale.order.with_buyer)
def send_again_or_exchange(sale):
    order = sale.order
    position = sale.random.choice(order.with_buyer).parcel
    units = sale.some([unit for unit in order.with_buyer if unit.parcel == position])
    others_are_back = any(unit.is_restocked for unit in order.with_buyer if unit not in units)
    exchanges = sale.chance(0.6) and not order.refunds(PENDING)
    products = {u.sku: COLOURS[u.product] for u in units if exchanges and u.product in COLOURS}
    body = {
        "replaces": sale.document["shipments"][position]["id"],
        "line_items": line_items(units),
        "restock": sale.restocks(units) and not others_are_back,
    }
    for item in body["line_items"]:
        if product := products.get(SKUS[item["index"]]):
            item["sku"] = product
    if not order.refundable:
        sale.expect(409, "ship", body | {"despite_holds": ["amount_unassigned"]})
        return
    if order.may_be_unpaid(units):
        sale.expect(409, "ship", body)
        body["despite_holds"] = ["amount_unassigned"]
    # A refund names no parcel, so it may have been for these units.
    is_ambiguous = len(order.with_buyer) < len(order.shipped) or order.refunds(FAILED)
    may_be_held = is_ambiguous or sale.holds or sale.requests
    if not (may_be_held or "despite_holds" in body) and sale.chance(0.5):
        fields = {f"quantity_{i}": counts(units)[sku] for i, sku in enumerate(SKUS)}
        fields |= {f"sku_{SKUS.index(sku)}": product for sku, product in products.items()}
        fields["restock"] = "on" if body["restock"] else "off"
        path = f"/orders/{sale.id}/parcels/{position + 1}/resend"
        sale.submit(fill_in(sale, sale.history.manager, path, fields))
    else:
        response = sale.post("ship", body)
        if response.status == 409 and may_be_held:
            return
        assert response.status == 200, response.content
        assert _newest_parcel(response) == counts(units)
    for unit in units:
        order.replaced.append(replace(unit, is_restocked=unit.is_restocked or body["restock"]))
        unit.product, unit.is_restocked = products.get(unit.sku, unit.product), False
    order.exchanged += counts(unit for unit in units if unit.sku in products)
    order.resent += counts(unit for unit in units if unit.sku not in products)
    if (request := sale.requests.get("return")) and position < request.parcels_before:
        request.replaced += counts(units) & request.quantities
    order.pack(units)
