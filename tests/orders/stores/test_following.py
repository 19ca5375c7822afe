"""Refunds by item, parcels and shipping corrections, from the API to the store and back."""

from datetime import timedelta
from decimal import Decimal

import pytest
from django.core.management import call_command
from django.db.models import F
from django.db.models.functions import Now
from django.utils import timezone

from orders.models import Order, Store, StoreOrder
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER, net_tax
from tests.support.buyers.order_requests import send_request
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart, stop_calling

pytestmark = pytest.mark.slow

MOVED = {"line1": "9 Elm St", "city": "Portland", "state": "OR", "postal_code": "97201"}
MOVED |= {"country": "US"}
ONE = [{"index": 0, "quantity": 1}]


@pytest.fixture
def shop(alone, acme, woo):
    """Connect a WooCommerce shop with two tax rates in California, which its prices include."""
    woo.configure(prices_include_tax=True)
    woo.add_tax_rate("7.25", name="State", country="US", state="CA")
    woo.add_tax_rate("1.375", name="City", country="US", state="CA", priority=2)
    woo.add_shipping("Standard", "5.99")
    woo.add_product("MUG", "9.99", name="Mug", stock=10)
    woo.add_product("TEE", "19.99", stock=10)
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield acme
    stop_calling(Store.objects.all())


def buy(shop, line_items=None, **fields):
    fields |= {"buyer": BUYER, "shipping_address": ADDRESS, "role": "merchant"}
    checkout_id = open_cart(shop, line_items or items(MUG=3, TEE=1), **fields)
    return shop.complete(checkout_id, new_key()).json()["order_id"]


def sync(order_id, state="synced"):
    """Sync until nothing is due, without waiting for backoffs and unconfirmed writes."""
    rows = StoreOrder.objects.filter(order_id=order_id)
    for _ in range(4):
        rows.update(due_at=Now(), unconfirmed_until=F("unconfirmed_until") - timedelta(hours=1))
        sync_due()
        if rows.get().due_at is None:
            break
    assert rows.values_list("state", "due_at").get() == (state, None), rows.get().detail
    return rows.get()


def do(shop, order_id, action, **body):
    response = shop.order_action(order_id, action, body)
    assert response.status == 200, response.content


def notes(woo):
    response = woo.request("GET", f"wc/v3/orders/{woo.orders()[0]['id']}/notes")
    return [note["note"] for note in reversed(response.json())]


def parcels(shop, order_id):
    return [
        ([item["quantity"] for item in parcel["line_items"]], parcel["tracking_number"])
        for parcel in shop.order(order_id)["shipments"]
    ]


class TestRefundsInWooCommerce:
    def test_carry_their_tax_and_restock_once_after_a_lost_response(self, shop, woo):
        order_id = buy(shop)
        woo.fault("drop_after", route="orders/*/refunds", method="POST")

        do(shop, order_id, "refund", line_items=ONE, restock=True)
        do(shop, order_id, "refund", line_items=ONE, expected_amount_refunded=999)
        sync(order_id)

        lines = [line for refund in woo.refunds() for line in refund["line_items"]]
        assert [(line["quantity"], line["total"], line["total_tax"]) for line in lines] == [
            (-1, "-9.20", "-0.79"),
            (-1, "-9.19", "-0.80"),
        ]
        assert (woo.stock("MUG"), woo.stock("TEE")) == (8, 9)

    def test_of_every_kind_add_up_to_the_order(self, shop, woo, stripe):
        order_id = buy(shop, capture="manual")

        do(shop, order_id, "capture", amount=5001)
        do(shop, order_id, "refund", line_items=ONE, shipping_amount=100, restock=True)
        do(shop, order_id, "refund", amount=333)
        shop.refund_in_dashboard(stripe, order_id)
        shop.post_events(stripe)
        sync(order_id)

        [order] = woo.orders()
        lines = [line for record in (order, *woo.refunds()) for line in record["line_items"]]
        assert (order["status"], net_tax(woo)) == ("refunded", {"State": 0, "City": 0})
        assert sum(line["quantity"] for line in lines) == 0
        assert sum(Decimal(line["total"]) for line in lines) == 0
        assert (woo.stock("MUG"), woo.stock("TEE")) == (8, 9)


