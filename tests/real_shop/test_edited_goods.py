"""Staff swap and add goods. With tax, a mug costs 16.50, a tee or polo 22.00, and a cap 9.90."""

import pytest
from django.test import Client

from orders.api.acp import orders as acp
from orders.api.ucp import orders as ucp
from orders.core.buyers.buyer_links import buyer_url
from orders.models import Mail, Merchant, Order
from orders.stores.compare import find_discrepancies
from orders.stores.registry import connector_for
from orders.stores.snapshots import snapshot_of
from tests.real_shop.sales import sell
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    assert_nets,
    manager,  # noqa: F401
    refund_manually,
    refund_mug,
    requested,
)
from tests.support.buyers import order_requests
from tests.support.shops.stores import items
from tests.support.shops.vat_shop import units

# ruff: noqa: F811
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("more_goods")]


def goods(document):
    return {line["sku"]: line["quantity"] for line in document["store_line_items"]}


def balance(sale):
    return sale.in_sarvex().get("store_balance", 0)


def subjects(sale, kind):
    return [mail.subject for mail in Mail.objects.filter(merchant=sale.merchant.id, kind=kind)]


def tool(sale, name, **arguments):
    params = {"name": name, "arguments": arguments}
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    return sale.merchant.call("POST", "/mcp", call, role="agent").json()["result"][
        "structuredContent"
    ]


def send_refund(sale, manager):
    form = manager.opens(f"/orders/{sale.id}/store-refund")
    form.fields["is_additional"] = "on"
    assert form.send().status_code == 200
    sale.sync()


def test_everyone_reads_the_size_that_the_shop_sends(merchant, staff, manager):
    sale = sell(merchant, staff, items(**{"POLO-M": 1}))

    sale.set_quantities(POLO_M=0, POLO_L=1)

    assert_nets(sale, "27.50")
    listed = tool(sale, "list_orders", email=sale.in_sarvex()["buyer"]["email"])["data"]
    for shown in (tool(sale, "get_order", order_id=sale.id), *listed):
        assert "It now has: 1 × Polo - L." in shown["status_message"]
        assert (goods(shown), shown["line_items"][0]["sku"]) == ({"POLO-L": 1}, "POLO-M")
    assert "Polo - M" not in manager.see(f"/orders/{sale.id}/packing-slip")

    sale.edit_in_shop(status="completed")

    order = Order.objects.get(id=sale.id)
    page = Client().get(buyer_url(order.checkout_id, actor=order.actor, base_url="")).text
    assert "<dd>1 × Polo - L</dd>" in page
    document = ucp.render_order(order, version="2026-08-25", base_url="https://pay.example")
    lines = [(line["item"]["id"], line["status"]) for line in document["line_items"]]
    assert lines == [("POLO-M", "removed"), ("POLO-L", "fulfilled")]
    document = acp.render_order(order, base_url="https://pay.example")
    [parcel] = document["fulfillments"]
    assert parcel["line_items"] == [{"id": document["line_items"][1]["id"], "quantity": 1}]

    sale.act("refund", line_items=MUG, restock=True)

    assert (staff.stock("POLO-M"), staff.stock("POLO-L")) == (10, 10)
    assert_nets(sale, "5.50")


@pytest.mark.extended
def test_an_undone_swap_leaves_no_trace(sale):
    sale.set_quantities(TEE=0, CAP=1)
    assert balance(sale) == -1210

    sale.set_quantities(TEE=1, CAP=0)

    assert "nothing is owed" in sale.notes()[-1]
    assert not {"store_line_items", "store_balance"} & sale.in_sarvex().keys()
    assert_nets(sale, "77.00")


@pytest.mark.extended
@pytest.mark.parametrize("shipper", ["shop", "sarvex"])
def test_an_added_item_is_shown_and_owed_but_not_charged(sale, manager, shipper):
    sale.set_quantities(CAP=1)
    assert (balance(sale), sale.in_sarvex()["amount_captured"]) == (990, 7700)
    assert "The buyer owes 9.90 USD" in sale.notes()[-1]
    listed = connector_for(sale.row.store).read_order(sale.id, sale.row.stored_id)
    assert find_discrepancies(snapshot_of(sale.row.order), listed) == []

    sale.edit_in_shop(status="completed") if shipper == "shop" else sale.act("ship")

    assert [*map(goods, sale.in_sarvex()["shipments"])] == [{"MUG": 3, "TEE": 1, "CAP": 1}]
    assert ["owes 9.90 USD" in subject for subject in subjects(sale, "payment_due")] == [True]
    assert_nets(sale, "86.90")


