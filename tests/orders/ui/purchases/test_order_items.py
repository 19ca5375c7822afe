"""An order's page, row and status as its items are shipped and refunded."""

import re
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone
from django.utils.html import strip_tags

from orders.base.json_documents import time_text
from orders.models import Merchant, Order, Product
from orders.reports.evidence_blocks import evidence_blocks
from orders.reports.purchase_evidence import purchase_evidence
from tests.orders.ui.states import is_listed, purchase
from tests.support.buyers.buyer import Tab
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items, stock_shelves, units


def text(html):
    return " ".join(strip_tags(html.replace("><", "> <")).split())


def card(page, name):
    return text(page.partition(f'<h2 id="{name}"')[2].partition("</section>")[0])


def refund(shop, order_id, *quantities, **fields):
    return shop.order_action(order_id, "refund", {"line_items": units(*quantities), **fields})


@pytest.mark.extended
def test_an_order_is_shown_by_its_number_with_its_items_first(acme):
    order_id, viewer = buy_items(acme), member_of(acme, "viewer")

    page = viewer.see(f"/orders/{order_id}")

    assert '<h1 class="wrap">#1001 · Ada Lovelace</h1>' in page
    assert re.findall(r'<h2 id="([\w-]+)"', page)[0] == "bought"
    assert "3 × 9.99 USD · 3 to ship 29.97 USD" in card(page, "bought")
    assert f'<code data-copy="order id">{order_id}</code>' in page
    assert "data-open>#1001</a>" in viewer.see("/orders/")


def test_a_discounted_line_shows_the_amount_paid(acme):
    page = member_of(acme, "viewer").see(f"/orders/{buy_items(acme, codes=['TEN'])}")

    assert "29.97 USD26.97 USD paid" in card(page, "bought")


def test_an_order_whose_items_are_all_refunded_leaves_the_queue(acme):
    order_id = buy_items(acme)
    refund(acme, order_id, 1)
    status = purchase(acme, order_id)
    assert status["status_message"] == "Paid: 54.92 USD. 9.99 USD was refunded, covering 1 item."
    assert status["status_advice"] == "Ship the remaining 3 items."
    assert is_listed(acme, order_id, "queue=to_ship")

    refund(acme, order_id, 2, 1)

    status = purchase(acme, order_id)
    assert (status["order"]["status"], status["status_detail"]) == ("confirmed", "items_refunded")
    assert status["status_message"].endswith("covering 4 items. No further items will be sent.")
    assert not is_listed(acme, order_id, "queue=to_ship")
    assert is_listed(acme, order_id, "state=items_refunded")


@pytest.mark.extended
def test_a_pending_refund_is_not_shown_as_refunded(acme):
    order_id = buy_items(acme, "pm_card_pendingRefund")
    refund(acme, order_id, 1)

    page = member_of(acme, "viewer").see(f"/orders/{order_id}")

    assert "Paid: 54.92 USD. A refund of 9.99 USD is pending." in page
    assert "2 to ship · 1 being refunded" in page
    assert "was refunded" not in page


def test_a_pending_refund_from_the_providers_dashboard_is_not_shown_as_refunded(acme, stripe):
    order_id = acme.bought("pm_card_pendingRefund")
    payment = acme.order(order_id)["payment"]["reference"]
    stripe.dashboard_refund(payment, 500, account=acme.account)
    acme.post_events(stripe)

    page = member_of(acme, "viewer").see(f"/orders/{order_id}")

    assert "A refund of 5.00 USD is pending." in page
    assert "was refunded" not in page


def ship(shop, order_id, *quantities, **fields):
    response = shop.order_action(order_id, "ship", {"line_items": units(*quantities), **fields})
    return response.json()["shipments"][-1]["id"]


