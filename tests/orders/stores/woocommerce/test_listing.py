"""Finding orders and their changes in a store that keeps changing."""

from datetime import UTC, datetime, timedelta

import pytest

from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.order_sync import listing
from tests.orders.stores.woocommerce.samples import HOUR

pytestmark = pytest.mark.slow

MINUTE = timedelta(minutes=1)


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    for name, value in {"FIRST_PAGE_SIZE": 4, "PAGE_SIZE": 4, "OVERLAP": 2}.items():
        monkeypatch.setattr(listing, name, value)


def add_orders(woo, count=1, order_id=None, **fields):
    """Return the ids of new orders, as the connector shows them."""
    meta = [{"key": "_sarvex_order", "value": order_id or "ord_other"}]
    fields = {"created_via": "sarvex", "meta_data": meta, **fields}
    return [str(woo.create_order(**fields)["id"]) for _ in range(count)]


def ids(orders):
    return sorted(order.id for order in orders)


def once_after_first_page(proxy, change):
    proxy.after(lambda _: proxy.count("GET", "orders") or change(), "orders")


def all_changes(store, cursor=""):
    """Return the ids of one pass, and its cursor."""
    found = set()
    while True:
        changes = store.list_changes(cursor, within=HOUR)
        found, cursor = found | set(ids(changes.orders)), changes.cursor
        if not changes.has_more:
            return sorted(found), cursor


class TestFindOrders:
    @pytest.mark.parametrize("has_status_route", [True, False])
    def test_returns_every_copy_but_no_draft(self, woo, proxy, proxied, has_status_route):
        if not has_status_route:
            proxy.before(lambda exchange: exchange.fail(404, "rest_no_route"), "orders/statuses")
        copies = add_orders(woo, 2, "ord_1")
        woo.trash(copies[0])
        add_orders(woo, 1, "ord_1", status="checkout-draft")
        add_orders(woo, 7)

        found = proxied.find_orders("ord_1", within=MINUTE)

        assert [(copy.id, copy.status) for copy in found] == [
            (copies[0], "deleted"),
            (copies[1], "open"),
        ]

    def test_asks_for_custom_statuses(self, proxy, proxied):
        statuses = [{"slug": slug} for slug in ("pending", "packed", "checkout-draft")]
        proxy.before(lambda exchange: exchange.respond(statuses), "orders/statuses")
        proxy.before(lambda exchange: exchange.respond([]), "orders")

        proxied.find_orders("ord_1", within=MINUTE)

        assert proxy.exchanges[-1].query["status"] == "pending,packed,trash"

    @pytest.mark.parametrize("date", [None, "Sat, 01 Jan 2050 00:00:00 GMT"])
    def test_tolerates_clock_skew(self, woo, proxy, proxied, date):
        woo.configure(clock_offset=-800)
        if date:
            proxy.after(lambda exchange: exchange.headers.update({"Date": date}))
        copies = add_orders(woo, 1, "ord_1")
        add_orders(woo, 6)

        assert ids(proxied.find_orders("ord_1", within=MINUTE)) == copies

    def test_stops_at_old_orders(self, woo, proxy, proxied):
        woo.configure(clock_offset=-3600)
        add_orders(woo, 10)
        woo.configure(clock_offset=0)
        copies = add_orders(woo, 1, "ord_1")

        assert ids(proxied.find_orders("ord_1", within=MINUTE)) == copies
        assert proxy.count("GET", "orders") == 1


class TestListOrders:
    @pytest.mark.parametrize("count", [0, 4, 9])
    def test_yields_each_of_sarvexs_orders_once(self, woo, store, count):
        order_ids = add_orders(woo, count)
        woo.create_order()

        assert ids(store.list_orders(within=HOUR)) == order_ids

    def test_misses_none_while_orders_are_added(self, woo, proxy, proxied):
        order_ids = add_orders(woo, 9)
        once_after_first_page(proxy, lambda: add_orders(woo, 5))

        assert ids(proxied.list_orders(within=HOUR)) == order_ids

    def test_misses_none_while_orders_are_deleted(self, woo, proxy, proxied):
        order_ids = add_orders(woo, 9)
        once_after_first_page(proxy, lambda: [woo.delete(order) for order in order_ids[-4:]])

        assert ids(proxied.list_orders(within=HOUR)) == order_ids

    def test_continues_after_a_page_with_an_unreadable_order(self, woo, proxy, proxied):
        order_ids = add_orders(woo, 9)
        proxy.after(
            lambda e: e.respond([o for o in e.json() if str(o["id"]) != order_ids[-1]]), "orders"
        )

        assert ids(proxied.list_orders(within=HOUR)) == order_ids[:-1]

    @pytest.mark.parametrize("damage", ["hide", "reverse", "repeat"])
    def test_fails_rather_than_end_an_incomplete_list(self, woo, proxy, proxied, damage):
        add_orders(woo, 30 if damage == "repeat" else 3)
        pages = []

        def edit(exchange):
            pages.append(exchange.json())
            exchange.respond({"hide": [], "reverse": pages[-1][::-1], "repeat": pages[0]}[damage])

        proxy.after(edit, "orders")

        with pytest.raises(StoreUnavailable):
            list(proxied.list_orders(within=HOUR))


class TestListChanges:
    @pytest.mark.parametrize("timezone", ["America/New_York", "Asia/Tokyo"])
    def test_follows_the_stores_clock(self, woo, store, timezone):
        woo.configure(timezone=timezone, clock_offset=-20_000)
        _, completed, trashed, refunded = add_orders(
            woo, 4, fee_lines=[{"name": "A", "total": "5"}]
        )
        woo.configure(clock_offset=-800)
        cursor = store.list_changes("", within=MINUTE).cursor
        woo.complete(completed)
        woo.trash(trashed)
        woo.refund(refunded, "1.00")

        changes = store.list_changes(cursor, within=MINUTE)

        assert ids(changes.orders) == [completed, trashed, refunded]

    def test_resumes_a_long_pass_and_finds_newer_orders_in_the_next(self, woo, store):
        woo.configure(clock_offset=-600)
        order_ids = add_orders(woo, 12)
        first = store.list_changes("", within=HOUR)
        newer = add_orders(woo, 1)
        woo.configure(clock_offset=0)

        remaining, cursor = all_changes(store, first.cursor)

        assert first.has_more
        assert sorted([*ids(first.orders), *remaining]) == order_ids
        assert newer[0] in all_changes(store, cursor)[0]

    def test_misses_nothing_after_the_stores_clock_was_set_back(self, woo, store):
        woo.configure(clock_offset=800)
        cursor = store.list_changes("", within=MINUTE).cursor
        woo.configure(clock_offset=0)
        order_ids = add_orders(woo)

        assert ids(store.list_changes(cursor, within=MINUTE).orders) == order_ids


@pytest.mark.parametrize(
    ("since", "expected"),
    [
        (datetime(2027, 3, 14, 2, 30, tzinfo=UTC), "2027-03-14T01:30:00"),
        (datetime(2027, 6, 14, 2, 30, tzinfo=UTC), "2027-06-14T02:30:00"),
    ],
)
def test_starts_early_where_daylight_saving_may_skip_the_hour(since, expected):
    assert listing._date_filter(since) == expected
