"""The store connector contract. Each connector runs against its own server over HTTP."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest
from django.conf import settings
from django.utils import timezone

from orders.checkouts.pricing import priced_fields
from orders.stores.base import StoreUnavailable, UnknownProducts, WriteRejected, WriteUnconfirmed
from orders.stores.quotes import Cart, CartItem
from orders.stores.records import OrderSnapshot, Refund, StoredStatus
from orders.stores.registry import connector_class
from tests.support.shops.http_store import running_store

pytestmark = pytest.mark.slow

DAY = timedelta(days=1)
ADDRESS = {
    "name": "Ada Lovelace",
    "line1": "1 Main St",
    "city": "Austin",
    "state": "TX",
    "postal_code": "78701",
    "country": "US",
}
REFUND = Refund(reference="op_1", amount=500, reason="Too small")


class HttpStaff:
    """Acts in the example store, whose products the other stores imitate."""

    def __init__(self, store):
        self.store, self.options, self.stock = store, store.options, store.stock

    def ship(self, stored):
        self.store.ship(stored.order_id)

    def trash(self, stored):
        self.store.set_status(stored.order_id, "deleted")

    def erase(self, stored):
        self.store.erase(stored.order_id)

    def refund(self, stored):
        self.store.refund_by_hand(stored.order_id, 100)

    def drop(self, write, *, after):
        self.store.drop(f"order.{write}", after=after)

    def serve_error_page(self, status):
        self.store.reply("", status, b"<h1>Error</h1>", times=100)


class WooStaff:
    def __init__(self, shop):
        self.shop, self.options, self.stock = shop, shop.credentials(), shop.stock
        shop.add_product("MUG", "12.00", name="Mug")
        shop.add_product("POSTER", "9.00", name="Poster", stock=3)
        shop.add_product("TEE-M", "25.00", name="T-shirt, M", stock=100)
        shop.add_shipping("Standard", "5.00", regions=["US"])
        shop.add_shipping("Express", "15.00", regions=["US"])
        shop.add_tax_rate("8", country="US", shipping=False)
        shop.add_coupon("WELCOME10", "10", discount_type="percent")

    def ship(self, stored):
        self.shop.complete(stored.id)

    def trash(self, stored):
        self.shop.trash(stored.id)

    def erase(self, stored):
        self.shop.delete(stored.id)

    def refund(self, stored):
        self.shop.refund(stored.id, "1.00")

    def drop(self, write, *, after):
        route = {"create": "orders", "refund": "orders/*/refunds"}[write]
        self.shop.fault("drop_after" if after else "drop_before", route=route, method="POST")

    def serve_error_page(self, status):
        self.shop.down(status)


@pytest.fixture(params=list(settings.STORE_CONNECTORS))
def kind(request):
    return request.param


@pytest.fixture
def staff(kind, request, tmp_path):
    if kind == "woocommerce":
        yield WooStaff(request.getfixturevalue("woo"))
    else:
        with running_store(tmp_path / "store.sqlite3") as store:
            yield HttpStaff(store)


@pytest.fixture
def connector(kind, staff):
    secrets = dict(staff.options)
    return connector_class(kind)(merchant_id="acme", url=secrets.pop("url"), secrets=secrets)


def cart(quantities=None, **changes):
    quantities = quantities or {"TEE-M": 2, "MUG": 1}
    items = tuple(CartItem(sku=sku, quantity=count) for sku, count in quantities.items())
    return Cart(**{"items": items, "address": ADDRESS, **changes})


@pytest.fixture
def order(connector):
    """A paid order at the store's prices."""
    quote = connector.quote(cart(discount_codes=("WELCOME10",)))
    fields = priced_fields(quote)
    del fields["amount_subtotal"]
    return OrderSnapshot(
        order_id="ord_1",
        currency=quote.currency,
        total=fields.pop("amount_total"),
        quote=quote,
        buyer={"name": "Ada Lovelace", "email": "ada@example.com"},
        shipping_address=ADDRESS,
        payment_handler="stripe",
        payment_reference="pi_1",
        created_at=timezone.now(),
        kept=quote.total,
        **fields,
    )


