"""An order ships in several parcels through the API."""

import csv
import io
from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.base.json_documents import time_text
from orders.base.tracking_links import carrier_link
from orders.models import Order, ShippingOption
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, stock_shelves, units

UPS = {"carrier": "UPS", "tracking_number": "1Z1"}
UPS_LINK = "https://www.ups.com/track?tracknum="


def ship(shop, order_id, *quantities, key="", **fields):
    return shop.order_action(
        order_id, "ship", {"line_items": units(*quantities), **fields}, key=key
    )


def contents(response):
    return [parcel["line_items"] for parcel in response.json()["shipments"]]


def now_text(**later):
    return time_text(timezone.now() + timedelta(**later))


class TestShip:
    @pytest.mark.extended
    def test_ships_some_units_and_then_the_rest(self, acme):
        order_id, key = buy_items(acme), new_key()

        first, retry = (ship(acme, order_id, 2, key=key, **UPS) for _ in range(2))
        remainder = acme.order_action(order_id, "ship", {"tracking_url": "https://post.example/é"})

        assert (first.json()["status"], retry.replayed) == ("confirmed", True)
        assert (remainder.json()["status"], contents(remainder)) == (
            "shipped",
            [units(2), units(1, 1)],
        )
        links = [parcel["tracking_url"] for parcel in remainder.json()["shipments"]]
        assert links == [f"{UPS_LINK}1Z1", "https://post.example/%C3%A9"]

    @pytest.mark.slow
    def test_ships_a_unit_once_whatever_the_key(self, acme):
        order_id = buy_items(acme)

        responses = at_once(*[partial(ship, acme, order_id, 0, 1)] * 3)

        assert sorted(response.status for response in responses) == [200, 409, 409]

    @pytest.mark.parametrize("repeat", [{"line_items": units(1)}, {"tracking_number": "1z1"}])
    def test_records_a_parcel_once_whatever_the_key(self, acme, repeat):
        order_id = buy_items(acme)
        ship(acme, order_id, 1, 1), ship(acme, order_id, 1, **UPS)

        response = acme.order_action(order_id, "ship", UPS | repeat)

        assert (response.status, acme.order(order_id)["status"]) == (409, "confirmed")
        assert "omit the number and add it afterwards" in response.json()["detail"]
        second = ship(acme, order_id, 1).json()["shipments"][-1]["id"]
        assert acme.order_action(order_id, "shipping", UPS | {"shipment_id": second}).status == 200

    @pytest.mark.slow
    def test_records_a_parcel_once_from_the_form(self, acme):
        order_id = buy_items(acme)
        ship(acme, order_id, 1, 1), ship(acme, order_id, 1, **UPS)

        page = member_of(acme, "shipper").do(f"/orders/{order_id}/ship", **UPS)

        assert "already has these items and this tracking number" in page
        assert len(acme.order(order_id)["shipments"]) == 2

    @pytest.mark.slow
    def test_adds_other_items_under_the_same_tracking_number(self, acme):
        order_id = buy_items(acme)

        assert [ship(acme, order_id, *each, **UPS).status for each in ([1], [0, 1])] == [200, 200]

    def test_rejects_invalid_line_items_and_tracking_urls(self, acme):
        order_id = buy_items(acme)

        for body, status in [
            ({"line_items": []}, 400),
            ({"line_items": None}, 400),
            ({"line_items": units(0, 0, 1)}, 400),
            ({"tracking_url": "javascript:alert(1)"}, 400),
            ({"tracking_url": "ftp://post.example/1"}, 400),
            ({"line_items": units(2) + units(2)}, 409),
        ]:
            assert acme.order_action(order_id, "ship", body).status == status, body
        assert acme.order(order_id)["shipments"] == []

    @pytest.mark.extended
    def test_does_not_ship_refunded_units(self, acme):
        order_id = buy_items(acme)
        acme.order_action(order_id, "refund", {"line_items": units(1)})
        too_many = ship(acme, order_id, 3, despite_refund=True)
        acme.order_action(order_id, "refund", {"line_items": units(2, 1)})

        nothing = acme.order_action(order_id, "ship", {})

        assert "2 of The mug can be shipped, not 3" in too_many.json()["detail"]
        assert (nothing.status, nothing.json()["code"]) == (409, "invalid_transition")
        assert "Nothing is left to ship" in nothing.json()["detail"]

    def test_ships_units_in_a_pending_refund_only_despite_it(self, acme):
        order_id = buy_items(acme, "pm_card_pendingRefund")
        acme.order_action(order_id, "refund", {"line_items": units(1)})

        named, free = ship(acme, order_id, 3), acme.order_action(order_id, "ship", {})
        held = acme.order_action(order_id, "ship", {})
        overridden = acme.order_action(order_id, "ship", {"despite_refund": True})

        assert {named.json()["code"], held.json()["code"]} == {"operation_in_progress"}
        assert free.json()["status"] == "confirmed"
        assert (overridden.json()["status"], contents(overridden)) == (
            "shipped",
            [units(2, 1), units(1)],
        )

    @pytest.mark.slow
    def test_a_download_does_not_keep_an_order_open(self, acme):
        add_download(acme)
        mixed, downloads = buy_items(acme, MUG=1, EBOOK=1), buy_items(acme, EBOOK=2)

        assert ship(acme, mixed, 1).json()["status"] == "shipped"
        assert ship(acme, downloads, 1).json()["status"] == "confirmed"

    @pytest.mark.slow
    def test_nothing_is_left_once_an_earlier_release_has_shipped_the_rest(self, acme):
        order_id = buy_items(acme)
        ship(acme, order_id, 1)
        Order.objects.filter(id=order_id).update(status="shipped")

        page = member_of(acme, "manager").see(f"/orders/{order_id}/refund")

        assert ("Returned (up to 3)" in page, "Not shipped" in page) == (True, False)


