"""The amount owed after a failed refund, once later refunds are assigned to other items."""

import pytest

from orders.accounting.refunds_owed import amounts_owed
from tests.orders.refunds.test_unassigned_amounts import (
    MUGS,
    bounce,
    buy,
    counts,
    refund_outside,
    ship,
)
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow
GOODWILL, BAG, MUG = {"goodwill": True}, {"line_items": units(1)}, {"line_items": units(0, 1)}


def owed(order_id):
    return amounts_owed([order_id])[order_id]


def refund(shop, order_id, body):
    return shop.order_action(order_id, "refund", body).json()["reference"]


def assign(shop, order_id, body):
    assert shop.order_action(order_id, "assign", body).status == 200


@pytest.mark.extended
@pytest.mark.parametrize(
    ("amount", "purpose", "still_owed"),
    [
        (500, GOODWILL, 1800),
        (2000, GOODWILL, 1800),
        (1500, BAG, 1800),
        (1600, BAG, 1700),
        (2400, {"line_items": units(1, 1)}, 900),
        (1850, MUGS | GOODWILL, 0),
    ],
)
def test_an_amount_repays_the_mugs_only_if_it_may_be_for_them(
    acme, stripe, amount, purpose, still_owed
):
    order_id = buy(acme)
    bounce(acme, stripe, refund(acme, order_id, MUGS))
    refund(acme, order_id, {"amount": amount})

    assign(acme, order_id, purpose)

    assert owed(order_id) == still_owed


@pytest.mark.extended
def test_goodwill_from_the_dashboard_is_owed_as_well_if_it_fails(acme, stripe):
    order_id = buy(acme)
    mugs = refund_outside(acme, stripe, order_id, 1800)
    assign(acme, order_id, MUGS)
    bounce(acme, stripe, mugs)
    goodwill = refund_outside(acme, stripe, order_id, 500)

    assign(acme, order_id, GOODWILL)
    assert owed(order_id) == 1800
    bounce(acme, stripe, goodwill)
    assert owed(order_id) == 2300
    refund(acme, order_id, MUGS)
    assert owed(order_id) == 500


@pytest.mark.extended
@pytest.mark.parametrize("was_assigned", [False, True])
def test_goodwill_repays_failed_goodwill(acme, stripe, was_assigned):
    order_id = buy(acme)
    first = refund(acme, order_id, {"amount": 500})
    if was_assigned:
        assign(acme, order_id, GOODWILL)
    bounce(acme, stripe, first)
    if was_assigned:
        refund(acme, order_id, BAG)
    assert owed(order_id) == 500

    refund(acme, order_id, {"amount": 500})
    assign(acme, order_id, GOODWILL)

    assert owed(order_id) == 0


@pytest.mark.extended
def test_a_refund_of_several_lines_repays_only_the_failed_one(acme, stripe):
    order_id = buy(acme)
    bounce(acme, stripe, refund(acme, order_id, MUGS))

    refund(acme, order_id, {"line_items": units(1, 1)})

    assert owed(order_id) == 900


def test_an_exact_repayment_takes_the_items_that_the_failed_refund_was_assigned_to(acme, stripe):
    order_id = buy(acme)
    mugs = refund_outside(acme, stripe, order_id, 1850)
    assign(acme, order_id, MUGS | GOODWILL)
    bounce(acme, stripe, mugs)

    refund(acme, order_id, {"amount": 1850})

    order = acme.order(order_id)
    assert (owed(order_id), counts(order, "refunded"), order["shipping_holds"]) == (0, [0, 2], [])


@pytest.mark.extended
def test_goodwill_repays_the_remainder_after_smaller_replacements(acme, stripe):
    order_id = buy(acme)
    bounce(acme, stripe, refund(acme, order_id, MUGS))
    for body in (MUG, MUG | {"amount": 400}, BAG):
        refund(acme, order_id, body)
    assert owed(order_id) == 500

    refund(acme, order_id, {"amount": 500})
    assign(acme, order_id, GOODWILL)

    assert owed(order_id) == 0


def test_the_shipping_stays_owed_until_it_is_refunded_again(acme, stripe):
    order_id, shipping = buy_items(acme, MUG=3, TEE=1), {"shipping_amount": 495}
    mug, tee = {"line_items": units(1)}, {"line_items": units(0, 1)}
    bounce(acme, stripe, refund(acme, order_id, tee | shipping))

    for body, still_owed in ((tee, 495), (mug, 495), (shipping, 0)):
        refund(acme, order_id, body)
        assert owed(order_id) == still_owed


def test_a_refund_made_before_a_failure_is_for_another_unit(acme, stripe):
    order_id = buy(acme)
    first = refund(acme, order_id, MUG)
    refund_outside(acme, stripe, order_id, 900)
    bounce(acme, stripe, first)

    assign(acme, order_id, MUG)

    assert (owed(order_id), ship(acme, order_id)) == (900, [2, 0])


@pytest.mark.extended
def test_a_failure_that_was_repaid_passes_on_no_items(acme, stripe):
    order_id = buy(acme)
    bounce(acme, stripe, refund(acme, order_id, MUG))
    refund(acme, order_id, {"line_items": units(1, 1)})
    bounce(acme, stripe, refund_outside(acme, stripe, order_id, 900))

    refund(acme, order_id, {"amount": 900})

    assert (owed(order_id), counts(acme.order(order_id), "refunded")) == (0, [1, 1])


def test_the_forms_say_whether_an_amount_counts_towards_the_failed_refund(acme, stripe):
    order_id, manager = buy(acme), member_of(acme, "manager")
    bounce(acme, stripe, refund(acme, order_id, MUGS))
    path = f"/orders/{order_id}"
    assert "counts towards the 18.00 USD" in manager.see(f"{path}/refund")
    reference = refund_outside(acme, stripe, order_id, 500)
    assert "5.00 USD without items" in manager.see(f"{path}/refund")

    form = manager.opens(f"{path}/assign", says="Review", refund=reference, goodwill="on")

    assert "It does not repay the failed refund" in form.send().text
