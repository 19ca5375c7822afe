"""The actions that restock goods without moving money."""

from __future__ import annotations

from dataclasses import replace

from tests.adversarial.goods.forms import SKUS, fill_in
from tests.adversarial.goods.model import PENDING
from tests.adversarial.goods.sale import action


def _body(unit, quantity=1):
    item = {"index": SKUS.index(unit.sku), "sku": unit.product, "quantity": quantity}
    return {"line_items": [item | {"quantity_returned": quantity * unit.is_shipped}]}


def _restock(sale, unit):
    index = SKUS.index(unit.sku)
    if sale.chance(0.5):
        sale.expect(200, "restock", _body(unit))
    else:
        returned = f"returned_{index}_{int(unit.product != unit.sku)}"
        fields = {returned if unit.is_shipped else f"unshipped_{index}": 1}
        sale.submit(fill_in(sale, sale.history.manager, f"/orders/{sale.id}/restock", fields))
    unit.is_restocked = True


def _can_come_back(sale):
    """Return the units that have shipped or never will, while no refund may restock them."""
    order = sale.order
    has_ended = order.was_all_refunded and not order.shipped
    units = [] if order.refunds(PENDING) else order.off_the_shelf
    return [unit for unit in units if unit.is_shipped or unit.is_removed or has_ended]


@action(7, _can_come_back)
def restock(sale):
    _restock(sale, sale.random.choice(_can_come_back(sale)))


@action(1, lambda sale: sale.order.shipped)
def restock_more_than_was_sent(sale):
    unit = sale.random.choice(sale.order.shipped)
    away = sum(u.is_shipped and u.product == unit.product for u in sale.order.off_the_shelf)
    sale.expect(409, "restock", _body(unit, away + 1))


def _can_close(sale):
    order = sale.order
    is_settled = order.refundable and order.is_open and not order.refunds(PENDING)
    stranded = {unit.sku for unit in _can_come_back(sale) if not unit.is_shipped}
    return [
        unit for unit in order.to_ship if is_settled and unit.price and unit.sku not in stranded
    ]


@action(4, _can_close)
def close_an_unshipped_unit(sale):
    """This is allowed only if the buyer has its price back."""
    order, unit = sale.order, sale.random.choice(_can_close(sale))
    purpose = order.purpose([unit], restock=True)
    shares = order.deductions(purpose.price, "api", "dashboard", "uncaptured")
    if sum(shares.values()) < purpose.price:
        sale.expect(409, "restock", _body(unit))
    else:
        _restock(sale, unit)
        order.record(replace(purpose, assigned=shares))