class TestCorrectAParcel:
    def test_changes_only_the_named_parcel(self, acme):
        order_id = buy_items(acme)
        first = ship(acme, order_id, 1, **UPS).json()["shipments"][0]
        second = ship(acme, order_id, 1, carrier="Van").json()["shipments"][1]
        changes = {"tracking_number": "1Z2", "delivered_at": now_text()}

        order = acme.order_action(
            order_id, "shipping", {"shipment_id": first["id"], **changes}
        ).json()

        assert order["shipments"] == [first | changes | {"tracking_url": f"{UPS_LINK}1Z2"}, second]
        assert (order["status"], order["shipping"]["carrier"]) == ("confirmed", "Van")
        newest = acme.order_action(order_id, "shipping", {"carrier": "Bike"}).json()
        assert newest["shipping"]["carrier"] == newest["shipments"][1]["carrier"] == "Bike"
        for body in (
            {"delivered_at": now_text()},
            {"shipment_id": first["id"]},
            {"shipment_id": "shp_other", "carrier": "DHL"},
            {"shipment_id": first["id"], "tracking_url": "data:text/html,x"},
            *(
                {"shipment_id": first["id"], "delivered_at": time}
                for time in (now_text(days=1), now_text(days=-2), now_text()[:19], "soon")
            ),
        ):
            assert acme.order_action(order_id, "shipping", body).status == 400, body

    def test_drops_a_link_with_the_wrong_number_and_keeps_another(self, acme):
        order_id = acme.bought()
        acme.order_action(order_id, "ship", UPS | {"tracking_url": "https://post.example/1Z1"})

        def link_after(**changes):
            return acme.order_action(order_id, "shipping", changes).json()["shipments"][0][
                "tracking_url"
            ]

        assert link_after(tracking_number="1Z2") == f"{UPS_LINK}1Z2"
        assert link_after(carrier="Van") is None
        assert link_after(tracking_url="https://post.example/x") == "https://post.example/x"
        assert link_after(tracking_number="1Z3") == "https://post.example/x"

    def test_marks_an_order_of_an_earlier_release_delivered(self, acme):
        order_id, at = acme.bought(), now_text()
        Order.objects.filter(id=order_id).update(status="shipped", **UPS)

        [parcel] = acme.order_action(order_id, "shipping", {"delivered_at": at}).json()["shipments"]

        assert (parcel["delivered_at"], parcel["tracking_url"]) == (at, f"{UPS_LINK}1Z1")

    @pytest.mark.slow
    def test_works_after_a_partly_shipped_order_is_refunded(self, acme):
        order_id = buy_items(acme)
        ship(acme, order_id, 1)
        acme.order_action(order_id, "refund")

        assert acme.order_action(order_id, "shipping", {"delivered_at": now_text()}).status == 200


