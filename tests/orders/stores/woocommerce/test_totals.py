"""The store's total equals the charge, although the store calculates its own."""

import random
from dataclasses import replace
from decimal import Decimal

import pytest

from orders.stores.base import WriteUnconfirmed
from orders.stores.compare import find_discrepancies
from orders.stores.quotes import AppliedDiscount
from tests.orders.stores.woocommerce.samples import (
    BUYER,
    merchant_order,
    meta_of,
    quoted_order,
    write_paid,
)

pytestmark = pytest.mark.slow


def fees(record):
    return [(fee["name"], fee["total"]) for fee in record["fee_lines"]]


def amounts(record, *names):
    return [tuple(Decimal(line[name]) * 100 for name in names) for line in record["line_items"]]


@pytest.fixture
def inclusive(woo, store):
    """Sell the mug at 9.99 including 20% tax, which is 8.325 net."""
    woo.configure(prices_include_tax=True)
    woo.add_tax_rate("20")
    woo.edit_product("MUG", price="9.99")


class TestStorePriced:
    @pytest.mark.sample("rates0-True-True", "rates1-False-False")
    @pytest.mark.parametrize("prices_include_tax", [False, True])
    @pytest.mark.parametrize("round_at_subtotal", [False, True])
    @pytest.mark.parametrize("rates", [["20"], ["5", "9.975"]])
    def test_random_carts(self, woo, store, prices_include_tax, round_at_subtotal, rates):
        rng = random.Random(f"{prices_include_tax}{round_at_subtotal}{rates}")
        woo.configure(prices_include_tax=prices_include_tax, round_at_subtotal=round_at_subtotal)
        for priority, rate in enumerate(rates, 1):
            woo.add_tax_rate(rate, priority=priority)
        woo.add_tax_rate("7", tax_class="reduced-rate")
        options = [woo.add_shipping("A", "4.13"), woo.add_shipping("B", "6.95", taxable=False)]
        woo.add_coupon("percent", "15")
        woo.add_coupon("fixed", "3.33", discount_type="fixed_cart")
        for sku in "ABCDE":
            tax_class = "reduced-rate" if sku == "E" else ""
            woo.add_product(sku, str(Decimal(rng.randint(199, 4999)) / 100), tax_class=tax_class)

        for _ in range(6):
            order = quoted_order(
                store,
                {sku: rng.randint(1, 5) for sku in rng.sample("ABCDE", rng.randint(1, 4))},
                shipping_option=rng.choice(options),
                discount_codes=tuple(rng.sample(["percent", "fixed"], rng.randint(0, 2))),
            )
            stored = write_paid(store, order)

            assert stored.total == order.total
            record = woo.order(stored.id)
            added = order.quote.reference["rounding"]
            assert amounts(record, "subtotal", "total") == [
                (subtotal := line.subtotal - added.get(line.sku, 0), subtotal - line.discount)
                for line in order.quote.lines
            ]
            if not round_at_subtotal:
                assert amounts(record, "total_tax") == [(line.tax,) for line in order.quote.lines]
            if not (round_at_subtotal and prices_include_tax and len(record["tax_lines"]) > 1):
                assert Decimal(record["total_tax"]) * 100 == order.tax_amount
            assert find_discrepancies(replace(order, kept=order.total), stored) == []

    @pytest.mark.parametrize(("decimals", "price"), [(2, "11.18"), (0, "1118")])
    def test_a_cent_of_included_tax_on_each_line(self, woo, store, decimals, price):
        woo.configure(prices_include_tax=True, decimals=decimals)
        woo.add_tax_rate("19")
        woo.edit_product("MUG", price=price)
        woo.add_product("PEN", price)

        for quantity in range(1, 4):
            order = quoted_order(store, {"MUG": 1, "PEN": quantity})
            record = woo.order(write_paid(store, order).id)

            assert amounts(record, "total", "total_tax") == [
                (line.subtotal, line.tax) for line in order.quote.lines
            ]

    @pytest.mark.parametrize(
        ("price", "net", "tax"), [("10.00", 840, 479), ("11.18", 939, 536), ("4.99", 419, 239)]
    )
    def test_included_tax_that_is_rounded_at_the_subtotal(self, woo, store, price, net, tax):
        woo.configure(prices_include_tax=True, round_at_subtotal=True)
        woo.add_tax_rate("19")
        for sku in "ABC":
            woo.add_product(sku, price)

        order = quoted_order(store, dict.fromkeys("ABC", 1))
        stored = write_paid(store, order)

        assert (order.total, order.tax_amount) == (Decimal(price) * 300, tax)
        assert (order.quote.shipping_amount, order.quote.discount_amount) == (0, 0)
        assert (stored.total, stored.tax, stored.is_tax_exact) == (order.total, tax, True)
        record = woo.order(stored.id)
        assert (amounts(record, "subtotal", "total"), fees(record)) == ([(net, net)] * 3, [])

    def test_the_receipt_shows_the_listed_price_before_a_discount(self, woo, store):
        woo.configure(prices_include_tax=True)
        woo.add_tax_rate("19")
        woo.edit_product("MUG", price="11.18")
        woo.add_coupon("save", "15")

        write_paid(store, quoted_order(store, {"MUG": 1}, discount_codes=("save",)))

        assert amounts(woo.orders()[0], "subtotal", "subtotal_tax") == [(939, 179)]

    @pytest.mark.parametrize("is_paid", [True, False])
    def test_half_a_cent_of_included_tax(self, woo, store, inclusive, is_paid):
        order = quoted_order(store, {"MUG": 1}, is_paid=is_paid)

        write_paid(store, order) if is_paid else store.create_order(order)

        [record] = woo.orders()
        assert (record["total"], record["total_tax"]) == ("9.99", "1.66")
        assert (record["discount_total"], len(record["line_items"])) == ("0.00", 1)

    @pytest.mark.parametrize("action", ["drop_before", "drop_after"])
    @pytest.mark.parametrize("nth", [1, 2])
    def test_an_interrupted_correction(self, woo, store, inclusive, action, nth):
        order = quoted_order(store, {"MUG": 1})
        created = store.create_order(order)
        woo.fault(action, route="orders/*", method="PUT", nth=nth)

        with pytest.raises(WriteUnconfirmed):
            store.record_payment(order, created)
        stored = store.record_payment(order, created)

        assert (stored.total, stored.is_paid, woo.stock("MUG")) == (999, True, 9)

    def test_a_coupon_counts_as_used(self, woo, store):
        woo.add_coupon("once", "10", usage_limit=1)
        first, second = (quoted_order(store, discount_codes=("once",)) for _ in range(2))

        assert [write_paid(store, order).total for order in (first, second)] == [2700, 2700]

        records = woo.orders()
        assert [len(record["coupon_lines"]) for record in records] == [1, 0]
        assert [record["discount_total"] for record in records] == ["3.00", "3.00"]
        assert meta_of(records[1])["Discount codes"] == "once"

    def test_two_coupons_that_each_buyer_can_use_once(self, woo, store):
        codes = ("welcome", "friend")
        for code in codes:
            woo.add_coupon(code, "10", usage_limit_per_user=1)
        order = quoted_order(store, discount_codes=codes, email=BUYER["email"])

        stored = write_paid(store, order)

        assert tuple(line["code"] for line in woo.order(stored.id)["coupon_lines"]) == codes
        assert (stored.total, stored.problems) == (2400, ())

    def test_a_rejected_coupon_does_not_keep_another_from_counting(self, woo, store):
        woo.add_coupon("once", "10", usage_limit=1)
        woo.add_coupon("other", "20")
        order = quoted_order(store, discount_codes=("once", "OTHER"))
        write_paid(store, quoted_order(store, discount_codes=("once",)))

        stored = write_paid(store, order)

        assert [line["code"] for line in woo.order(stored.id)["coupon_lines"]] == ["other"]
        assert (stored.total, len(stored.problems)) == (2100, 1)

    def test_a_rejected_coupon_does_not_keep_two_others_from_counting(self, woo, store):
        woo.add_coupon("welcome", "10", usage_limit_per_user=1)
        woo.add_coupon("other", "20")
        woo.add_coupon("once", "10", usage_limit=1)
        codes = ("welcome", "other", "once")
        order = quoted_order(store, discount_codes=codes, email=BUYER["email"])
        write_paid(store, quoted_order(store, discount_codes=("once",)))

        stored = write_paid(store, order)

        assert tuple(line["code"] for line in woo.order(stored.id)["coupon_lines"]) == codes[:2]
        assert (stored.total, len(stored.problems)) == (order.total, 1)

    def test_a_coupon_is_reported_if_staff_completed_the_order_first(self, woo, store):
        woo.add_coupon("save", "10")
        order = quoted_order(store, discount_codes=("save",))
        created = store.create_order(order)
        woo.complete(created.id)

        [problem] = store.record_payment(order, created).problems

        assert "has not counted the discount code save" in problem

    def test_a_coupon_that_now_gives_another_discount(self, woo, store):
        woo.add_product("PEN", "10.00")
        woo.add_coupon("save", "10")
        order = quoted_order(store, {"MUG": 1, "PEN": 1}, discount_codes=("save",))
        woo.add_coupon("half", "50")
        discounts = (AppliedDiscount(code="half", amount=250),)
        order = replace(order, quote=replace(order.quote, discounts=discounts))

        assert write_paid(store, order).total == 2250
        assert [line["total"] for line in woo.orders()[0]["line_items"]] == ["13.50", "9.00"]

    def test_a_price_that_changed_after_the_payment(self, woo, store):
        woo.add_coupon("save", "10")
        orders = [quoted_order(store, discount_codes=codes) for codes in ((), ("save",))]
        woo.edit_product("MUG", price="99.00")

        assert [write_paid(store, order).total for order in orders] == [3000, 2700]
        record = woo.orders()[1]
        assert amounts(record, "subtotal", "total") == [(3000, 2700)]
        assert record["coupon_lines"][0]["discount"] == "3"

    def test_a_tax_that_began_after_the_payment(self, woo, store):
        order = quoted_order(store)
        woo.add_tax_rate("10")

        assert write_paid(store, order).total == 3000
        assert woo.orders()[0]["total_tax"] == "0.00"

    @pytest.mark.parametrize("is_paid", [True, False])
    def test_a_tax_rate_that_rose_after_the_payment(self, woo, store, is_paid):
        woo.add_tax_rate("10")
        woo.add_shipping("Standard", "4.99")
        order = quoted_order(store)
        woo.add_tax_rate("5", priority=2)

        stored = store.record_payment(order, store.create_order(replace(order, is_paid=is_paid)))

        [record] = woo.orders()
        assert stored.total == order.total == 3849
        assert (amounts(record, "total"), fees(record)) == ([(3000,)], [("Tax", "3.50")])
        [discrepancy] = find_discrepancies(replace(order, kept=order.total), stored)
        assert "tax is 0.00 USD, but the buyer was charged 3.50 USD" in discrepancy

    def test_a_tax_rate_that_rose_keeps_the_cent_of_rounding(self, woo, store):
        woo.configure(prices_include_tax=True, round_at_subtotal=True)
        woo.add_tax_rate("19")
        for sku in "AB":
            woo.add_product(sku, "10.00")
        order = quoted_order(store, dict.fromkeys("AB", 1))
        woo.add_tax_rate("5", priority=2)

        assert write_paid(store, order).total == order.total == 2000
        assert fees(woo.orders()[0]) == [("Tax", "3.19")]

    def test_lines_that_staff_added_are_left_as_a_discrepancy(self, woo, store, inclusive):
        order = quoted_order(store)
        created = store.create_order(order)
        edited = woo.edit_order(created.id, fee_lines=[{"name": "Rush", "total": "5.00"}])

        stored = store.record_payment(order, created)

        assert (stored.is_paid, stored.total) == (True, Decimal(edited["total"]) * 100)


