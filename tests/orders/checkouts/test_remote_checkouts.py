"""Checkouts that a remote store prices."""

from datetime import timedelta

import pytest
from django.core.management import call_command
from django.db import connection
from django.db.models.functions import Now
from django.utils import timezone

from orders.checkouts import offers
from orders.models import Store, StoreOrder
from orders.stores.retry import retry_store_order
from orders.stores.sender import sync_due
from tests.support.database.threads import at_once
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import (
    add_product,
    change_cart,
    create_cart,
    items,
    new_buyer,
    open_cart,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

HOME = {
    "shipping_address": {
        "line1": "12 Mill Lane",
        "city": "Portland",
        "state": "OR",
        "postal_code": "97204",
        "country": "US",
    }
}


@pytest.fixture
def store(alone, acme, http_store):  # noqa: F811
    http_store.connect(acme)
    return http_store


class TestPricing:
    def test_calls_the_store_once_for_a_request_and_its_retries(self, acme, store):
        key = new_key()

        first, again = (create_cart(acme, key=key, **HOME) for _ in range(2))

        assert (first.json()["amount_subtotal"], again.content) == (2400, first.content)
        assert len(store.received("cart.quote")) == 1

    def test_holds_no_transaction_during_a_store_call(self, acme, store):
        open_transactions = []

        def count(_):
            with connection.cursor() as cursor:
                cursor.execute(
                    "SELECT count(*) FROM pg_stat_activity"
                    " WHERE datname = current_database() AND state = 'idle in transaction'"
                )
                open_transactions.append(cursor.fetchone()[0])
            connection.close()

        store.edit("cart.quote", count, times=3)
        checkout = open_cart(acme)
        change_cart(acme, checkout, **HOME)
        acme.complete(checkout, new_key())

        assert open_transactions == [0, 0, 0]

    def test_is_a_503_that_leaves_the_key_free_while_the_store_is_down(self, acme, store):
        key = new_key()
        store.go_down()
        error = create_cart(acme, key=key)
        store.recover()

        assert (error.status, error.json()["code"]) == (503, "store_unavailable")
        assert create_cart(acme, key=key).status == 201

    @pytest.mark.fast
    def test_leaves_the_order_number_to_the_store(self, acme, store):
        response = create_cart(acme, role="merchant", metadata={"merchant_order_id": "7"})

        assert list(response.json()["errors"]) == ["metadata"]


class TestCompleting:
    @pytest.mark.parametrize(
        ("price", "stock", "code"), [(1300, None, "amount_changed"), (1200, 1, "out_of_stock")]
    )
    def test_charges_nothing_if_the_stores_quote_has_changed(
        self, acme, stripe, store, price, stock, code
    ):
        checkout = open_cart(acme, **HOME)
        store.set_product("MUG", price, stock)

        assert acme.complete(checkout, new_key()).json()["code"] == code
        store.go_down()
        assert acme.complete(checkout, new_key()).json()["code"] == "store_unavailable"
        assert stripe.summary(acme.account).charges == 0

    def test_relies_on_a_recent_quote_while_the_store_is_down(self, acme, store, monkeypatch):
        recent, old, not_ready = open_cart(acme, **HOME), open_cart(acme, **HOME), open_cart(acme)
        store.go_down()

        assert acme.complete(recent, new_key(), expected_amount_total=1).status == 409
        assert acme.complete(recent, new_key()).status == 200
        assert acme.complete(not_ready, new_key()).json()["code"] == "checkout_not_ready"
        monkeypatch.setattr(offers, "QUOTE_LIFETIME", timedelta(0))
        assert acme.complete(old, new_key()).json()["code"] == "store_unavailable"

    @pytest.mark.fast
    def test_takes_a_downloads_email_while_the_store_is_down(self, acme, store):
        store.edit("cart.quote", lambda body: body["line_items"][0].update(requires_shipping=False))
        checkout = open_cart(acme, **HOME)
        store.go_down()

        assert list(acme.complete(checkout, new_key()).json()["errors"]) == ["buyer.email"]
        assert acme.complete(checkout, new_key(), buyer={"email": "ada@example.com"}).status == 200

    @pytest.mark.fast
    def test_does_not_use_the_previous_stores_price(self, acme, http_store):  # noqa: F811
        add_product(acme)
        checkout = open_cart(acme, **HOME)
        http_store.connect(acme)

        assert acme.complete(checkout, new_key()).json()["code"] == "amount_changed"
        http_store.go_down()
        assert acme.complete(checkout, new_key()).json()["code"] == "store_unavailable"

    def test_counts_unsynced_sales_against_stock(self, acme, store):
        checkouts = [
            open_cart(acme, items(POSTER=1), **HOME | {"buyer": new_buyer()}) for _ in range(8)
        ]

        responses = at_once(*(lambda id_=id_: acme.complete(id_, new_key()) for id_ in checkouts))

        assert sorted(response.status for response in responses) == [200] * 3 + [409] * 5

    def test_stops_counting_a_sale_once_the_store_has_deducted_it(self, acme, store):
        acme.complete(open_cart(acme, items(POSTER=2), **HOME), new_key())
        sync_due()

        assert acme.complete(open_cart(acme, items(POSTER=1), **HOME), new_key()).status == 200

    @pytest.mark.fast
    def test_stops_counting_a_refunded_sale_that_the_store_never_took(self, acme, store):
        order = acme.complete(open_cart(acme, items(POSTER=3), **HOME), new_key()).json()
        acme.order_action(order["order_id"], "refund")
        store.reject("order.create")
        sync_due()

        assert acme.complete(open_cart(acme, items(POSTER=3), **HOME), new_key()).status == 200


class TestWriting:
    def test_is_repeated_at_once_to_a_store_that_deduplicates(self, acme, store):
        order_id = acme.complete(open_cart(acme, **HOME), new_key()).json()["order_id"]
        store.drop("order.create", after=False)
        sync_due()

        StoreOrder.wake(StoreOrder.objects.filter(order_id=order_id))
        sync_due()

        assert (len(store.received("order.create")), len(store.orders())) == (2, 1)

    def test_that_is_rejected_shows_the_reason_until_a_retry_works(self, acme, store):
        order_id = acme.complete(open_cart(acme, **HOME), new_key()).json()["order_id"]
        store.reject("order.pay", "The warehouse is closed.", times=float("inf"))
        sync_due()
        row = StoreOrder.objects.get(order_id=order_id)
        assert (row.state, "The warehouse is closed." in row.detail) == ("rejected", True)

        store.recover()
        retry_store_order(order_id=order_id, actor="staff:sam", now=row.created_at)
        sync_due()

        assert StoreOrder.objects.get(order_id=order_id).state == "synced"

    def test_that_keeps_failing_for_one_order_does_not_pause_the_store(self, acme, store):
        acme.complete(open_cart(acme, **HOME), new_key())
        store.reply("order.create", 500, times=float("inf"))
        Store.objects.update(poll_due_at=Now() + timedelta(days=1))

        for _ in range(4):
            StoreOrder.wake(StoreOrder.objects.filter(order__merchant=acme.id))
            sync_due()

        assert len(store.received("order.create")) >= 4
        assert Store.objects.get(merchant=acme.id).failures == 1

    @pytest.mark.extended
    def test_is_not_repeated_for_a_deleted_order_that_has_shipped(self, acme, store):
        order_id = acme.complete(open_cart(acme, **HOME), new_key()).json()["order_id"]
        acme.order_action(order_id, "ship")
        sync_due()
        store.erase(order_id)

        for _ in range(2):
            retry_store_order(order_id=order_id, actor="staff:sam", now=timezone.now())
            sync_due()

        assert (StoreOrder.objects.get(order_id=order_id).state, store.orders()) == ("missing", [])

    def test_reads_tracking_details_back_also_after_the_shipment(self, acme, store):
        order_id = acme.complete(open_cart(acme, **HOME), new_key()).json()["order_id"]
        sync_due()

        for parcel in ((), ("UPS", "1Z999")):
            store.set_status(order_id, "open")  # the example store ships only open orders
            store.ship(order_id, *parcel)
            call_command("sync_stores", acme.id)

        assert acme.order(order_id)["shipping"] == {"carrier": "UPS", "tracking_number": "1Z999"}