def test_a_corrected_address_passes_the_checkouts_rules(acme):
    order_id = buy_items(acme)
    no_postcode = {name: value for name, value in ADDRESS.items() if name != "postal_code"}

    for address in (no_postcode, ADDRESS | {"postal_code": "12345"}, ADDRESS | {"country": "ZZ"}):
        assert (
            acme.order_action(order_id, "shipping", {"shipping_address": address}).status == 400
        ), address
    moved = ADDRESS | {"postal_code": "LS1 4AP"}
    assert acme.order_action(order_id, "shipping", {"shipping_address": moved}).status == 200


def test_the_order_and_its_export_have_the_option_and_the_parcels(acme):
    stock_shelves(acme)
    place = {"line1": "Markt 2", "country": ADDRESS["country"]}
    shop = ShippingOption.objects.create(
        merchant_id=acme.id, name="Shop", amount=0, pickup=True, address=place
    )
    cart = open_cart(
        acme, items(MUG=1), buyer=BUYER, shipping_address=ADDRESS, shipping_option=shop.id
    )
    collected = acme.complete(cart, new_key()).json()
    order_id, at = buy_items(acme), now_text()
    ship(acme, order_id, 2, carrier="Van")
    acme.order_action(order_id, "shipping", {"delivered_at": at})
    order = acme.order_action(order_id, "ship", UPS).json()
    acme.order_action(
        order_id, "shipping", {"shipment_id": order["shipments"][1]["id"], "delivered_at": at}
    )

    file = member_of(acme, "manager").client.post("/orders/export").getvalue()

    option = {"id": shop.id, "name": "Shop", "description": "Markt 2", "pickup": True}
    assert collected["shipping_option"] == option
    assert acme.order(acme.bought())["shipping_option"] is None
    posted, picked = csv.DictReader(io.StringIO(file.decode("utf-8-sig")))
    assert (picked["shipping_option"], picked["pickup"], picked["shipments"]) == (
        "Shop",
        "true",
        "",
    )
    assert (posted["number"], posted["shipping_option"]) == (order["number"], "Tracked 48")
    assert (posted["tracking_url"], posted["delivered_at"][:19]) == (f"{UPS_LINK}1Z1", at[:19])
    assert posted["shipments"] == (
        f"2 x The mug (Van, delivered {at[:10]})"
        f" | 1 x The mug; 1 x The tee (UPS, 1Z1, {UPS_LINK}1Z1, delivered {at[:10]})"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("carrier", "number", "link"),
    [
        ("ups", "1Z 9&9", f"{UPS_LINK}1Z9%269"),
        (
            "Royal-Mail Tracked 48",
            "AB1GB",
            "https://www.royalmail.com/track-your-item#/tracking-results/AB1GB",
        ),
        ("Upside Couriers", "1", None),
        ("UPS", None, None),
        (None, "1Z9", None),
    ],
)
def test_a_link_is_derived_only_for_a_known_carrier(carrier, number, link):
    assert carrier_link(carrier, number) == link
