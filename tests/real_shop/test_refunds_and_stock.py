"""Money off, waivers, resent parcels and free orders, as the shop records them."""

import pytest

from orders.models import Order
from tests.real_shop.sales import sell
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    assert_nets,
    manager,  # noqa: F401
    refund_mug,
    requested,
    stock,
)

# ruff: noqa: F811
pytestmark = pytest.mark.slow

OFF_THE_TEE = [{"index": 1, "amount": 550}]


@pytest.mark.extended
def test_money_off_a_line_comes_off_its_return(sale):
    sale.act("refund", line_items=OFF_THE_TEE)
    assert stock(sale) == (7, 9)
    assert_nets(sale, "71.50")

    sale.act("refund", line_items=TEE, restock=True)

    assert stock(sale) == (7, 10)
    assert_nets(sale, "55.00")


@pytest.mark.sample("off1-paid-another-way")
@pytest.mark.parametrize("action", ["refund", "paid-another-way"])
@pytest.mark.parametrize("off", [{"off_1": "16.50"}, {"off_0": "5"}])
def test_money_off_does_not_pay_for_a_unit(sale, manager, action, off):
    if action == "refund":
        refund_mug(sale)
    assert "Not done" not in manager.do(f"/orders/{sale.id}/{action}", note="Cash", **off)
    sale.sync()
    if action != "refund":  # cash cannot be recorded while a request waits
        refund_mug(sale)

    assert requested(sale.id) == (1650, {0: 1})


def test_a_waived_refund_is_not_requested_again(merchant, staff, stripe, manager):
    sale = sell(merchant, staff, card="pm_card_pendingRefund")
    refund_mug(sale)
    manager.do(f"/orders/{sale.id}/store-refund")
    refund = Order.objects.get(id=sale.id).operations.get(type="refund")
    stripe.end_refund(refund.reference, "failed")
    merchant.post_events(stripe, "refund.failed")
    sale.sync()

    assert "is waived" in manager.do(f"/orders/{sale.id}/waive-refund", reason="Kept")
    sale.sync()

    assert requested(sale.id) is None


def test_a_parcel_that_came_back_is_deducted_once(sale):
    sale.act("ship")

    sale.act("ship", replaces=f"shp_{sale.id}_1", line_items=MUG, restock=True)
    sale.act("ship", replaces=f"shp_{sale.id}_1", line_items=TEE)

    assert stock(sale) == (7, 8)


@pytest.mark.extended
def test_closing_an_unshipped_unit_restocks_it(sale):
    sale.act("refund", amount=2200)

    sale.act("restock", line_items=TEE)

    assert stock(sale) == (7, 10)
    assert_nets(sale, "55.00")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("restock", "status", "mugs"), [(True, "cancelled", 10), (False, "processing", 8)]
)
def test_a_free_order_is_cancelled_if_all_is_restocked(merchant, staff, restock, status, mugs):
    lines = [{"sku": "MUG", "name": "Blue mug", "quantity": 3, "unit_amount": 0}]
    sale = sell(merchant, staff, lines, role="merchant", currency="usd")
    sale.act("refund", line_items=MUG, restock=True)
    assert (sale.in_shop()["status"], stock(sale)) == ("processing", (8, 10))

    sale.act("refund", restock=restock)

    assert (sale.in_shop()["status"], sale.row.state) == (status, "synced")
    assert stock(sale) == (mugs, 10)
