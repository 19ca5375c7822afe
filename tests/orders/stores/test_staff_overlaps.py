"""Staff's changes beside other refunds, returns and parcels. A mug costs 16.50, and a tee 22.00."""

import pytest
from django.core.management import call_command

from orders.accounting.refund_records import read_account
from orders.models import Order, RefundRequest, StoreOrder
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401
from tests.orders.stores.test_following import parcels
from tests.orders.stores.woocommerce.samples import BUYER
from tests.real_shop.sales import sell
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    assert_nets,
    manager,  # noqa: F401
    refund_mug,
    remove_mug_and_tee,
    requested,
)
from tests.support.buyers import order_requests
from tests.support.database.restores import lose_refunds
from tests.support.shops.users import member_of, staff_of

# ruff: noqa: F811
pytestmark = pytest.mark.slow


def refund_amount(woo, sale, amount, line=None):
    lines = [] if line is None else [sale.in_shop()["line_items"][line]]
    entries = [{"id": each["id"], "quantity": 0, "refund_total": float(amount)} for each in lines]
    woo.refund(sale.row.stored_id, amount, line_items=entries)
    sale.sync()


@pytest.mark.extended
@pytest.mark.parametrize(
    ("amount", "line", "left"),
    [
        ("10.00", None, 1000),
        ("22.00", 0, 2200),
        ("22.00", None, None),
        ("20.00", 1, None),
        ("20.00", None, None),
        ("27.50", None, 550),
        ("38.50", None, 1650),
    ],
)
def test_a_refund_by_item_replaces_only_the_same_refund(woo, sale, amount, line, left):
    refund_amount(woo, sale, amount, line)
    sale.act("refund", line_items=TEE)

    assert requested(sale.id) == (left and (left, None))


@pytest.mark.fast
def test_a_refunds_reason_does_not_make_it_the_stores(woo, sale):
    refund_amount(woo, sale, "10.00")
    sale.act("refund", line_items=TEE, reason="Entered in the store")

    assert requested(sale.id) == (1000, None)


@pytest.mark.extended
@pytest.mark.parametrize("amount", ["15.00", "20.00"])
def test_a_payment_made_another_way_explains_only_its_own_amount(woo, sale, manager, amount):
    Order.objects.filter(id=sale.id).update(amount_refunded_offline=2000)
    refund_amount(woo, sale, amount)
    if amount == "15.00":
        assert (requested(sale.id), sale.row.state) == ((1500, None), "differs")
        assert "not one of the earlier refunds" in manager.do(f"/orders/{sale.id}/store-refund")
        manager.do(f"/orders/{sale.id}/store-refund", is_additional="on")
        sale.sync()

    assert_nets(sale, 77 - float(amount))


def test_finance_also_confirms_that_a_refund_is_additional(woo, sale):
    Order.objects.filter(id=sale.id).update(amount_refunded_offline=2000)
    refund_amount(woo, sale, "15.00")
    request, finance = RefundRequest.objects.get(order=sale.id), staff_of("finance")
    path = f"/admin/orders/refundrequest/{request.id}/approve/"

    assert "not one of the earlier refunds" in finance.do(path)
    assert sale.in_sarvex()["amount_refunded"] == 0

    form = finance.opens(path, is_additional="on")
    assert [form.send().status_code for _ in range(2)] == [200, 200]
    assert sale.in_sarvex()["amount_refunded"] == 1500


@pytest.mark.extended
def test_a_swapped_unit_ships(woo, sale):
    mug, tee = sale.in_shop()["line_items"]
    two = {"id": mug["id"], "quantity": 2, "subtotal": "30.00", "total": "30.00"}
    other = {"product_id": tee["product_id"], "quantity": 1, "subtotal": "15.00", "total": "15.00"}
    sale.edit_in_shop(line_items=[two, other], status="completed")

    assert (sale.in_sarvex()["status"], sale.row.state) == ("shipped", "synced")


@pytest.mark.extended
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


@pytest.mark.sample("True")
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
        manager.do(f"/orders/{sale.id}/store-refund", is_additional="on")
        sale.sync()

    order_requests.decide(acme, request, "accept")

    assert sale.in_sarvex()["amount_refunded"] == 3300
    assert_nets(sale, "44.00")


@pytest.mark.extended
def test_a_removal_does_not_delete_a_refund_by_amount(sale):
    sale.act("refund", amount=2300)
    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert (len(sale.in_shop()["refunds"]), requested(sale.id)) == (1, (2200, {1: 1}))