class TestAnAddressInWooCommerce:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("is_written", [True, False])
    def test_is_corrected_once_and_keeps_the_tax(self, shop, woo, is_written):
        order_id = buy(shop)
        if is_written:
            sync(order_id)
            woo.fault("drop_after", route="orders/*", method="PUT")

        do(shop, order_id, "shipping", shipping_address=MOVED)
        sync(order_id)

        [order] = woo.orders()
        assert (order["shipping"]["address_1"], order["shipping"]["state"]) == ("9 Elm St", "OR")
        original_address = {
            "address_1": "1 Market St",
            "city": "San Francisco",
            "postcode": "94105",
        }
        woo.edit_order(order["id"], shipping=original_address | {"state": "CA"})
        do(shop, order_id, "ship")
        sync(order_id)
        assert woo.orders()[0]["shipping"]["address_1"] == "1 Market St"

    def test_is_corrected_beside_a_company_that_only_the_shop_knows(self, shop, woo):
        order_id = buy(shop)
        woo.edit_order(sync(order_id).stored_id, shipping={"company": "Mill Ltd"})

        do(shop, order_id, "shipping", shipping_address=MOVED)
        sync(order_id)

        shipping = woo.orders()[0]["shipping"]
        assert (shipping["address_1"], shipping["company"]) == ("9 Elm St", "Mill Ltd")

    def test_has_a_company_that_either_side_can_change(self, shop, woo):
        checkout = open_cart(shop, buyer=BUYER, shipping_address=ADDRESS | {"company": "Mill Ltd"})
        order_id = shop.complete(checkout, new_key()).json()["order_id"]
        stored_id = sync(order_id).stored_id
        assert woo.orders()[0]["shipping"]["company"] == "Mill Ltd"

        do(shop, order_id, "shipping", shipping_address=ADDRESS | {"company": None})
        sync(order_id)
        assert woo.orders()[0]["shipping"]["company"] == ""

        for company in ("Wharf & Co", None):
            woo.edit_order(stored_id, shipping={"company": company or ""})
            call_command("sync_stores", shop.id)
            sync(order_id)
            assert shop.order(order_id)["shipping_address"].get("company") == company

    def test_that_staff_changed_too_is_kept_and_reported(self, shop, woo):
        order_id = buy(shop)
        stored_id = sync(order_id).stored_id

        do(shop, order_id, "shipping", shipping_address=MOVED)
        woo.edit_order(stored_id, shipping={"address_1": "2 Market St"})

        assert "Corrected address" in sync(order_id, "differs").detail
        assert woo.orders()[0]["shipping"]["address_1"] == "2 Market St"
        woo.edit_order(stored_id, meta_data=[{"key": "Corrected address", "value": None}])
        sync(order_id)

    @pytest.mark.parametrize("street", ["1 Market St", "9 Elm Street"])
    def test_of_a_completed_order_changes_only_by_a_later_correction(self, shop, woo, street):
        order_id = buy(shop)
        stored_id = sync(order_id).stored_id
        do(shop, order_id, "shipping", shipping_address=MOVED)
        woo.edit_order(stored_id, status="completed", shipping={"address_1": street})

        sync(order_id)
        do(shop, order_id, "shipping", tracking_number="1Z1")
        sync(order_id)

        assert woo.order(stored_id)["shipping"]["address_1"] == street
        if street == ADDRESS["line1"]:
            do(shop, order_id, "shipping", shipping_address=MOVED | {"line1": "7 Oak St"})
            sync(order_id)
            assert woo.order(stored_id)["shipping"]["address_1"] == "7 Oak St"


class TestParcelsInWooCommerce:
    def test_of_an_earlier_release_do_not_complete_the_order(self, shop, woo):
        order_id = buy(shop)
        stored_id = sync(order_id).stored_id
        do(shop, order_id, "ship", tracking_number="1Z1")
        do(shop, order_id, "shipping", tracking_number="1Z2")
        Order.objects.filter(id=order_id).update(parcels=None)
        sync(order_id)
        assert notes(woo) == []

        do(shop, order_id, "shipping", delivered_at=timezone.now().isoformat())
        sync(order_id)

        assert woo.order(stored_id)["status"] == "processing"

    def test_get_a_note_each_and_the_last_completes_the_order_once(self, shop, woo):
        order_id = buy(shop)
        do(shop, order_id, "ship", line_items=ONE, carrier="UPS", tracking_number="1Z1")
        woo.fault("drop_after", route="orders/*/notes", method="POST")
        stored_id = sync(order_id).stored_id
        assert woo.order(stored_id)["status"] == "processing"

        do(shop, order_id, "ship", carrier="UPS", tracking_number="1Z2")
        sync(order_id)
        assert woo.order(stored_id)["status"] == "completed"
        woo.edit_order(stored_id, status="processing")
        do(shop, order_id, "shipping", tracking_number="1Z3")
        sync(order_id)
        call_command("sync_stores", shop.id)

        first, second, third = notes(woo)
        assert "1 × Mug (UPS 1Z1" in first
        assert ("1Z2" in second, "1Z3" in third, "1Z2" in third) == (True, True, False)
        assert woo.order(stored_id)["status"] == "processing"

    def test_the_shop_ships_the_remainder_and_adds_its_tracking_later(self, shop, woo):
        order_id = buy(shop)
        do(shop, order_id, "ship", line_items=ONE, tracking_number="1Z1")
        do(shop, order_id, "refund", line_items=ONE)
        stored_id = sync(order_id).stored_id

        def track(number):
            entry = {"key": "_wc_shipment_tracking_items", "value": [{"tracking_number": number}]}
            woo.edit_order(stored_id, status="completed", meta_data=[entry])
            sync(order_id)

        track("1Z1")
        assert parcels(shop, order_id) == [([1], "1Z1"), ([1, 1], None)]
        track("1Z2")
        assert parcels(shop, order_id) == [([1], "1Z1"), ([1, 1], "1Z2")]
        assert (shop.order(order_id)["status"], len(notes(woo))) == ("shipped", 1)
        assert "source" not in shop.order(order_id)["shipments"][1]
        do(shop, order_id, "shipping", tracking_number=None)
        sync(order_id)
        assert parcels(shop, order_id)[1] == ([1, 1], None)