@pytest.fixture
def paid(connector, order):
    return connector.record_payment(order, connector.create_order(order))


def codes(quote):
    return [(message.type, message.code) for message in quote.messages]


class TestCheck:
    def test_leaves_no_order(self, connector):
        connector.check()

        assert list(connector.list_orders(within=DAY)) == []

    def test_fails_for_a_wrong_secret(self, kind, staff):
        store_class = connector_class(kind)
        secrets = dict.fromkeys(store_class.secret_names, "A" * 44)
        connector = store_class(merchant_id="acme", url=staff.options["url"], secrets=secrets)

        with pytest.raises(StoreUnavailable) as failure:
            connector.check()
        assert "A" * 44 not in str(failure.value)


class TestProducts:
    def test_are_listed_once_across_pages(self, connector):
        products, cursor = [], ""
        while cursor is not None:
            page = connector.find_products(limit=2, cursor=cursor)
            assert len(page.products) <= 2
            products, cursor = [*products, *page.products], page.next_cursor

        assert sorted((p.sku, p.currency, p.unit_amount, p.stock) for p in products) == [
            ("MUG", "usd", 1200, None),
            ("POSTER", "usd", 900, 3),
            ("TEE-M", "usd", 2500, 100),
        ]

    @pytest.mark.parametrize(
        ("search", "skus"),
        [({"sku": "TEE-M"}, ["TEE-M"]), ({"sku": "TEE"}, []), ({"query": "poster"}, ["POSTER"])],
    )
    def test_are_found_by_exact_sku_or_by_words(self, connector, search, skus):
        assert [product.sku for product in connector.find_products(**search).products] == skus


class TestQuote:
    def test_has_the_carts_lines_in_order_with_discount_shipping_and_tax(self, order):
        quote = order.quote

        lines = [(line.sku, line.quantity, line.subtotal, line.stock) for line in quote.lines]
        assert lines == [("TEE-M", 2, 5000, 100), ("MUG", 1, 1200, None)]
        assert (quote.discount_amount, quote.shipping_amount, quote.tax_amount) == (620, 500, 446)
        assert (quote.total, quote.messages) == (6526, ())

    def test_takes_another_shipping_option(self, connector):
        _, express = connector.quote(cart()).shipping_options

        quote = connector.quote(cart(shipping_option=express.id))

        assert (quote.shipping_option, quote.shipping_amount) == (express.id, 1500)

    def test_reports_low_stock_and_reserves_nothing(self, connector, staff):
        [line] = connector.quote(cart({"POSTER": 5})).lines

        assert (line.quantity, line.subtotal, line.stock) == (5, 4500, 3)
        assert staff.stock("POSTER") == 3

    @pytest.mark.parametrize(
        ("changes", "message"),
        [
            ({"address": None}, ("error", "address_required")),
            (
                {"address": {"line1": "Weg 1", "postal_code": "10115", "country": "DE"}},
                ("error", "address_undeliverable"),
            ),
            ({"shipping_option": "pigeon"}, ("error", "shipping_option_unavailable")),
            ({"discount_codes": ("NOPE",)}, ("warning", "discount_code_invalid")),
        ],
    )
    def test_reports_a_problem_and_still_prices_the_items(self, connector, changes, message):
        quote = connector.quote(cart(**changes))

        assert (codes(quote), quote.subtotal) == ([message], 6200)

    def test_names_unknown_products(self, connector):
        with pytest.raises(UnknownProducts) as unknown:
            connector.quote(cart({"MUG": 1, "GHOST": 1}))

        assert unknown.value.skus == ("GHOST",)


