"""Refunding items and cancelling an order on its page."""

from functools import partial

import pytest

from orders.models import RefundRequest
from tests.orders.ui.conftest import in_both_uis
from tests.support.shops.stores import add_download, stock_of
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items


@pytest.mark.sample("pages")
@in_both_uis
def test_shows_the_amount_first_and_refunds_once(acme, ui_user):
    order_id = buy_items(acme)
    fields = {"unshipped_0": "3", "shipping": "4.95", "restock": "on", "reason": "Broken"}
    form = ui_user.session.opens(
        ui_user.path(order_id, "refund"), says="Calculate refund", **fields
    )

    assert "3 × The mug and shipping comes to 34.92 USD" in form.send().text
    assert acme.order(order_id)["amount_refunded"] == 0
    form.fields["says"] = "Refund 34.92 USD"
    pages = [form.send().text for _ in range(2)]

    assert all("34.92 USD refunded" in page for page in pages)
    assert (acme.order(order_id)["amount_refunded"], stock_of(acme)) == (3492, (10, 0))


def test_an_empty_form_refunds_nothing(acme):
    order_id = buy_items(acme)

    page = member_of(acme, "manager").do(f"/orders/{order_id}/refund", restock="on")

    assert "Enter a quantity or an amount." in page
    assert acme.order(order_id)["amount_refunded"] == 0


@pytest.mark.extended
def test_a_returned_unit_does_not_cancel_one_that_is_still_to_ship(acme):
    order_id = buy_items(acme, MUG=2)
    acme.order_action(order_id, "ship", {"line_items": [{"index": 0, "quantity": 1}]})
    path, manager = f"/orders/{order_id}/refund", member_of(acme, "manager")

    manager.do(path, returned_0="1")
    assert acme.order(order_id)["status"] == "confirmed"
    manager.do(path, unshipped_0="1", despite_repeat="on")

    assert acme.order(order_id)["status"] == "shipped"


@pytest.mark.extended
def test_cancelling_refunds_and_restocks_everything(acme):
    order_id = buy_items(acme)

    page = member_of(acme, "manager").do(f"/orders/{order_id}/cancel-order", restock="on")

    assert "54.92 USD refunded" in page
    assert (acme.order(order_id)["status"], stock_of(acme)) == ("refunded", (10, 0))


def test_an_order_that_shipped_while_the_form_was_open_is_not_cancelled(acme):
    order_id = buy_items(acme)
    form = member_of(acme, "manager").opens(f"/orders/{order_id}/cancel-order", restock="on")
    acme.order_action(order_id, "ship")

    assert form.send().status_code == 409
    assert (acme.order(order_id)["amount_refunded"], stock_of(acme)) == (0, (7, 0))


@pytest.mark.extended
def test_support_needs_approval_for_items_above_its_limit(acme):
    order_id = buy_items(acme)
    path = f"/admin/purchases/{order_id}/refund/"

    page = staff_of("support").do(path, unshipped_1="1", restock="on", reason="Wrong size")
    assert "You have asked finance to refund 20.00 USD" in page
    approve = f"/admin/orders/refundrequest/{RefundRequest.objects.get(order=order_id).id}/approve/"
    finance = staff_of("finance")
    assert "1 × The tee" in finance.see(approve)
    finance.do(approve)

    assert (acme.order(order_id)["amount_refunded"], stock_of(acme, "TEE")) == (2000, (10, 0))


@pytest.mark.extended
def test_a_unit_that_shipped_before_the_approval_is_not_refunded_as_unshipped(acme):
    order_id = buy_items(acme)
    path = f"/admin/purchases/{order_id}/refund/"
    staff_of("support").do(path, unshipped_1="1", restock="on", reason="Changed her mind")
    acme.ship_anyway(order_id)

    approve = f"/admin/orders/refundrequest/{RefundRequest.objects.get(order=order_id).id}/approve/"
    page = staff_of("finance").do(approve)

    assert (acme.order(order_id)["amount_refunded"], stock_of(acme, "TEE")) == (0, (9, 0))
    assert "0 of The tee can be refunded as not shipped" in page


def test_points_out_the_shipping_of_an_order_that_will_never_ship(acme):
    path, manager = f"/orders/{buy_items(acme, MUG=2)}/refund", member_of(acme, "manager")

    one_unit, all_units = (manager.do(path, says="Calculate refund", unshipped_0=n) for n in "12")

    assert "4.95 USD of shipping is not refunded" in all_units
    assert "is not refunded" not in one_unit


def test_a_download_has_a_plain_quantity(acme):
    add_download(acme)

    page = member_of(acme, "manager").see(f"/orders/{buy_items(acme, EBOOK=2)}/refund")

    assert ("Quantity (up to 2)" in page, "Not shipped" in page) == (True, False)


def test_says_whether_the_refund_restocks(acme):
    path, manager = f"/orders/{buy_items(acme)}/refund", member_of(acme, "manager")
    preview = partial(manager.do, path, preview="")

    assert "does not restock" in preview(extra="5", restock="on")
    assert "It restocks 1 × The mug." in preview(unshipped_0="1", restock="on")
    assert "Nothing is restocked." in preview(unshipped_0="1")
    assert acme.orders()[0]["amount_refunded"] == 0


def test_links_to_its_other_uses_until_it_is_sent(acme, ui_user):
    order_id = acme.bought()
    empty, filled = (ui_user.path(order_id, action) for action in ("refund", "refund-all"))
    assert f'href="{filled}"' in ui_user.session.see(empty)

    form = ui_user.session.opens(empty, extra="5", reason="Late")
    form.send()

    assert filled not in ui_user.session.see(f"{empty}?intent={form.fields['intent']}")
