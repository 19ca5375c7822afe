"""Staff's changes after the money has gone back. A mug costs 16.50, and a tee 22.00."""

import pytest

from orders.models import Order
from orders.stores.compare import find_discrepancies
from orders.stores.registry import connector_for
from orders.stores.snapshots import snapshot_of
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401
from tests.orders.stores.test_staff_overlaps import refund_amount
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.real_shop.sales import Sale
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    assert_nets,
    manager,  # noqa: F401
    refund_mug,
    remove_mug_and_tee,
    requested,
)

# ruff: noqa: F811
pytestmark = pytest.mark.slow


@pytest.mark.extended
def test_a_removal_that_was_paid_another_way_agrees_without_its_lines(sale, manager):
    remove_mug_and_tee(sale)
    manager.do(f"/orders/{sale.id}/store-refund-paid", note="Cash")
    sale.sync()

    listed = connector_for(sale.row.store).read_order(sale.id, sale.row.stored_id)

    assert find_discrepancies(snapshot_of(sale.row.order), listed) == []


def test_a_corrected_entry_keeps_its_payment(woo, sale, manager):
    route = refund_mug(sale)
    manager.do(f"/orders/{sale.id}/store-refund-paid", note="Cash")
    sale.sync()

    sale.staff.rest("DELETE", route, force="true")
    refund_amount(woo, sale, "22.00", line=1)

    assert requested(sale.id) == (550, None)


@pytest.mark.extended
def test_a_pending_refund_does_not_hide_a_removal_of_refunded_items(sale):
    sale.act("refund", line_items=MUG + TEE)
    Order.objects.filter(id=sale.id).update(amount_refund_pending=500)

    remove_mug_and_tee(sale)

    assert_nets(sale, "38.50")


@pytest.mark.sample("cancelled")
@pytest.mark.parametrize("status", ["cancelled", "refunded"])
def test_staff_are_not_told_to_refund_a_chargeback(acme, stripe, sale, status):
    dispute = stripe.dispute(sale.in_sarvex()["payment"]["reference"], account=acme.account)
    stripe.move_dispute(dispute["id"], "lost")
    acme.post_events(stripe)

    sale.edit_in_shop(status=status)

    assert not [note for note in sale.notes() if "refund 77.00" in note]
    assert (sale.row.state, requested(sale.id)) == ("synced", None)


@pytest.mark.sample("450-33.00")
@pytest.mark.parametrize(("tax", "net"), [(450, "33.00"), (900, "36.00")])
def test_a_removal_from_an_order_at_the_merchants_prices_is_deducted_once(
    merchant, staff, tax, net
):
    mugs = [{"sku": "MUG", "name": "Blue mug", "quantity": 3, "unit_amount": 1500}]
    fields = {"buyer": BUYER, "shipping_address": ADDRESS, "shipping_amount": 0}
    sale = Sale(merchant, staff, merchant.bought(line_items=mugs, tax_amount=tax, **fields))
    sale.act("refund", line_items=MUG)

    two = {"quantity": 2, "subtotal": "30.00", "total": "30.00"}
    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][0]["id"], **two}])

    assert_nets(sale, net)


def test_refunded_shipping_that_staff_remove_is_deducted_once(sale):
    sale.act("refund", shipping_amount=550)

    [line] = sale.in_shop()["shipping_lines"]
    sale.edit_in_shop(shipping_lines=[{"id": line["id"], "total": "0.00"}])

    assert_nets(sale, "71.50")


def test_a_refund_is_recorded_in_full_once_staff_delete_their_part(sale):
    route = refund_mug(sale)
    sale.act("refund", line_items=MUG + TEE, restock=True)

    sale.staff.rest("DELETE", route, force="true")
    sale.sync()

    assert_nets(sale, "38.50")
    assert (sale.staff.stock("MUG"), sale.staff.stock("TEE")) == (8, 10)


def test_a_refund_that_is_written_again_restocks_once(sale):
    sale.act("refund", line_items=MUG + TEE, restock=True)
    refund_mug(sale)
    sale.act("refund", line_items=MUG, shipping_amount=550, restock=True)

    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert_nets(sale, "16.50")
    assert sale.staff.stock("MUG") == 9


def test_a_mistaken_entry_is_used_up_before_an_unpaid_one(woo, sale, manager):
    refund_mug(sale)
    manager.do(f"/orders/{sale.id}/store-refund-mistake")
    refund_amount(woo, sale, "3.00")

    sale.act("refund", line_items=MUG + TEE)

    assert requested(sale.id) == (300, None)