class TestAnHttpStore:
    @pytest.fixture
    def store(self, alone, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        return http_store

    @pytest.mark.extended
    def test_gets_lines_tax_and_one_restock(self, acme, store):
        order_id = buy(acme, items(POSTER=2))
        store.drop("order.refund", after=True)

        do(acme, order_id, "refund", line_items=ONE, restock=True)
        sync(order_id)

        refund = store.received("order.refund")[0]["refund"]
        line = {"index": 0, "sku": "POSTER", "quantity": 1, "amount": 972, "tax": 72, "restock": 1}
        assert (refund["line_items"], refund["tax_amount"], store.stock("POSTER")) == (
            [line],
            72,
            2,
        )

    def test_ships_an_order_that_is_only_authorised(self, acme, store):
        order_id = buy(acme, items(POSTER=2), capture="manual")
        sync(order_id)

        store.ship(order_id, "UPS", "1Z1")
        sync(order_id, "differs")

        assert parcels(acme, order_id) == [([2], "1Z1")]
        assert "has shipped" in send_request(acme, order_id).json()["detail"]
        do(acme, order_id, "capture")
        assert (sync(order_id).order.status, len(parcels(acme, order_id))) == ("shipped", 1)

    def test_gets_the_address_and_the_parcels_once(self, acme, store):
        order_id = buy(acme, items(POSTER=2))
        sync(order_id)

        do(acme, order_id, "shipping", shipping_address=MOVED)
        do(acme, order_id, "ship", carrier="UPS", tracking_number="1Z1")
        sync(order_id)
        call_command("sync_stores", acme.id)
        sync(order_id)

        [row] = store.sql("SELECT details ->> '$.shipping_address.city' AS city FROM orders")
        copy = store.order(order_id)
        assert (row["city"], copy["status"], copy["tracking_number"]) == (
            "Portland",
            "shipped",
            "1Z1",
        )
        assert len(store.received("order.update_shipping")) == 1

    @pytest.mark.parametrize(("came_back", "stock"), [(False, 4), (True, 5)])
    def test_deducts_a_replacement_once(self, acme, store, came_back, stock):
        order_id = buy(acme, items(POSTER=2))
        do(acme, order_id, "ship")
        sync(order_id)
        store.sql("UPDATE products SET stock = 5")

        do(acme, order_id, "ship", replaces=f"shp_{order_id}_1", line_items=ONE, restock=came_back)
        sync(order_id)
        do(acme, order_id, "shipping", tracking_number="1Z2")
        sync(order_id)

        assert store.sql("SELECT stock FROM products WHERE sku = 'POSTER'")[0]["stock"] == stock

    @pytest.mark.extended
    def test_written_for_an_earlier_release_is_not_sent_the_new_action(self, acme, store):
        store.edit("order.", lambda body: body["order"].pop("shipping_reference"), times=100)
        order_id = buy(acme, items(POSTER=2))

        do(acme, order_id, "ship")
        sync(order_id)

        assert store.received("order.update_shipping") == []


@pytest.mark.extended
def test_woocommerce_gets_one_note_of_a_replacement(shop, woo):
    order_id = buy(shop)
    do(shop, order_id, "ship")
    sync(order_id)

    do(shop, order_id, "ship", replaces=f"shp_{order_id}_1", line_items=ONE)
    sync(order_id)
    do(shop, order_id, "shipping", tracking_number="1Z2")
    sync(order_id)

    assert sum("Sent again free of charge: 1 × Mug" in note for note in notes(woo)) == 1
    assert "Replacement for parcel 1: 1 × Mug (1Z2)" in notes(woo)[-1]