def test_the_status_and_history_follow_each_parcel_and_refund(acme):
    order_id, viewer = buy_items(acme), member_of(acme, "viewer")

    def deliver(parcel, **fields):
        changes = {"shipment_id": parcel, "delivered_at": time_text(timezone.now()), **fields}
        assert acme.order_action(order_id, "shipping", changes).status == 200

    first = ship(acme, order_id, 2, carrier="UPS", tracking_number="1Z1")
    assert purchase(acme, order_id)["status_message"] == "Paid: 54.92 USD. 2 of 4 items shipped."
    assert "Partially shipped" in viewer.see("/orders/?queue=to_ship").partition("<tbody>")[2]
    second = ship(acme, order_id, 0, 1, carrier="DHL")
    deliver(first, tracking_number="1Z2")
    assert "3 of 4 items shipped; 2 items delivered." in purchase(acme, order_id)["status_message"]
    assert "Ask a manager to ship the remaining 1 item." in viewer.see(f"/orders/{order_id}")
    refund(acme, order_id, 1, restock=True)
    deliver(second)

    page = viewer.see(f"/orders/{order_id}")

    status = purchase(acme, order_id)["status_message"]
    assert "3 of 4 items delivered. 9.99 USD was refunded, covering 1 item." in status
    assert card(page, "bought").count("Delivered on") == 2
    assert "2 shipped · 1 refunded" in page
    assert "Order delivered" in Tab(acme, acme.order(order_id)["checkout_session_id"]).text
    history = card(page, "history")
    for entry in (
        "Parcel shipped 2 × The mug · UPS, tracking number 1Z1",
        "Parcel shipped 1 × The tee · DHL",
        "Parcel 1. Tracking number changed from “1Z1” to “1Z2”. Delivered on",
        "9.99 USD refunded 1 × The mug: 9.99 USD. 1 item restocked.",
        "Nothing left to ship",
        "Parcel delivered Parcel 2. Delivered on",
    ):
        assert entry in history
    assert "Order shipped" not in history


@pytest.mark.extended
def test_an_order_leaves_the_queue_while_the_remainder_is_being_refunded(acme, stripe):
    order_id = buy_items(acme, "pm_card_pendingRefund")
    ship(acme, order_id, 3)

    pending = refund(acme, order_id, 0, 1).json()
    assert not is_listed(acme, order_id, "queue=to_ship")
    assert (
        purchase(acme, order_id)["status_advice"]
        == "Do not ship the items that are being refunded."
    )

    stripe.end_refund(pending["reference"], "failed")
    acme.post_events(stripe, "refund.failed")
    assert "1 with a failed refund" in member_of(acme, "viewer").see(f"/orders/{order_id}")


def test_a_download_does_not_keep_an_order_partly_shipped(acme):
    stock_shelves(acme)
    Product.objects.filter(merchant=acme.id, sku="TEE").update(requires_shipping=False)
    order_id = buy_items(acme)

    ship(acme, order_id, 3)

    assert purchase(acme, order_id)["status_message"] == "Paid: 54.92 USD. Shipped."
    assert "Order shipped" in Tab(acme, acme.order(order_id)["checkout_session_id"]).text


def test_a_delivery_is_shown_in_the_merchants_time_zone(acme):
    now = timezone.now()
    zone = "Pacific/Kiritimati" if now.hour > 10 else "Etc/GMT+12"  # not the day in UTC
    Merchant.objects.filter(id=acme.id).update(time_zone=zone)
    order_id, day = buy_items(acme), now.astimezone(ZoneInfo(zone))
    ship(acme, order_id, 3, 1)
    acme.order_action(order_id, "shipping", {"delivered_at": time_text(now)})

    evidence = purchase_evidence(Order.objects.get(id=order_id), now=now)

    sentence = f"Delivered on {day.day} {day:%b %Y}."
    assert evidence["delivery"]["corrections"][0]["description"] == sentence
    assert sentence in member_of(acme, "viewer").see(f"/orders/{order_id}")
    assert f"Delivered {day:%Y-%m-%d}" in str(
        evidence_blocks(Order.objects.get(id=order_id), evidence)
    )