@pytest.mark.sample("2200-55.00")
@pytest.mark.parametrize(("amount", "net"), [(2200, "55.00"), (2201, "54.99"), (2500, "52.00")])
def test_a_removal_of_a_refunded_amount_is_deducted_once(sale, manager, amount, net):
    sale.act("refund", amount=amount)
    if amount == 2500:
        [refund] = read_account(Order.objects.get(id=sale.id)).refunds
        manager.do(
            f"/orders/{sale.id}/assign", refund=refund.reference, unshipped_1="1", goodwill="on"
        )
    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert_nets(sale, net)


@pytest.mark.extended
def test_a_settled_entry_does_not_match_a_second_refund_of_its_line(woo, sale):
    refund_mug(sale)
    sale.act("refund", line_items=MUG)
    refund_amount(woo, sale, "22.00", line=1)

    sale.refund_again(line_items=MUG)

    assert requested(sale.id) == (2200, None)


def test_a_cheaper_swap_ships_and_requests_the_difference(sale):
    mug, tee = sale.in_shop()["line_items"]
    two = {"id": mug["id"], "quantity": 2, "subtotal": "30.00", "total": "30.00"}
    other = {"product_id": tee["product_id"], "quantity": 1, "subtotal": "10.00", "total": "10.00"}
    sale.edit_in_shop(line_items=[two, other], status="completed")

    assert (sale.in_sarvex()["status"], requested(sale.id)) == ("shipped", (550, {}))


def test_the_api_does_not_ship_what_staff_refunded(acme, sale):
    refund_mug(sale)

    assert acme.order_action(sale.id, "ship").status == 409
    sale.act("ship", line_items=MUG, despite_holds=["refund_to_approve"])


def test_deleting_a_refund_does_not_ship_its_unit(acme, woo, sale):
    route = refund_mug(sale)
    woo.fulfil(sale.row.stored_id, {0: 2, 1: 1}, tracking_number="A")
    sale.edit_in_shop(status="completed")

    sale.staff.rest("DELETE", route, force="true")
    sale.sync()

    assert parcels(acme, sale.id) == [([2, 1], "A")]
    assert "in no parcel" in sale.row.detail


def test_a_refund_by_amount_stays_with_the_entry_that_it_paid(sale, manager):
    refund_mug(sale)
    assert "counts towards it" in manager.see(f"/orders/{sale.id}/refund")
    sale.act("refund", amount=1650)

    sale.edit_in_shop(line_items=[{"id": sale.in_shop()["line_items"][1]["id"], "quantity": 0}])

    assert requested(sale.id) == (2200, {1: 1})


@pytest.mark.extended
@pytest.mark.parametrize(("failed", "left"), [(TEE, (1650, {0: 1})), (MUG + TEE, None)])
def test_a_failed_refund_that_is_paid_another_way_settles_only_its_items(
    merchant, staff, stripe, manager, failed, left
):
    sale = sell(merchant, staff, card="pm_card_pendingRefund")
    refund_mug(sale)
    refund = merchant.order_action(sale.id, "refund", {"line_items": failed}).json()
    stripe.end_refund(refund["reference"], "failed")
    merchant.post_events(stripe, "refund.failed")
    sale.sync()

    manager.do(f"/orders/{sale.id}/paid-another-way", note="Cash")
    sale.sync()

    assert requested(sale.id) == left


@pytest.mark.extended
@pytest.mark.parametrize(
    "capture",
    [{"amount": 3850}, {"line_items": [{"index": 0, "quantity": 2}], "shipping_amount": 550}],
)
def test_a_partial_capture_settles_the_removed_lines(merchant, staff, capture):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    remove_mug_and_tee(sale)
    sale.act("capture", **capture)
    assert_nets(sale, "38.50")

    refund_mug(sale)

    assert requested(sale.id) == (1650, {0: 1})


