"""Withdrawals beside other withdrawals, shipments, pending refunds and a connected store."""

import pytest

from orders.models import Order, Product, Store
from orders.stores.request_notes import request_notes
from orders.stores.sender import sync_due
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_buyer_updates import buy_from_store, new_mails
from tests.orders.order_requests.test_pages import link_of
from tests.orders.order_requests.test_withdrawals import refunded, withdraw
from tests.orders.order_requests.test_withdrawals import shop as shop
from tests.orders.stores.test_sync import connect
from tests.support.buyers.order_requests import current, decide, shipped_items
from tests.support.shops.stores import stop_calling
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow


def test_overlapping_withdrawals_refund_a_unit_once(shop):
    order_id = shipped_items(shop)
    first, second = withdraw(shop, order_id, 1, 0), withdraw(shop, order_id, 2, 0)

    assert [refunded(shop, request) for request in (second, first)] == [1998, 1998]


def test_the_same_numbers_after_a_refund_are_a_new_withdrawal(shop):
    order_id = shipped_items(shop)
    first = withdraw(shop, order_id, 2, 1)
    shop.order_action(order_id, "refund", {"line_items": units(1)})

    second = withdraw(shop, order_id, 2, 1)

    assert second["id"] != first["id"]
    assert [refunded(shop, request) for request in (first, second)] == [3998, 5492]


def test_a_cancellation_that_has_shipped_since_needs_approval(shop):
    request = withdraw(shop, buy_items(shop))
    shop.order_action(request["order_id"], "ship", {"despite_holds": ["cancellation_requested"]})

    assert refunded(shop, request, restock=True) == 0
    assert current(shop, request)["status"] == "pending"


def partly_shipped(shop):
    order_id = buy_items(shop)
    assert shop.order_action(order_id, "ship", {"line_items": units(1)}).status == 200
    return order_id


@pytest.mark.extended
@pytest.mark.parametrize(
    ("buy", "stock"), [(buy_items, 3), (partly_shipped, 2), (shipped_items, 0)]
)
def test_only_unshipped_units_are_restocked_by_default(shop, buy, stock):
    request = withdraw(shop, buy(shop))
    mugs = Product.objects.filter(merchant=shop.id, sku="MUG")
    before = mugs.get().stock

    assert refunded(shop, request) == 5492
    assert mugs.get().stock - before == stock


def test_a_pending_refund_is_not_repeated(shop):
    order_id = shipped_items(shop, "pm_card_pendingRefund")
    part, whole = withdraw(shop, order_id, 1, 0), withdraw(shop, order_id)
    decide(shop, whole, "accept")

    assert "in progress" in decide(shop, part, "accept").json()["detail"]
    assert Order.objects.get(id=order_id).amount_refund_pending == 5492


def test_a_woocommerce_buyer_is_emailed_the_link(shop, mails, woo):
    connect(shop, woo)
    woo.add_shipping("Standard", "5.00")
    order_id = buy_from_store(shop)
    sync_due()
    emails = new_mails(shop, mails)
    withdraw(shop, order_id)
    new_mails(shop, mails)
    sync_due()
    stop_calling(Store.objects.all())

    assert woo.order(shop.order(order_id)["number"])["status"] == "on-hold"
    assert [f"{link_of(order_id)}/withdrawal" in email for email in emails] == [True]


@pytest.mark.parametrize(("decision", "text"), [("accept", "no refund"), ("decline", "declined")])
def test_a_stores_staff_see_the_decision_before_any_shipment(shop, decision, text):
    order_id = buy_items(shop)
    decide(shop, withdraw(shop, order_id, 1, 0), decision)

    [note] = request_notes(Order.objects.get(id=order_id), "")

    assert text in note.text
