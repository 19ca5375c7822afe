"""Buyers get one email for their order, each parcel, each refund and each decision."""

from datetime import timedelta

import pytest

from orders.models import Order, Product, Store, StoreOrder
from orders.stores.sender import sync_due
from orders.tasks import close_requests
from tests.orders.erasure.scans import erase
from tests.orders.mails.servers import text_of
from tests.orders.mails.test_automatic import deliver_twice
from tests.orders.mails.test_notices import add_email
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.orders.stores.test_sync import connect
from tests.orders.stores.woocommerce.samples import ADDRESS
from tests.support.buyers.order_requests import decide, requested, shipped_items
from tests.support.shops.http_store import running_store
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart, stop_calling
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import BUYER, buy_items, stock_shelves, units

pytestmark = pytest.mark.slow


def new_mails(shop, mails, to=BUYER["email"]):
    mails.received.clear()
    deliver_twice(shop)
    return [f"{mail['Subject']}\n{text_of(mail)}" for mail in mails.received if mail["To"] == to]


def buy_from_store(shop, **fields):
    fields |= {"buyer": BUYER, "shipping_address": ADDRESS}
    cart = open_cart(shop, items(MUG=2), role="merchant", **fields)
    return shop.complete(cart, new_key()).json()["order_id"]


@pytest.mark.extended
def test_the_order_each_parcel_and_each_refund(acme, mails, stripe):
    run_set_merchant(acme.id, "--seller-address=Acme Ltd\n1 High Street", "--tax-number=GB 123")
    order_id = buy_items(acme)
    [receipt] = new_mails(acme, mails)
    assert receipt.startswith("[Test] Your receipt from Acme, order #1001")
    for text in ("3 × The mug: 29.97 USD", "Includes tax", "Acme Ltd\n1 High Street", "GB 123"):
        assert text in receipt.replace("\r\n", "\n")

    parcel = {"line_items": units(2), "carrier": "<b>Post", "tracking_number": "AB1"}
    parcel["tracking_url"] = "https://post.example/?a=1&b=2"
    for _ in range(2):
        assert acme.order_action(order_id, "ship", parcel, key="ship").status == 200
    [shipped] = new_mails(acme, mails)
    assert shipped.startswith("[Test] Part of your order #1001 from Acme has shipped")
    assert "2 × The mug" in shipped
    assert "tee" not in shipped
    assert parcel["tracking_url"] in shipped
    assert "<b>Post" not in text_of(mails.received[0], "html")
    assert mails.received[0]["From"].startswith("Acme <")

    for _ in range(2):
        acme.order_action(
            order_id, "refund", {"line_items": units(1), "reason": "Liar"}, key="refund"
        )
    acme.refund_in_dashboard(stripe, order_id, 500)
    acme.post_events(stripe)
    by_item, at_provider = sorted(new_mails(acme, mails), key=lambda mail: "9.99" not in mail)
    assert by_item.startswith("[Test] Refund of 9.99 USD for your order #1001 from Acme")
    assert "1 × The mug: 9.99 USD" in by_item
    assert "Liar" not in by_item
    assert "Refund of 5.00 USD" in at_provider
    assert "mug" not in at_provider

    acme.post_events(stripe)
    assert new_mails(acme, mails) == []
    history = member_of(acme, "viewer").see(f"/orders/{order_id}")
    for name in ("Receipt", "Shipping confirmation", "Refund confirmation"):
        assert f"{name} sent to ada@example.com" in history


@pytest.mark.extended
def test_an_authorised_order_is_confirmed_and_its_capture_gets_the_receipt(acme, mails):
    order_id = acme.bought(buyer=BUYER, capture="manual")
    [confirmation] = new_mails(acme, mails)
    assert "has not been charged yet" in confirmation
    assert "receipt" not in confirmation.splitlines()[0]

    acme.order_action(order_id, "capture")
    [receipt] = new_mails(acme, mails)
    assert "Paid: 35.00 USD" in receipt


def test_a_refund_is_reported_only_once_it_has_succeeded(acme, mails, stripe):
    order_id = buy_items(acme, "pm_card_pendingRefund")
    new_mails(acme, mails)
    ours = acme.order_action(order_id, "refund", {"amount": 100}).json()["reference"]
    external, failing = (acme.refund_in_dashboard(stripe, order_id, n)["id"] for n in (200, 300))
    acme.post_events(stripe)
    assert new_mails(acme, mails) == []

    for refund, status in ((ours, "succeeded"), (external, "succeeded"), (failing, "failed")):
        stripe.end_refund(refund, status)
    acme.post_events(stripe)

    subjects = sorted(mail[:25] for mail in new_mails(acme, mails))
    assert subjects == ["[Test] Refund of 1.00 USD", "[Test] Refund of 2.00 USD"]


@pytest.mark.extended
def test_turning_updates_on_reports_nothing_old(acme, mails, stripe):
    run_set_merchant(acme.id, "--receipts=manual", "--buyer-updates=off")
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship", {"line_items": units(1)})
    acme.order_action(order_id, "refund", {"amount": 100})
    acme.refund_in_dashboard(stripe, order_id, 200)
    acme.post_events(stripe)
    stripe.shift_clock(-timedelta(days=5).total_seconds())
    try:
        acme.refund_in_dashboard(stripe, order_id, 300)
    finally:
        stripe.reset_clock()

    run_set_merchant(acme.id, "--receipts=automatic", "--buyer-updates=on")
    acme.post_events(stripe)
    acme.order_action(order_id, "ship")

    assert acme.order(order_id)["amount_refunded"] == 600
    [mail] = new_mails(acme, mails)
    assert "2 × The mug" in mail


