"""The Ship and Edit shipping forms."""

from __future__ import annotations

import pytest

from orders.models import Order
from orders.purchases.timeline import purchase_timeline
from orders.reports.purchase_evidence import purchase_evidence
from tests.orders.pages.store.rows import connect_store, forget_stores, store_order
from tests.support.shops.shop import Shop
from tests.support.shops.stores import add_download, items, open_cart
from tests.support.shops.users import member_of, staff_of

ADDRESS = {"line1": "1 Wrongway Street", "city": "Leeds", "country": "GB"}


class TestEditShipping:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("is_staff", [False, True])
    def test_corrects_once_and_keeps_the_history(self, acme: Shop, is_staff: bool) -> None:
        order_id = acme.bought(shipping_address=ADDRESS)
        acme.order_action(order_id, "ship", {"carrier": "DHL", "tracking_number": "JD111"})
        user = staff_of("support") if is_staff else member_of(acme, "manager")
        path = (
            f"/admin/purchases/{order_id}/shipping/" if is_staff else f"/orders/{order_id}/shipping"
        )
        form = user.form(path, tracking_number="JD222", line1="9 Quayside", country="ie")

        for _ in range(2):
            assert "Shipping details saved." in user.send(path, form).text
        user.do(path, carrier="")

        order = Order.objects.get(id=order_id)
        assert order.shipping_address == {"line1": "9 Quayside", "city": "Leeds", "country": "IE"}
        history = [
            entry.detail
            for entry in purchase_timeline(order.checkout)
            if entry.title in ("Order shipped", "Shipping details updated")
        ]
        assert history == [
            "DHL, tracking number JD111",
            (
                "Tracking number changed from “JD111” to “JD222”. Shipping address changed from"
                " “1 Wrongway Street, Leeds, United Kingdom” to “9 Quayside, Leeds, Ireland”."
            ),
            "Carrier “DHL” removed.",
        ]
        delivery = purchase_evidence(order, now=order.updated_at)["delivery"]
        assert (delivery["tracking_number"], delivery["address"]) == (
            "JD222",
            order.shipping_address,
        )
        assert delivery["corrections"][0]["previous"]["shipping_address"] == ADDRESS

    def test_keeps_a_downloads_address_without_a_street(self, acme: Shop) -> None:
        add_download(acme)
        details = {"buyer": {"email": "ada@example.com"}, "shipping_address": {"country": "DE"}}
        cart = open_cart(acme, items(EBOOK=1), **details)
        order_id = acme.complete(cart, "download").json()["order_id"]
        acme.order_action(order_id, "ship", {})
        manager = member_of(acme, "manager")

        manager.do(f"/orders/{order_id}/shipping", carrier="Email")

        assert acme.order(order_id)["shipping"]["carrier"] == "Email"

    def test_does_not_undo_a_change_made_while_it_was_open(self, acme: Shop) -> None:
        order_id = acme.bought(shipping_address=ADDRESS)
        form = member_of(acme, "manager").opens(f"/orders/{order_id}/shipping", line2="Flat 2")
        acme.order_action(order_id, "shipping", {"shipping_address": ADDRESS | {"city": "York"}})

        page = form.send()

        assert "They changed after you opened this form." in page.text
        assert acme.order(order_id)["shipping_address"] == ADDRESS | {"city": "York"}

    def test_says_that_the_store_keeps_its_copy(self, acme: Shop) -> None:
        order_id = acme.bought(shipping_address=ADDRESS)
        try:
            store_order(order_id, connect_store(acme), number="1001", state="synced")
            page = member_of(acme, "manager").do(f"/orders/{order_id}/shipping", city="York")
        finally:
            forget_stores()

        assert "Check it there too." in page


class TestShip:
    def test_keeps_a_bad_tracking_number_in_the_form(self, acme: Shop) -> None:
        order_id, manager = acme.bought(), member_of(acme, "manager")
        path = f"/orders/{order_id}/ship"

        for number, cause in {
            "7.94613E+11": "scientific notation",
            "x" * 140_000: "at most 200 characters",
            "794613000000": "may have rounded it",
        }.items():
            page = manager.do(path, tracking_number=number)
            assert cause in page
            assert f'value="{number}"' in page
        manager.do(path, tracking_number="794613000000", tracking_is_correct="on")

        assert acme.order(order_id)["shipping"]["tracking_number"] == "794613000000"

    def test_needs_confirmation_for_a_likely_duplicate(self, acme: Shop) -> None:
        _, order_id = (acme.bought(buyer={"email": "ada@example.com"}) for _ in range(2))
        manager, path = member_of(acme, "manager"), f"/orders/{order_id}/ship"

        assert "Possible duplicate of" in manager.do(path)
        assert acme.order(order_id)["status"] == "confirmed"
        manager.do(path, despite_duplicate="on")
        assert acme.order(order_id)["status"] == "shipped"
