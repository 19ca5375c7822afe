"""The actions that move or assign an order's money."""

from __future__ import annotations

from dataclasses import replace

from tests.adversarial.goods.model import (
    FAILED,
    PENDING,
    SHIPPING,
    SUCCEEDED,
    Money,
    Purpose,
    counts,
    price_of,
)
from tests.adversarial.goods.sale import action, line_items, take


def is_authorised(sale):
    return not (sale.order.captured or sale.order.is_voided)


def is_refundable(sale):
    return sale.order.refundable > 0


def _capture(sale, amount, body):
    order = sale.order
    assert sale.expect(200, "capture", body)["amount"] == amount
    order.captured = amount
    if amount < order.total:
        order.money.append(Money("uncaptured", order.total - amount, "uncaptured"))


@action(8, is_authorised)
def capture_by_amount(sale):
    amount = sale.order.total - sale.amount(sale.order.total - 100)
    _capture(sale, amount, {"amount": amount})


@action(8, is_authorised)
def capture_by_item(sale):
    order, restock = sale.order, sale.chance(0.7)
    units = sale.some(order.units)
    body = {"line_items": line_items(units), "restock": restock}
    _capture(sale, price_of(units) + SHIPPING, body)
    remaining = [unit for unit in order.units if unit not in units]
    uncaptured = order.money[0] if order.money else Money("uncaptured", 0, "")
    order.record(Purpose(remaining, restock=restock, assigned={uncaptured: uncaptured.amount}))


@action(2, is_authorised)
def void(sale):
    sale.expect(200, "void", {})
    sale.order.void()


@action(6, lambda sale: is_refundable(sale) and sale.order.unrefunded)
def refund_by_item(sale):
    order = sale.order
    purpose = Purpose(sale.some(order.unrefunded), restock=sale.chance(0.6))
    body = {"line_items": line_items(purpose.units), "restock": purpose.restock}
    if not purpose.price:
        assert sale.expect(200, "refund", body)["object"] == "order"
        order.record(purpose)
        return
    if order.shipping_left and sale.chance(0.2):
        purpose.shipping, body["shipping_amount"] = SHIPPING, sale.net_shipping
    amount = min(purpose.price, order.refundable)
    if amount == purpose.price and sale.chance(0.15):  # a restocking fee
        amount = body["amount"] = amount - 200
    can_overpay = order.refundable + order.unassigned.total() > purpose.price
    if can_overpay and order.may_be_repaid(purpose.units):
        sale.expect(409, "refund", body)
        if sale.chance(0.5):
            return
    if order.unassigned:
        body["despite_unassigned"] = True
    sale.refund("refund", body, amount, purpose)


@action(2, lambda sale: sale.order.units_in(PENDING, SUCCEEDED))
def refund_a_unit_twice(sale):
    unit = sale.random.choice(sale.order.units_in(PENDING, SUCCEEDED))
    units = [unit, *(other for other in sale.order.unrefunded if other.sku == unit.sku)]
    sale.expect(409, "refund", {"line_items": line_items(units), "despite_unassigned": True})


@action(3, is_refundable)
def refund_by_amount(sale):
    if amount := sale.amount(sale.order.refundable):
        sale.refund("refund", {"amount": amount}, amount)


@action(3, is_refundable)
def refund_in_the_dashboard(sale):
    if amount := sale.amount(sale.order.refundable):
        sale.refund_in_dashboard(amount)


@action(0.5, is_refundable)
def refund_the_rest(sale):
    order = sale.order
    purpose = Purpose(order.unrefunded, order.shipping_left, restock=True)
    sale.refund("refund", {"restock": True}, order.refundable, purpose)


@action(6, lambda sale: sale.order.refunds(PENDING))
def end_a_pending_refund(sale):
    refund = sale.random.choice(sale.order.refunds(PENDING))
    sale.end_refund(refund, sale.random.choice([SUCCEEDED, FAILED]))


@action(2, lambda sale: sale.order.refunds(SUCCEEDED))
def bounce(sale):
    sale.end_refund(sale.random.choice(sale.order.refunds(SUCCEEDED)), FAILED)


def _just_failed(sale):
    """Return the newest refund's purpose, if it has failed and its units are as it left them."""
    order = sale.order
    for purpose in order.purposes[-1:]:
        is_newest = purpose.refund and order.refunds(FAILED)[-1:] == order.money[-1:]
        is_same = take(order.unrefunded, counts(purpose.units)) == purpose.units
        if is_newest and is_same and purpose.refund is order.money[-1] and not purpose.assigned:
            return purpose
    return None


@action(15, _just_failed)
def repay_the_same_amount(sale):
    purpose = replace(_just_failed(sale))
    amount = purpose.refund.amount
    if sale.chance(0.5):
        sale.refund_in_dashboard(amount, purpose)
    else:
        sale.refund("refund", {"amount": amount}, amount, purpose)


@action(20, lambda sale: _just_failed(sale) and sale.order.refundable > 300)
def apologise_for_the_failure(sale):
    order, amount = sale.order, sale.amount(300)
    sale.refund_in_dashboard(amount)
    sale.shop.catch_up()
    sale.expect(200, "assign", {"refund": order.money[-1].reference, "goodwill": True})
    order.record(Purpose(assigned={order.money[-1]: amount}))


@action(6, lambda sale: sale.order.unassigned)
def assign(sale):
    order = sale.order
    money, amount = sale.random.choice(list(order.unassigned.items()))
    left = order.unrefunded
    if not money.follows_failure:
        left.sort(key=lambda unit: unit.is_removed)
    units = sale.some(left) if sale.chance(0.8) else []
    while price_of(units) > amount:
        units.pop()
    is_goodwill = not price_of(units) or sale.chance(0.3)
    purpose = Purpose(units, assigned={money: amount if is_goodwill else price_of(units)})
    body = {"refund": money.reference, "goodwill": is_goodwill}
    if units:
        purpose.restock = sale.chance(0.6)
        body |= {"line_items": line_items(units), "restock": purpose.restock}
    sale.expect(200, "assign", body)
    order.record(purpose)


@action(2, lambda sale: sale.completed)
def retry(sale):
    path, body, options = sale.random.choice(sale.completed)
    assert sale.post(path, body, **options).status in (200, 201, 202, 402)