@pytest.mark.extended
def test_an_erased_buyer_gets_nothing(acme, mails):
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship")
    acme.order_action(order_id, "refund")

    erase(acme.id, "--email", BUYER["email"], "--yes", "--force")

    assert new_mails(acme, mails) == []


def test_managers_are_notified_of_a_request_and_the_buyer_of_the_decision(acme, mails):
    manager = add_email(member_of(acme, "manager"))
    request = requested(acme, shipped_items(acme), 1, reason="Chipped")
    [notice] = new_mails(acme, mails, manager)
    assert notice.startswith("[Test] Return requested for order #1001")
    assert "1 × The mug" in notice
    assert "Chipped" in notice

    decide(acme, request, "decline", message="It left us whole.")
    [decision] = new_mails(acme, mails)
    assert decision.startswith("[Test] Your return request for order #1001 was declined")
    assert "It left us whole." in decision


def test_buyer_is_notified_when_shipping_or_a_void_closes_a_cancellation(acme, mails):
    shipped, voided = buy_items(acme), acme.bought(buyer=BUYER, capture="manual")
    requested(acme, shipped), requested(acme, voided)
    acme.order_action(shipped, "ship", {"despite_holds": ["cancellation_requested"]})
    acme.order_action(voided, "void")
    new_mails(acme, mails)

    close_requests()

    too_late, cancelled = sorted(new_mails(acme, mails))
    assert too_late.startswith("[Test] Your cancellation request for order #1001 was closed")
    assert "The order has shipped. Ask for a return instead." in too_late
    assert "The order is already cancelled." in cancelled
    assert "declined" not in too_late + cancelled


def test_a_parcel_with_all_goods_is_the_whole_order_despite_a_download(acme, mails):
    stock_shelves(acme)
    Product.objects.filter(merchant=acme.id, sku="TEE").update(requires_shipping=False)
    order_id = buy_items(acme)
    new_mails(acme, mails)

    acme.order_action(order_id, "ship", {"line_items": units(3)})

    [mail] = new_mails(acme, mails)
    assert mail.startswith("[Test] Your order #1001 from Acme has shipped")


def test_sends_only_the_emails_that_woocommerce_does_not(acme, mails, woo):
    connect(acme, woo)
    woo.add_shipping("Standard", "5.00")
    pickup = woo.add_shipping("Workshop", "9.00", method="local_pickup")
    ours, theirs = (buy_from_store(acme) for _ in range(2))
    untracked = buy_from_store(acme, shipping_option=pickup)
    sync_due()
    acme.ship_anyway(untracked)
    acme.order_action(ours, "refund", {"amount": 100})
    acme.ship_anyway(ours, {"tracking_number": "AB1"})
    woo.complete(acme.order(theirs)["number"])
    StoreOrder.wake(StoreOrder.objects.filter(order=theirs))
    sync_due()
    stop_calling(Store.objects.all())

    assert acme.order(theirs)["status"] == "shipped"
    assert new_mails(acme, mails) == []
    assert [mail["type"] for mail in woo.emails()].count("completed") == 3
    assert woo.order(acme.order(ours)["number"])["customer_note"].endswith("\nTracking: AB1")


@pytest.mark.sample("email_off")
@pytest.mark.parametrize("obstacle", ["email_off", "custom_status", "outage"])
def test_announces_the_last_parcel_if_woocommerce_does_not(acme, mails, woo, monkeypatch, obstacle):
    connect(acme, woo)
    woo.add_shipping("Standard", "5.00")
    woo.configure(completed_email=obstacle != "email_off")
    order_id = buy_from_store(acme)
    sync_due()
    if obstacle == "custom_status":
        woo.set_status(acme.order(order_id)["number"], "packing")
    acme.order_action(order_id, "ship", {"line_items": units(1)})
    acme.order_action(order_id, "ship", {"tracking_number": "AB2"})
    [first] = new_mails(acme, mails)
    if obstacle == "outage":
        monkeypatch.setattr("orders.mails.buyer_mails.STORE_WAIT", timedelta(0))
    else:
        sync_due()
    stop_calling(Store.objects.all())

    [last] = new_mails(acme, mails)
    assert first.startswith("[Test] Part of your order")
    assert last.startswith("[Test] The rest of your order")
    assert "AB2" in last


@pytest.mark.extended
def test_the_receipt_waits_for_an_http_stores_number(acme, mails, tmp_path):
    with running_store(tmp_path / "store.sqlite3") as store:
        store.connect(acme)
        order_id = buy_from_store(acme)
        Order.objects.filter(id=order_id).update(serial=777)
        assert new_mails(acme, mails) == []
        sync_due()
    stop_calling(Store.objects.all())

    [receipt] = new_mails(acme, mails)
    assert acme.order(order_id)["number"] in receipt.splitlines()[0]
    assert "#777" not in receipt
    assert order_id in [order["order_id"] for order in acme.orders(q="#777")]
