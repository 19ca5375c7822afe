"""After the mugs' refund fails, the beans ship, the mugs are held and the buyer is notified."""

import pytest

from orders.tasks import announce_changed_holds
from tests.orders.fulfilment.test_shipping_holds import (
    BEANS_AND_MUGS,
    announced,
    codes,
    overrides,
    preview,
)
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow
MUGS = {"line_items": units(0, 2)}
SCENARIOS = ["declined", "pending", "bounced", "dashboard", "pending in the dashboard"]


def fail_refund(shop, stripe, scenario, meanwhile=lambda: None):
    """Buy beans and mugs, let the mugs' refund fail, and return the order's id."""
    card = "pm_card_pendingRefund" if "pending" in scenario else "pm_card_visa"
    order_id = shop.bought(card, **BEANS_AND_MUGS)
    if scenario == "declined":
        shop.set_stripe_key(stripe.restricted_key(shop.account, without=["refunds:write"]))
        assert shop.order_action(order_id, "refund", MUGS).status == 502
        shop.set_stripe_key(shop.account)
        return order_id
    if "dashboard" in scenario:
        refund = shop.refund_in_dashboard(stripe, order_id, 1800)["id"]
        shop.deliver_events()
        assert shop.order_action(order_id, "assign", MUGS).status == 200
    else:
        refund = shop.order_action(order_id, "refund", MUGS).json()["reference"]
    meanwhile()
    stripe.end_refund(refund, "failed")
    shop.deliver_events()
    return order_id


def parcels(shop, order_id):
    return [parcel["line_items"] for parcel in shop.order(order_id)["shipments"]]


@pytest.mark.sample("declined")
@pytest.mark.parametrize("scenario", SCENARIOS)
def test_the_beans_stay_in_the_queue_and_ship_in_a_batch(acme, stripe, scenario):
    order_id, manager = fail_refund(acme, stripe, scenario), member_of(acme, "manager")

    for queue in ("to_ship", "refund_failed"):
        assert order_id in manager.see(f"/orders/?queue={queue}")
    page = manager.see(f"/orders/{order_id}")
    assert "Ship the remaining 2 items." in page
    assert "2 with a failed refund" in page
    assert "Mug" not in manager.see(f"/orders/{order_id}/packing-slip")
    assert announced(order_id)[-1] == []
    for _ in range(2):
        manager.send(preview(manager, order_id), {})

    assert parcels(acme, order_id) == [units(2)]


@pytest.mark.fast
def test_no_default_parcel_has_the_mugs(acme, stripe):
    order_id = fail_refund(acme, stripe, "declined")

    beans, remainder = (acme.order_action(order_id, "ship") for _ in range(2))

    assert parcels(acme, order_id) == [units(2)]
    assert (codes(beans.json()), remainder.status) == (["refund_failed"], 409)
    assert acme.order_action(order_id, "refund", MUGS).json()["order"]["status"] == "shipped"


def test_the_mugs_stay_out_after_a_refund_of_something_else(acme, stripe):
    order_id = fail_refund(acme, stripe, "declined")
    acme.order_action(order_id, "refund", {"amount": 1850})

    acme.order_action(order_id, "ship", {"despite_holds": ["amount_unassigned"]})

    assert parcels(acme, order_id) == [units(2)]


def test_the_form_asks_before_it_ships_the_mugs(acme, stripe):
    order_id, manager = fail_refund(acme, stripe, "pending"), member_of(acme, "manager")
    path = f"/orders/{order_id}/ship"

    assert 'name="quantity_1" value="0"' in manager.see(path)
    assert "A failed refund may be for items" in manager.do(path, quantity_0="2", quantity_1="2")
    manager.do(path, quantity_0="2", quantity_1="2", despite_refund_failed="on")

    assert parcels(acme, order_id) == [units(2, 2)]
    assert overrides(acme, order_id) == [["refund_failed"]]


@pytest.mark.sample("1800-holds0")
@pytest.mark.parametrize(("amount", "holds"), [(1800, ["refund_failed"]), (500, [])])
def test_a_failed_amount_holds_if_it_could_be_for_an_item(acme, stripe, amount, holds):
    order_id = acme.bought(**BEANS_AND_MUGS)
    refund = acme.refund_in_dashboard(stripe, order_id, amount)
    acme.deliver_events()

    stripe.end_refund(refund["id"], "failed")
    acme.deliver_events()

    assert codes(acme.order(order_id)) == announced(order_id)[-1] == holds
    acme.order_action(order_id, "refund", MUGS)
    announce_changed_holds()
    assert codes(acme.order(order_id)) == announced(order_id)[-1] == []