@pytest.mark.sample("False-660-refund_mug", "True-1650-<lambda>")
@pytest.mark.parametrize("change", [refund_mug, lambda sale: sale.set_quantities(MUG=2)])
@pytest.mark.parametrize(("is_collected", "owed"), [(False, 660), (True, 1650)])
def test_an_addition_comes_off_a_refund_unless_it_is_paid(
    sale, manager, change, is_collected, owed
):
    sale.set_quantities(CAP=1)
    if is_collected:
        forms = [manager.opens(f"/orders/{sale.id}/store-payment", note="Cash") for _ in range(2)]
        assert [form.send().status_code for form in forms] == [200, 409]
    change(sale)
    assert balance(sale) == -owed

    send_refund(sale, manager)
    sale.edit_in_shop(status="completed")

    order = sale.in_sarvex()
    assert (order["amount_refunded"], order["status"], balance(sale)) == (owed, "shipped", 0)
    assert_nets(sale, "70.40")


@pytest.mark.fast
def test_a_cheaper_swap_ships_after_its_refund_and_is_returned_at_its_price(
    merchant, staff, manager
):
    sale = sell(merchant, staff, items(TEE=2))
    sale.set_quantities(TEE=0, CAP=2)

    send_refund(sale, manager)

    assert (sale.in_shop()["status"], sale.in_sarvex()["shipping_holds"]) == ("processing", [])
    sale.edit_in_shop(status="completed")
    sale.act("refund", line_items=MUG)
    assert sale.in_sarvex()["amount_refunded"] == 2420 + 990
    assert_nets(sale, "15.40")


@pytest.mark.extended
def test_the_same_refund_by_amount_does_not_hold_the_shops_order(merchant, staff):
    sale = sell(merchant, staff, items(TEE=2))
    sale.set_quantities(TEE=0, CAP=2)

    sale.act("refund", amount=2420)
    assert not [note for note in sale.notes() if "do not ship" in note]

    sale.act("refund", amount=990)
    assert sale.in_shop()["status"] == "on-hold"


@pytest.mark.extended
@pytest.mark.parametrize("is_removed_first", [True, False])
def test_an_item_that_is_added_after_a_refund_is_owed_in_full(sale, manager, is_removed_first):
    if is_removed_first:
        sale.set_quantities(TEE=0)
    sale.act("refund", line_items=TEE)

    sale.set_quantities(CAP=1, **({} if is_removed_first else {"TEE": 0}))

    assert (balance(sale), sale.in_shop()["refunds"]) == (990, [])
    assert sale.in_sarvex()["store_line_items"][-1]["index"] is None
    assert_nets(sale, "64.90")


@pytest.mark.extended
def test_a_removal_beside_a_swap_requests_the_removed_item(merchant, staff):
    sale = sell(merchant, staff, items(**{"POLO-M": 2, "MUG": 1}))

    sale.set_quantities(POLO_M=1, POLO_L=1, MUG=0)

    assert requested(sale.id) == (1650, {1: 1})


@pytest.mark.sample("remove dashboard-1")
@pytest.mark.parametrize(
    ("steps", "count"),
    [("remove send", 1), ("remove dashboard", 1), ("refund remove", 0), ("enter send", 0)],
)
def test_sarvex_mails_a_refund_only_if_the_shop_does_not(
    sale, manager, stripe, settings, steps, count
):
    Merchant.objects.filter(id=sale.merchant.id).update(sends_updates=True)
    settings.OUTBOX_APART = ["mail.queued"]
    actions = {
        "remove": lambda: sale.set_quantities(MUG=2),
        "enter": lambda: refund_mug(sale),
        "send": lambda: send_refund(sale, manager),
        "refund": lambda: sale.act("refund", line_items=MUG),
        "dashboard": lambda: sale.merchant.refund_in_dashboard(stripe, sale.id, 1650),
    }
    for step in steps.split():
        actions[step]()
        sale.merchant.post_events(stripe)
        sale.sync()
    sale.edit_in_shop(status="completed")

    assert ["Refund of 16.50" in subject for subject in subjects(sale, "refund")] == [True] * count