class TestCaptureAfterStaffRemoveItems:
    @pytest.fixture
    def sale(self, merchant, staff):
        sale = sell(merchant, staff, capture="manual", role="merchant")
        remove_mug_and_tee(sale)
        return sale

    @pytest.mark.fast
    def test_needs_an_amount_over_the_api(self, merchant, sale):
        response = merchant.order_action(sale.id, "capture")

        assert (response.status, sale.in_sarvex()["amount_captured"]) == (409, 0)
        assert "38.50 USD off in your store. Send the amount" in response.json()["detail"]
        sale.act("capture", amount=7700)

    @pytest.mark.extended
    def test_is_left_to_a_manager(self, merchant, sale):
        shipper, path = member_of(merchant, "shipper"), f"/orders/{sale.id}/capture"

        assert "off in your store. A manager must capture." in shipper.see(path)

    def test_is_refused_from_a_shippers_earlier_form(self, merchant, staff):
        sale = sell(merchant, staff, capture="manual", role="merchant")
        form = member_of(merchant, "shipper").opens(f"/orders/{sale.id}/capture")
        remove_mug_and_tee(sale)

        form.send()

        assert sale.in_sarvex()["amount_captured"] == 0

    def test_proposes_the_remaining_items_to_a_manager(self, merchant, sale):
        manager, path = member_of(merchant, "manager"), f"/orders/{sale.id}/capture-items"

        form = manager.form(path)

        assert (form["unshipped_0"], form["unshipped_1"]) == ("2", "0")
        assert "Staff took 38.50 USD off in your store." in manager.see(path)


@pytest.mark.fast
def test_a_capture_needs_an_amount_while_a_cancellation_is_pending(acme):
    order_id = acme.bought(capture="manual")
    order_requests.requested(acme, order_id)

    response = acme.order_action(order_id, "capture")

    assert (response.status, acme.order(order_id)["amount_captured"]) == (409, 0)
    assert "asked to cancel" in response.json()["detail"]
    assert "asked to cancel" in member_of(acme, "manager").see(f"/orders/{order_id}/capture")
    assert acme.order_action(order_id, "capture", {"amount": 3500}).status == 200


@pytest.mark.extended
def test_a_refund_that_a_restore_lost_is_not_sent_again(acme, sale, stripe, manager):
    refund_mug(sale)
    manager.do(f"/orders/{sale.id}/store-refund")
    lose_refunds(acme, sale.id)
    StoreOrder.wake(StoreOrder.objects.filter(order=sale.id))
    sale.sync()
    assert requested(sale.id) == (1650, {0: 1})

    assert manager.opens(f"/orders/{sale.id}/store-refund").send().status_code == 409
    sale.sync()

    assert acme.provider().summary().refunds == 1
    assert_nets(sale, "60.50")


@pytest.mark.extended
def test_a_fee_is_paid_back_to_an_erased_buyer(merchant, staff, woo, manager):
    woo.add_fee("Gift wrap", "4.00")
    sale = sell(merchant, staff)
    call_command("erase_buyer", merchant.id, "--email", BUYER["email"], "--force", "--yes")
    sale.edit_in_shop(fee_lines=[{"id": sale.in_shop()["fee_lines"][0]["id"], "total": "0.00"}])
    assert "Gift wrap" in manager.see(f"/orders/{sale.id}/store-refund")

    manager.do(f"/orders/{sale.id}/store-refund")
    sale.sync()

    assert_nets(sale, "77.00")


def test_an_added_item_leaves_with_the_completion_after_a_fulfilment(woo, sale):
    woo.add_product("CAP", "9.00", name="Cap")
    sale.set_quantities(CAP=1)
    woo.fulfil(sale.row.stored_id, {0: 3, 1: 1}, tracking_number="A")

    sale.edit_in_shop(status="completed")

    boxes = [parcel["store_line_items"] for parcel in sale.in_sarvex()["shipments"]]
    assert [[item["sku"] for item in box] for box in boxes] == [["MUG", "TEE"], ["CAP"]]


@pytest.mark.extended
def test_a_return_of_the_second_size_adds_no_parcel(woo, merchant, staff, manager):
    parent = woo.add_product("POLO", "", type="variable")
    for size in "ML":
        woo.add_product(size, "20.00", parent=parent, attributes={"Size": size})
    sale = sell(merchant, staff, [{"sku": "M", "quantity": 2}])
    sale.set_quantities(M=1, L=1)
    woo.fulfil(sale.row.stored_id, {0: 1, 1: 1}, tracking_number="A")
    sale.edit_in_shop(status="completed")
    large = {"id": sale.in_shop()["line_items"][1]["id"], "quantity": 1, "refund_total": 20}
    woo.refund(sale.row.stored_id, "20.00", line_items=[large])
    sale.sync()

    manager.do(f"/orders/{sale.id}/store-refund")
    sale.sync()

    assert parcels(merchant, sale.id) == [([2], "A")]