class TestMerchantPriced:
    @pytest.mark.parametrize("is_paid", [True, False])
    @pytest.mark.parametrize("store_rate", [None, "8.25"])
    @pytest.mark.parametrize(
        "amounts",
        [
            {},
            {"shipping_amount": 500, "tax_amount": 199, "discount_amount": 101},
            {"shipping_amount": 500, "tax_amount": 199, "discount_amount": 3500},
        ],
    )
    def test_any_amounts_in_any_store(self, woo, store, is_paid, store_rate, amounts):
        if store_rate:
            woo.add_tax_rate(store_rate)
        items = [{"sku": sku, "quantity": 1, "unit_amount": 1000} for sku in ("MUG", "X", "Y")]
        order = merchant_order(*items, is_paid=is_paid, **amounts)

        stored = write_paid(store, order) if is_paid else store.create_order(order)

        [record] = woo.orders()
        assert stored.total == order.total
        assert (("Tax", "1.99") in fees(record)) == bool(amounts)

    def test_the_same_tax_as_the_stores_stays_a_tax(self, woo, store):
        woo.add_tax_rate("10")

        write_paid(store, merchant_order(tax_amount=280))

        [record] = woo.orders()
        assert (record["total"], record["total_tax"], fees(record)) == ("30.80", "2.80", [])

    def test_a_discount_in_whole_units_of_the_currency(self, woo, store):
        woo.configure(currency="ISK", decimals=0)
        items = [{"quantity": 1, "unit_amount": 100_000}] * 3

        order = merchant_order(*items, currency="isk", discount_amount=10_000)

        assert write_paid(store, order).total == 290_000

    def test_too_few_decimals_are_left_as_a_discrepancy(self, woo, store):
        order = merchant_order({"quantity": 1, "unit_amount": 1234}, currency="kwd")

        stored = write_paid(store, order)

        assert (stored.currency, stored.total, stored.is_paid) == ("kwd", 1230, True)