@pytest.mark.sample("ordered0-edit0", "ordered3-edit3")
@pytest.mark.parametrize(
    ("ordered", "edit"),
    [
        ({"CAP": 1}, {"CAP": 0, "TEE": 1}),
        ({"TEE": 1}, {"TEE": 0, "CAP": 2}),
        ({"TEE": 1}, {"TEE": 0, "CAP": 1, "POLO_L": 1}),
        ({"POLO-M": 2}, {"POLO_M": 1, "POLO_L": 1}),
    ],
)
def test_exchanged_goods_are_not_refunded_at_the_old_price(merchant, staff, manager, ordered, edit):
    sale = sell(merchant, staff, items(**ordered, MUG=1))
    sale.set_quantities(**edit)
    sale.edit_in_shop(status="completed")
    request = order_requests.requested(merchant, sale.id, 1)

    for response in (
        merchant.order_action(sale.id, "refund", {"line_items": units(1)}),
        order_requests.decide(merchant, request, "accept"),
    ):
        assert (response.status, "Refund manually" in response.json()["detail"]) == (409, True)
    assert "Refund manually" in manager.do(f"/orders/{sale.id}/requests/{request['id']}/accept")

    sale.act("refund", line_items=[{"index": 1, "quantity": 1}])
    assert sale.in_sarvex()["amount_refunded"] == 1650


@pytest.mark.extended
def test_a_return_of_one_of_two_sizes_is_refunded_in_the_shop(merchant, staff, manager):
    sale = sell(merchant, staff, items(**{"POLO-M": 2}))
    sale.set_quantities(POLO_M=1, POLO_L=1)
    sale.edit_in_shop(status="completed")
    request = order_requests.requested(merchant, sale.id, 1)
    refund_manually(sale, "POLO-L")

    send_refund(sale, manager)

    assert order_requests.current(merchant, request)["status"] == "closed"
    assert (goods(sale.in_sarvex()), staff.stock("POLO-L")) == ({"POLO-M": 1}, 10)
    assert_nets(sale, "27.50")


def test_a_cancellation_recalls_the_money_that_the_shop_collected(sale, manager):
    sale.set_quantities(CAP=1)
    manager.do(f"/orders/{sale.id}/store-payment", note="Cash")
    sale.edit_in_shop(status="cancelled")
    send_refund(sale, manager)

    assert sum("also paid you 9.90 USD" in note for note in sale.notes()) == 1
    assert sum("still owe" in subject for subject in subjects(sale, "refund_requested")) == 1


def test_an_item_that_is_added_during_a_refund_is_owed(merchant, staff, manager, stripe):
    sale = sell(merchant, staff, card="pm_card_pendingRefund")
    sale.set_quantities(TEE=0)
    manager.do(f"/orders/{sale.id}/store-refund")
    sale.set_quantities(CAP=1)

    stripe.end_refund(sale.row.order.operations.get(type="refund").reference, "succeeded")
    merchant.post_events(stripe)
    sale.sync()

    assert (balance(sale), sale.in_shop()["refunds"]) == (990, [])


def test_a_cancellation_restocks_both_sizes(merchant, staff):
    sale = sell(merchant, staff, items(**{"POLO-M": 2}))
    sale.set_quantities(POLO_M=1, POLO_L=1)

    sale.act("refund", restock=True)

    assert (staff.stock("POLO-M"), staff.stock("POLO-L")) == (10, 10)
    assert goods(sale.in_sarvex()) == {}


def test_a_capture_keeps_the_shipping_that_staff_have_lowered(merchant, staff):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    [line] = sale.in_shop()["shipping_lines"]
    sale.edit_in_shop(shipping_lines=[{"id": line["id"], "total": "0.00"}])

    sale.act("capture", amount=7150)

    assert_nets(sale, "71.50")