class TestOrder:
    def test_is_created_unpaid(self, connector, order):
        stored = connector.create_order(order)

        assert (stored.order_id, stored.status, stored.is_paid) == ("ord_1", "open", False)
        assert connector.read_order("ord_1", stored.id) == stored

    @pytest.mark.fast
    def test_is_paid_once_with_the_charged_total(self, connector, staff, order, paid):
        assert connector.record_payment(order, paid) == paid
        assert (paid.status, paid.is_paid, paid.currency, paid.total) == ("open", True, "usd", 6526)
        assert staff.stock("TEE-M") == 98

    def test_keeps_the_merchants_own_prices(self, connector, order):
        lines = [
            {"sku": "MUG", "quantity": 3, "unit_amount": 333},
            {"quantity": 1, "unit_amount": 1},
        ]
        order = replace(order, quote=None, line_items=lines, total=1326, kept=1326)

        assert connector.record_payment(order, connector.create_order(order)).total == 1326

    def test_is_cancelled_and_takes_no_stock(self, connector, staff, order):
        order = replace(order, is_paid=False, is_cancelled=True, kept=0)

        cancelled = connector.record_cancellation(order, connector.create_order(order))

        assert connector.record_cancellation(order, cancelled) == cancelled
        assert (cancelled.status, staff.stock("TEE-M")) == (StoredStatus.CANCELLED, 100)

    def test_has_our_refunds_by_reference_and_the_staffs_without(
        self, connector, staff, order, paid
    ):
        connector.record_refund(order, paid, REFUND)
        staff.refund(paid)

        stored = connector.read_order("ord_1", paid.id)

        assert {(r.reference, r.amount) for r in stored.refunds} == {("op_1", 500), ("", 100)}
        assert (stored.total, staff.stock("TEE-M")) == (6526, 98)

    def test_is_refunded_in_full_but_no_further(self, connector, order, paid):
        connector.record_refund(order, paid, replace(REFUND, amount=6526))

        with pytest.raises(WriteRejected):
            connector.record_refund(order, paid, Refund(reference="op_2", amount=1))
        stored = connector.read_order("ord_1", paid.id)
        assert (stored.status, stored.refunded) == (StoredStatus.REFUNDED, 6526)

    def test_is_not_confused_with_another_order(self, connector, paid):
        assert connector.find_orders("ord_2", within=DAY) == []
        assert connector.read_order("ord_2", paid.id) is None
        assert connector.read_order("ord_1", "987654") is None

    def test_is_found_in_the_trash_until_it_is_erased(self, connector, staff, paid):
        staff.trash(paid)

        assert connector.read_order("ord_1", paid.id).status == StoredStatus.DELETED
        assert [copy.id for copy in connector.find_orders("ord_1", within=DAY)] == [paid.id]
        assert [copy.status for copy in connector.list_orders(within=DAY)] == ["deleted"]
        staff.erase(paid)
        assert connector.read_order("ord_1", paid.id) is None

    def test_appears_among_the_changes_when_it_ships(self, connector, staff, paid):
        first = connector.list_changes("", within=DAY)
        staff.ship(paid)

        second = connector.list_changes(first.cursor, within=DAY)

        assert {(copy.id, copy.status) for copy in first.orders} == {(paid.id, "open")}
        assert {(copy.id, copy.status) for copy in second.orders} == {(paid.id, "shipped")}


@pytest.mark.fast
@pytest.mark.parametrize("after", [False, True])
class TestLostResponse:
    """The write is not repeated, and a read shows whether it happened."""

    def test_of_a_creation(self, connector, staff, order, after):
        staff.drop("create", after=after)

        with pytest.raises(WriteUnconfirmed):
            connector.create_order(order)
        assert len(connector.find_orders("ord_1", within=DAY)) == after

    def test_of_a_refund(self, connector, staff, order, paid, after):
        staff.drop("refund", after=after)

        with pytest.raises(WriteUnconfirmed):
            connector.record_refund(order, paid, REFUND)
        assert connector.read_order("ord_1", paid.id).refunded == 500 * after


@pytest.mark.parametrize("status", [404, 503])
def test_an_error_page_fails_every_read(connector, staff, status):
    staff.serve_error_page(status)

    for read in (
        lambda: connector.quote(cart()),
        lambda: connector.find_products(),
        lambda: connector.find_orders("ord_1", within=DAY),
        lambda: connector.read_order("ord_1", "1"),
        lambda: connector.list_changes("", within=DAY),
        lambda: list(connector.list_orders(within=DAY)),
    ):
        with pytest.raises(StoreUnavailable):
            read()
