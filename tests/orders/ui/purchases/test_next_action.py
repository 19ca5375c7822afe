"""What a merchant's order page asks of its reader: the primary action, a banner, a doubt."""

import re

import pytest
from django.utils import timezone

from orders.models import Operation, Order, Store
from orders.stores.connect import set_store
from tests.orders.ui.purchases.test_comments import comments_path
from tests.orders.ui.purchases.test_order_items import card
from tests.orders.ui.purchases.test_purchase_page import primary
from tests.support.buyers.order_requests import requested, shipped_items
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, stop_calling
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items


def signals(page):
    """Return the primary actions, the number of banners and whether a doubt is shown."""
    head = page.partition('class="purchase-head"')[2].partition('class="purchase"')[0]
    return primary(page), head.count('class="notice'), "charged twice?" in page


@pytest.mark.extended
def test_follows_an_order_from_its_authorisation_to_a_dispute(acme, stripe):
    order_id, manager = acme.bought(capture="manual"), member_of(acme, "manager")

    def page():
        return signals(manager.see(f"/orders/{order_id}"))

    assert page() == (["Capture"], 1, False)
    acme.order_action(order_id, "capture")
    assert page() == (["Ship"], 0, False)
    acme.order_action(order_id, "refund", {"amount": 2000})
    assert page() == (["Assign amount"], 1, False)
    assert "No items were chosen for 20.00 USD of refunds." in manager.see(f"/orders/{order_id}")
    acme.ship_anyway(order_id)
    assert page() == (["Refund"], 0, False)
    assert signals(member_of(acme, "viewer").see(f"/orders/{order_id}")) == ([], 0, False)
    stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
    acme.post_events(stripe, "charge.dispute.created")
    assert page() == (["Download evidence PDF"], 1, False)


@pytest.mark.extended
def test_an_open_request_comes_before_a_refund(acme):
    order_id = shipped_items(acme)
    requested(acme, order_id, 1)

    page = member_of(acme, "manager").see(f"/orders/{order_id}")

    assert signals(page) == (["Accept"], 1, False)
    assert "refunds now, without waiting for the items" in page


@pytest.mark.extended
def test_a_likely_duplicate_asks_for_an_email_to_the_customer(acme):
    buyer = {"email": "eva+shop?cc=x@example.com"}
    _, second = (acme.bought(buyer=buyer) for _ in range(2))

    page = member_of(acme, "manager").see(f"/orders/{second}")

    assert signals(page) == (["Email the customer"], 1, True)
    assert 'href="mailto:eva%2Bshop%3Fcc%3Dx@example.com"' in page


@pytest.mark.extended
def test_refund_is_not_suggested_while_another_may_have_paid(acme, stripe):
    manager, pending = member_of(acme, "manager"), shipped_items(acme, "pm_card_pendingRefund")
    failed, replaced = acme.bought(), acme.bought()
    acme.order_action(pending, "refund", {"amount": 500})
    refunds = [acme.order_action(each, "refund", {"amount": 1000}) for each in (failed, replaced)]
    acme.refund_again(replaced, {"amount": 1000})
    for refund in refunds:
        stripe.end_refund(refund.json()["reference"], "failed")
    for order_id in (failed, replaced):
        acme.ship_anyway(order_id)
    acme.deliver_events()

    pages = [manager.see(f"/orders/{each}") for each in (failed, replaced, pending)]

    assert [primary(page) for page in pages] == [["Refund"], [], []]


@pytest.mark.extended
def test_a_missing_address_comes_before_shipping(acme):
    order_id = buy_items(acme)
    Order.objects.filter(id=order_id).update(shipping_address=None)

    page = member_of(acme, "manager").see(f"/orders/{order_id}")

    assert signals(page) == (["Edit shipping"], 1, False)


@pytest.mark.extended
def test_a_download_needs_no_parcel(acme):
    add_download(acme)

    page = member_of(acme, "viewer").see(f"/orders/{buy_items(acme, EBOOK=1)}")

    assert "1 to send, without a parcel" in card(page, "bought")


class TestADoubt:
    def test_is_shown_for_an_unknown_charge(self, acme):
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_sandbox_drop_after")

        page = member_of(acme, "manager").see(f"/orders/{checkout}")

        assert signals(page) == (["Check payment"], 1, True)

    @pytest.mark.extended
    def test_is_shown_for_a_pending_refund(self, acme):
        order_id = shipped_items(acme, "pm_card_pendingRefund")
        acme.order_action(order_id, "refund", {"amount": 500})

        assert signals(member_of(acme, "viewer").see(f"/orders/{order_id}")) == ([], 0, True)

    @pytest.mark.extended
    def test_is_shown_for_a_late_charge(self, acme):
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        viewer = member_of(acme, "viewer")
        assert "charged twice?" not in viewer.see(f"/orders/{checkout}")

        Operation.objects.filter(checkout=checkout).update(contradicted_by="pi_late")

        assert "charged twice?" in viewer.see(f"/orders/{checkout}")

    def test_is_shown_beside_an_equal_order_of_an_erased_buyer(self, acme):
        erased, manager = shipped_items(acme), member_of(acme, "manager")
        manager.do(f"/orders/{erased}/erase-customer")

        assert "Sarvex cannot tell" in card(manager.see(f"/orders/{erased}"), "customer")
        assert "Sarvex cannot tell" in card(
            manager.see(f"/orders/{buy_items(acme)}"), "charged-twice"
        )


@pytest.mark.extended
def test_comments_take_their_place_in_the_timeline(acme):
    order_id, manager = acme.bought(), member_of(acme, "manager")
    manager.do(comments_path(manager, acme.order(order_id)["checkout_session_id"]), text="Gift")
    acme.order_action(order_id, "ship")

    timeline = card(manager.see(f"/orders/{order_id}"), "history")

    assert re.search("Order shipped .* Gift .* 35.00 USD paid", timeline)


def test_a_connected_stores_pictures_load_after_the_page(acme, rival, woo):
    order_id, viewer = buy_items(acme), member_of(acme, "viewer")
    woo.add_product("MUG", "9.99", image="https://shop.example/mug.png")
    woo.add_product("CAP", "9.99", image="https://shop.example/cap.png")
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)

    page = viewer.client.get(f"/orders/{order_id}")
    mug, tee = re.findall(r'<img [^>]*src="([^"]*)"', page.text)

    assert re.search(r"img-src [^;]*\*", page["Content-Security-Policy"])
    assert viewer.client.get(mug)["Location"] == "https://shop.example/mug.png"
    assert viewer.client.get(tee).status_code == 204
    assert viewer.client.get(mug.replace("MUG", "CAP")).status_code == 204
    member_of(rival, "viewer").see(mug, status=404)
    stop_calling(Store.objects.filter(merchant=acme.id))