def test_goodwill_does_not_block_the_return_of_another_size(merchant, staff):
    sale = sell(merchant, staff, items(**{"POLO-M": 1, "MUG": 1}))
    sale.set_quantities(POLO_M=0, POLO_L=1)
    sale.act("refund", amount=500)

    sale.act("refund", line_items=units(1))

    assert sale.in_sarvex()["amount_refunded"] == 2700


def test_a_cheaper_swap_is_refunded_at_its_captured_price(merchant, staff):
    sale = sell(merchant, staff, items(TEE=1), capture="manual", role="merchant")
    sale.set_quantities(TEE=0, CAP=1)
    sale.act("capture", amount=1540)
    assert_nets(sale, "15.40")

    response = merchant.order_action(sale.id, "refund", {"line_items": units(1)})

    assert (response.status, sale.in_sarvex()["amount_refunded"]) == (200, 990)


@pytest.mark.extended
def test_a_price_that_staff_lower_before_a_full_capture_is_owed(merchant, staff):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    tee = sale.in_shop()["line_items"][1]
    sale.edit_in_shop(line_items=[{"id": tee["id"], "total": "15.00"}])
    assert balance(sale) == -550

    sale.act("capture", amount=7700)

    assert (sale.in_shop()["total"], requested(sale.id)) == ("71.50", (550, {}))


def test_a_paid_addition_that_is_removed_again_is_owed(sale, manager):
    sale.set_quantities(CAP=1)
    manager.do(f"/orders/{sale.id}/store-payment", note="Cash")

    sale.set_quantities(CAP=0)

    assert (balance(sale), sale.row.state) == (-990, "differs")


@pytest.mark.extended
def test_a_refunded_item_that_staff_put_back_is_shown_and_owed(sale, manager):
    sale.set_quantities(TEE=0)
    send_refund(sale, manager)

    sale.set_quantities(TEE=1)

    assert (goods(sale.in_sarvex()), balance(sale)) == ({"MUG": 3, "TEE": 1}, 2200)


@pytest.mark.sample("line0-edit0-990")
@pytest.mark.fast("line0-edit0-990")
@pytest.mark.parametrize(
    ("line", "edit", "due"),
    [
        (MUG, {"MUG": 2, "CAP": 1}, 990),
        (MUG, {"MUG": 0, "POLO_L": 2}, 1100),
        (MUG, {"MUG": 0, "CAP": 4}, 660),
        (TEE, {"TEE": 0, "MUG": 4}, 1650),
    ],
)
def test_a_refunded_unit_that_staff_remove_is_not_owed_again(sale, line, edit, due):
    sale.act("refund", line_items=line, restock=True)

    sale.set_quantities(**edit)
    sale.edit_in_shop(customer_note="Read again")

    assert (balance(sale), requested(sale.id), sale.in_shop()["refunds"]) == (due, None, [])
    assert goods(sale.in_sarvex()) == {
        n["sku"]: n["quantity"] for n in sale.in_shop()["line_items"]
    }


def test_a_refunded_unit_is_removed_once_while_another_item_is_put_back(merchant, staff, manager):
    sale = sell(merchant, staff, items(MUG=3, TEE=1))
    sale.set_quantities(TEE=0)
    sale.sync()
    send_refund(sale, manager)
    sale.sync()
    sale.refund_again(line_items=[{"index": 0, "quantity": 1}])

    sale.set_quantities(MUG=2, TEE=1)
    sale.sync()

    assert goods(sale.in_sarvex()) == {"MUG": 2, "TEE": 1}
    assert (balance(sale), sale.in_shop()["refunds"]) == (2200, [])


def test_refunds_by_item_and_by_amount_both_pay_for_removed_lines(merchant, staff, manager):
    sale = sell(merchant, staff, items(MUG=3, TEE=1, CAP=1))
    sale.set_quantities(CAP=0)
    sale.sync()
    send_refund(sale, manager)
    sale.sync()
    sale.refund_again(line_items=MUG)
    sale.refund_again(amount=2200)

    sale.set_quantities(MUG=1, TEE=0, CAP=1)
    sale.sync()

    assert goods(sale.in_sarvex()) == {"MUG": 1, "CAP": 1}
    assert (balance(sale), sale.in_shop()["refunds"]) == (990 - 1650, [])


