"""Staff's changes beside other refunds, returns and parcels. A mug costs 16.50, and a tee 22.00."""

import pytest

from orders.models import Merchant, Order
from orders.refunds.refund_from_store import StoreRefund, _difference
from tests import order_requests
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401
from tests.orders.stores.test_following import parcels
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    assert_nets,
    manager,  # noqa: F401
    refund_mug,
    requested,
)

# ruff: noqa: F811
pytestmark = pytest.mark.slow


def refund_amount(woo, sale, amount, line=None):
    lines = [] if line is None else [sale.in_shop()["line_items"][line]]
    entries = [{"id": each["id"], "quantity": 0, "refund_total": float(amount)} for each in lines]
    woo.refund(sale.row.stored_id, amount, line_items=entries)
    sale.sync()


@pytest.mark.parametrize(
    ("amount", "line", "left"),
    [
        ("10.00", None, 1000),
        ("22.00", 0, 2200),
        ("22.00", None, None),
        ("20.00", 1, None),
        ("20.00", None, None),
        ("27.50", None, 550),
        ("30.00", None, 3000),
    ],
)
def test_a_refund_by_item_replaces_only_the_same_refund(woo, sale, amount, line, left):
    refund_amount(woo, sale, amount, line)
    sale.act("refund", line_items=TEE)

    assert requested(sale.id) == (left and (left, None))


@pytest.mark.parametrize("amount", ["15.00", "20.00"])
def test_a_payment_made_another_way_explains_only_its_own_amount(woo, sale, manager, amount):
    Order.objects.filter(id=sale.id).update(amount_refunded_offline=2000)
    refund_amount(woo, sale, amount)
    if amount == "15.00":
        assert (requested(sale.id), sale.row.state) == ((1500, None), "differs")
        manager.do(f"/orders/{sale.id}/store-refund")
        sale.sync()

    assert_nets(sale, 77 - float(amount))


def test_a_payment_made_another_way_stops_only_its_repeat_in_the_plugin():
    paid = {"amount_total": 7700, "amount_captured": 7700, "amount_refunded_offline": 2000}
    order = Order(currency="usd", line_items=[], **paid)
    form = {"quantities": {}, "amounts": [], "restock": False, "reason": ""}

    assert not _difference(order, StoreRefund(amount=1500, total=7700, refunded=0, **form))
    assert _difference(order, StoreRefund(amount=2000, total=7700, refunded=0, **form))


def test_a_swapped_unit_ships(woo, sale):
    mug, tee = sale.in_shop()["line_items"]
    two = {"id": mug["id"], "quantity": 2, "subtotal": "30.00", "total": "30.00"}
    other = {"product_id": tee["product_id"], "quantity": 1, "subtotal": "15.00", "total": "15.00"}
    sale.edit_in_shop(line_items=[two, other], status="completed")

    assert (sale.in_sarvex()["status"], sale.row.state) == ("shipped", "synced")


def test_a_short_shipment_without_its_refund_differs(sale, manager):
    route = refund_mug(sale)
    sale.edit_in_shop(status="completed")
    manager.do(f"/orders/{sale.id}/store-refund-mistake")
    sale.sync()
    assert "in no parcel" in sale.row.detail
    sale.staff.rest("DELETE", route, force="true")
    sale.sync()
    assert sale.row.state == "differs"

    sale.act("ship")

    assert_nets(sale, "77.00")


@pytest.mark.parametrize("is_sent_first", [True, False])
def test_a_refund_during_a_return_is_for_the_shipped_unit(acme, woo, sale, manager, is_sent_first):
    woo.fulfil(sale.row.stored_id, {0: 1}, tracking_number="A")
    sale.sync()
    request = order_requests.requested(acme, sale.id, 1)
    refund_mug(sale)
    if not is_sent_first:
        sale.edit_in_shop(status="completed")
    manager.do(f"/orders/{sale.id}/store-refund")
    sale.edit_in_shop(status="completed")

    assert parcels(acme, sale.id) == [([1], "A"), ([2, 1], None)]
    assert order_requests.decide(acme, request, "accept").status == 409


def test_an_amount_beside_items_may_be_for_a_return(acme, woo, sale, manager):
    sale.act("ship")
    request = order_requests.requested(acme, sale.id, 2)
    refund_mug(sale)
    refund_amount(woo, sale, "16.50")
    for terms in ((1650, {0: 1}), (1650, None)):
        assert requested(sale.id) == terms
        manager.do(f"/orders/{sale.id}/store-refund")
        sale.sync()

    order_requests.decide(acme, request, "accept")

    assert sale.in_sarvex()["amount_refunded"] == 3300
    assert_nets(sale, "44.00")


def test_a_removal_does_not_delete_a_refund_by_amount(sale):
    sale.act("refund", amount=2201)
    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert (len(sale.in_shop()["refunds"]), requested(sale.id)) == (1, (2200, {1: 1}))


def test_a_removal_of_exactly_a_refunded_amount_is_deducted_once(sale):
    sale.act("refund", amount=2200)
    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert_nets(sale, "55.00")


def test_a_settled_entry_does_not_match_a_second_refund_of_its_line(woo, sale):
    refund_mug(sale)
    sale.act("refund", line_items=MUG)
    refund_amount(woo, sale, "22.00", line=1)

    sale.act("refund", line_items=MUG)

    assert requested(sale.id) == (2200, None)


def test_a_cheaper_swap_ships_and_requests_the_difference(sale):
    mug, tee = sale.in_shop()["line_items"]
    two = {"id": mug["id"], "quantity": 2, "subtotal": "30.00", "total": "30.00"}
    other = {"product_id": tee["product_id"], "quantity": 1, "subtotal": "10.00", "total": "10.00"}
    sale.edit_in_shop(line_items=[two, other], status="completed")

    assert (sale.in_sarvex()["status"], requested(sale.id)) == ("shipped", (550, None))


def test_the_api_does_not_ship_what_staff_refunded(acme, sale):
    Merchant.objects.filter(id=acme.id).update(enforces_all_holds=False)
    refund_mug(sale)

    assert acme.order_action(sale.id, "ship").status == 409
    sale.act("ship", line_items=MUG, despite_holds=["refund_to_approve"])
