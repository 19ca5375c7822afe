"""Prices on the buyer's pages, the receipt and the packing slip."""

import pytest
from django.test import Client

from orders.core.buyers.buyer_links import buyer_url
from orders.models import Merchant, Order
from tests.orders.printing.reading import buyer_path, text_of
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, add_pickup, create_cart, items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, stock_shelves, units

pytestmark = pytest.mark.slow

TRACKING = "https://track.example/RM1"


@pytest.fixture
def order_id(acme, stripe):
    """Three mugs and a tee. One mug has shipped, and another is refunded."""
    order_id = buy_items(acme, codes=["TEN"])
    parcel = {"carrier": "Royal Mail", "tracking_number": "RM1", "tracking_url": TRACKING}
    assert acme.order_action(order_id, "ship", parcel | {"line_items": units(1)}).status == 200
    assert acme.order_action(order_id, "refund", {"line_items": units(1)}).status < 300
    return order_id


class TestTheBuyer:
    @pytest.mark.extended
    def test_pays_the_listed_prices(self, acme, stripe):
        stock_shelves(acme)
        add_public_keys(acme)
        cart = create_cart(acme, items(MUG=3), shipping_address=ADDRESS, buyer=BUYER)

        text = text_of(Tab(acme, cart.json()["id"]).text)

        assert "3 × The mug 9.99 USD each 29.97 USD" in text
        assert "Shipping (Tracked 48) 4.95 USD Total 34.92 USD Includes tax 5.83 USD" in text
        assert "4.12" not in text

    @pytest.mark.fast
    def test_sees_parcels_and_refunds_and_gets_the_receipt(self, order_id):
        path, name = buyer_path(order_id), Order.objects.get(id=order_id).name

        page = Client().get(path)

        text = text_of(page)
        assert f"Order number {name}" in text
        assert "3 × The mug 9.99 USD each 29.97 USD" in text
        assert f'href="{TRACKING}"' in page.content.decode()
        assert "1 × The mug: 8.99 USD" in text
        assert f'href="{path}/receipt"' in page.content.decode()
        receipt = Client().get(f"{path}/receipt")
        assert f"Receipt Order {name}" in text_of(receipt)
        assert receipt.headers["Cache-Control"] == "no-store"

    def test_gets_no_receipt_with_another_link(self, order_id):
        checkout_id = Order.objects.get(id=order_id).checkout_id
        other = buyer_url(checkout_id, actor="agent:other", base_url="")

        for path in (other, buyer_path(order_id)[:-1]):
            assert Client().get(f"{path}/receipt").status_code == 404


class TestTheReceipt:
    @pytest.mark.fast
    def test_has_the_seller_the_tax_and_the_refunds(self, acme, rival, order_id):
        Merchant.objects.filter(id=acme.id).update(
            seller_address="Acme <b>Ltd</b>\n1 High Street", tax_number="GB123456789"
        )
        client, path = member_of(acme, "viewer").client, f"/orders/{order_id}/print-receipt"

        text = text_of(client.get(path))

        for expected in (
            "This is a test order.",
            "Acme <b>Ltd</b> 1 High Street",
            "Tax number: GB123456789",
            "9.99 USD 3 29.97 USD",
            "Discount (TEN) -5.00 USD Shipping (Tracked 48) 4.95 USD Total 49.92 USD",
            "Tax (GB) 20% 41.59 USD 8.33 USD",
            "Visa ending in 4242",
            "Paid 49.92 USD Refunded -8.99 USD",
            "1 × The mug: 8.99 USD 1.50 USD 8.99 USD",
        ):
            assert expected in text
        assert f'href="{path}"' in client.get(f"/orders/{order_id}").content.decode()
        assert member_of(rival, "manager").client.get(path).status_code == 404

    def test_of_an_authorised_order_is_not_paid_and_guesses_no_rate(self, acme, stripe):
        order_id = acme.bought(capture="manual", tax_amount=700)

        text = text_of(Client().get(f"{buyer_path(order_id)}/receipt"))

        assert "Not paid yet." in text
        assert "Tax 7.00 USD Total" in text
        assert "Paid" not in text
        assert "%" not in text


class TestThePackingSlip:
    def test_lists_unshipped_items_or_one_parcel_without_prices(self, acme, order_id):
        client, path = member_of(acme, "shipper").client, f"/orders/{order_id}/packing-slip"

        remaining, parcel = text_of(client.get(path)), text_of(client.get(f"{path}?parcel=1"))

        assert "The mug MUG 1 of 3 The tee TEE 1" in remaining
        assert "12 Mill Lane" in remaining
        assert "Tracked 48" in remaining
        assert "USD" not in remaining + parcel
        assert "The mug MUG 1 of 3" in parcel
        assert "RM1" in parcel
        assert "TEE" not in parcel
        assert f'href="{path}"' in client.get(f"/orders/{order_id}").content.decode()
        for wrong in ("2", "0", "²", "x"):
            assert client.get(path, {"parcel": wrong}).status_code == 404

    def test_of_a_pickup_leaves_out_downloads(self, acme, stripe):
        stock_shelves(acme)
        add_download(acme)
        pickup = add_pickup(acme, address=ADDRESS)
        fields = {"shipping_address": ADDRESS, "buyer": BUYER, "shipping_option": pickup}
        cart = open_cart(acme, items(MUG=1, EBOOK=1), **fields)
        order_id = acme.complete(cart, new_key()).json()["order_id"]

        text = text_of(member_of(acme, "shipper").client.get(f"/orders/{order_id}/packing-slip"))

        assert "Pickup" in text
        assert "Ship to" not in text
        assert "MUG" in text
        assert "EBOOK" not in text

    def test_of_a_cancelled_order_has_nothing_to_pack(self, acme, stripe):
        order_id = acme.bought(capture="manual")
        acme.order_action(order_id, "void", {})

        page = member_of(acme, "shipper").client.get(f"/orders/{order_id}/packing-slip")

        assert "Nothing is left to ship." in text_of(page)