@pytest.mark.extended
def test_a_refunded_line_is_not_owed_again_beside_a_fee(sale):
    sale.edit_in_shop(fee_lines=[{"name": "Gift wrap", "total": "3.00"}])
    sale.act("refund", line_items=TEE, restock=True)

    sale.set_quantities(TEE=0)

    assert (balance(sale), requested(sale.id)) == (330, None)


@pytest.mark.extended
def test_refunded_shipping_is_not_owed_again_beside_a_new_item(merchant, staff):
    sale = sell(merchant, staff, items(CAP=1))
    sale.set_quantities(CAP=0, MUG=1)
    sale.act("refund", shipping_amount=550)

    [line] = sale.in_shop()["shipping_lines"]
    sale.edit_in_shop(shipping_lines=[{"id": line["id"], "total": "0.00"}])

    assert (balance(sale), sale.in_shop()["refunds"]) == (660, [])


@pytest.mark.extended
def test_a_return_after_a_swap_does_not_pay_for_the_swap(sale, manager):
    sale.set_quantities(MUG=2, CAP=1)
    send_refund(sale, manager)
    sale.edit_in_shop(status="completed")

    sale.act("refund", line_items=MUG)

    assert (balance(sale), goods(sale.in_sarvex())["MUG"]) == (0, 1)
    assert_nets(sale, "53.90")


@pytest.mark.extended
def test_a_capture_keeps_a_lowered_price_beside_a_coupon(merchant, staff, coupon):
    sale = sell(merchant, staff, capture="manual", role="merchant", discount_codes=[coupon])
    tee = sale.in_shop()["line_items"][1]
    sale.edit_in_shop(line_items=[{"id": tee["id"], "total": "10.00"}])

    sale.act("capture", amount=sale.in_sarvex()["amount_total"])

    assert (sale.in_shop()["total"], balance(sale)) == ("61.05", -880)


def test_a_tee_that_became_a_fourth_mug_is_returned_as_a_mug(sale):
    sale.set_quantities(TEE=0, MUG=4)
    sale.edit_in_shop(status="completed")

    order = Order.objects.get(id=sale.id)
    page = Client().get(buyer_url(order.checkout_id, actor=order.actor, base_url="")).text
    form = page.partition("Return items")[2]
    assert ("Blue mug" in form, "Black tee" in form) == (True, False)


def test_the_return_of_a_dearer_swap_is_one_refund(merchant, staff, manager):
    sale = sell(merchant, staff, items(CAP=1, MUG=1))
    sale.set_quantities(CAP=0, TEE=1)
    manager.do(f"/orders/{sale.id}/store-payment", note="Cash")
    sale.edit_in_shop(status="completed")
    refund_manually(sale, "TEE")

    send_refund(sale, manager)

    assert (sale.in_sarvex()["amount_refunded"], balance(sale)) == (2200, 0)


@pytest.mark.sample("CAP-990")
@pytest.mark.parametrize(("added", "price"), [("CAP", 990), ("MUG", 1650)])
def test_a_paid_addition_is_returned_with_one_refund(merchant, staff, manager, added, price):
    sale = sell(merchant, staff, items(MUG=1, TEE=1))
    sale.set_quantities(**{added: 1 + (added == "MUG")})
    manager.do(f"/orders/{sale.id}/store-payment", note="Cash")
    sale.edit_in_shop(status="completed")
    refund_manually(sale, added)

    send_refund(sale, manager)

    order = sale.in_sarvex()
    assert (order["amount_refunded"], balance(sale), sale.row.state) == (price, 0, "synced")
    assert goods(order) == {"MUG": 1, "TEE": 1}


@pytest.mark.extended
def test_an_exchange_by_manual_refund_withdraws_the_advice_to_refund(merchant, staff):
    sale = sell(merchant, staff, items(**{"POLO-M": 1}))
    refund_manually(sale, "POLO-M")

    sale.set_quantities(POLO_L=1)

    assert (balance(sale), "nothing is owed" in sale.notes()[-1]) == (0, True)
