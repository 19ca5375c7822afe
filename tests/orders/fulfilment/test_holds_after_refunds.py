"""Shipping holds stay accurate after refunds, and block the API only if the setting says so."""

import pytest

from tests.orders.fulfilment.test_failed_refunds import MUGS, fail_refund, parcels
from tests.orders.fulfilment.test_shipping_holds import BEANS_AND_MUGS, codes
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow


def fail_refund_of_everything(shop, stripe):
    order_id = shop.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
    refund = shop.order_action(order_id, "refund", {"line_items": units(2, 2)}).json()
    stripe.end_refund(refund["reference"], "failed")
    shop.deliver_events()
    return order_id


@pytest.mark.extended
def test_an_assignment_returns_the_holds_that_remain(acme, stripe):
    order_id = acme.bought(**BEANS_AND_MUGS)
    acme.order_action(order_id, "refund", {"amount": 1800})
    stripe.early_fraud_warning(acme.order(order_id)["payment"]["reference"])
    acme.deliver_events()

    assert codes(acme.order_action(order_id, "assign", MUGS).json()) == ["fraud_warning"]


@pytest.mark.extended
def test_does_not_prompt_a_refund_for_a_buyer_who_was_repaid(acme, stripe):
    order_id, manager = fail_refund(acme, stripe, "declined"), member_of(acme, "manager")
    acme.order_action(order_id, "ship")
    assert "Refund the buyer" in manager.see(f"/orders/{order_id}/ship")

    acme.order_action(order_id, "refund", {"amount": 1850})

    for path in ("", "/ship"):
        page = manager.see(f"/orders/{order_id}{path}")
        assert "Refund the buyer" not in page
        assert "may have been for them" in page
    assert "still owed" not in acme.order_action(order_id, "ship").json()["detail"]
    assert acme.order_action(order_id, "assign", MUGS).json()["status"] == "shipped"


@pytest.mark.extended
def test_a_failed_refund_stops_the_api(acme, stripe):
    order_id = fail_refund_of_everything(acme, stripe)

    assert acme.order_action(order_id, "ship").status == 409
    acme.order_action(order_id, "ship", {"despite_holds": ["refund_failed"]})

    assert parcels(acme, order_id) == [units(2, 2)]


@pytest.mark.extended
def test_units_whose_failed_refund_was_repaid_by_amount_do_not_ship(acme, stripe):
    order_id = fail_refund_of_everything(acme, stripe)
    acme.order_action(order_id, "refund", {"amount": 4700})

    assert acme.order_action(order_id, "ship").status == 409


def test_a_refund_paid_another_way_is_not_in_progress(acme, stripe):
    order_id, manager = fail_refund_of_everything(acme, stripe), member_of(acme, "manager")

    manager.do(f"/orders/{order_id}/paid-another-way", note="Bank transfer")

    order = acme.order(order_id)
    assert codes(order) == ["refund_pending"]
    assert "in progress" not in order["shipping_holds"][0]["message"]
    assert acme.order_action(order_id, "ship").status == 409
