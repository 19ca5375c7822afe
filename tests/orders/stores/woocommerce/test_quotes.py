"""Quotes from the store's cart."""

import pytest

from orders.stores.base import StoreUnavailable
from orders.stores.quotes import AppliedDiscount, ShippingRate
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER, cart, quoted_order, write_paid

pytestmark = pytest.mark.slow


def codes(quote):
    return [(message.type, message.code) for message in quote.messages]


def edit_carts(proxy, edit):
    """Change every cart in a batch's response, as a plugin would."""

    def hook(exchange):
        batch = exchange.json()
        for response in batch["responses"]:
            edit(response["body"])
        exchange.respond(batch, exchange.status)

    proxy.after(hook, "v1/batch")


class TestTotals:
    def test_follow_the_stores_tax_shipping_and_coupons(self, woo, store):
        woo.add_tax_rate("10", country="US", state="CA")
        standard, express = woo.add_shipping("Standard", "5.00"), woo.add_shipping("Fast", "9.00")
        woo.add_coupon("save10", "10")
        address = ADDRESS | {"state": "California"}

        quote = store.quote(
            cart(address=address, shipping_option=express, discount_codes=("SAVE10",))
        )

        [line] = quote.lines
        assert (line.name, line.unit_amount, line.subtotal) == ("Blue mug", 1500, 3000)
        assert (line.discount, line.tax, line.stock) == (300, 270, 10)
        assert (quote.shipping_amount, quote.tax_amount, quote.total) == (900, 360, 3960)
        assert quote.shipping_option == express
        assert quote.shipping_options == (
            ShippingRate(id=standard, name="Standard", amount=500),
            ShippingRate(id=express, name="Fast", amount=900),
        )
        assert quote.discounts == (AppliedDiscount(code="SAVE10", amount=300, id="11"),)
        assert quote.messages == ()

    def test_take_five_requests_at_first_and_reserve_nothing(self, woo, store):
        woo.add_shipping("Standard", "5.00")

        store.quote(cart(address=ADDRESS))

        assert len(woo.requests()) == 5
        assert (woo.orders(), woo.stock("MUG")) == ([], 10)

    def test_cover_more_items_than_one_batch_holds(self, woo, store):
        for number in range(26):
            woo.add_product(f"P{number}", "1.00")

        assert store.quote(cart({f"P{number}": 1 for number in range(26)})).total == 2600

    @pytest.mark.parametrize("round_at_subtotal", [False, True])
    def test_equal_the_listed_prices_if_those_include_tax(self, woo, store, round_at_subtotal):
        woo.configure(prices_include_tax=True, round_at_subtotal=round_at_subtotal)
        woo.add_tax_rate("20")
        for sku in "ABC":
            woo.add_product(sku, "9.99")

        quote = store.quote(cart(dict.fromkeys("ABC", 1)))

        assert quote.total == 2997
        assert (quote.shipping_amount, quote.discount_amount) == (0, 0)

    @pytest.mark.parametrize(
        ("currency", "decimals", "price", "total"),
        [
            ("JPY", 0, "1200", 2400),
            ("JPY", 2, "1200", 2400),
            ("KWD", 3, "1.235", 2470),
            ("ISK", 0, "990", 198000),
        ],
    )
    def test_are_in_sarvexs_minor_units(self, woo, store, currency, decimals, price, total):
        woo.configure(currency=currency, decimals=decimals)
        woo.edit_product("MUG", price=price)

        order = quoted_order(store)

        assert (order.currency, order.total) == (currency.lower(), total)
        assert write_paid(store, order).total == total

    def test_include_fees_and_credits(self, woo, proxy, proxied):
        def add_fee_and_gift_card(body):
            body["fees"] = [{"name": "Handling", "totals": {"total": "200", "total_tax": "0"}}]
            body["totals"]["total_price"] = str(int(body["totals"]["total_price"]) + 200 - 500)

        edit_carts(proxy, add_fee_and_gift_card)

        order = quoted_order(proxied)

        assert (order.shipping_amount, order.discount_amount, order.total) == (200, 500, 2700)
        assert write_paid(proxied, order).total == 2700
        assert [(fee["name"], fee["total"]) for fee in woo.orders()[0]["fee_lines"]] == [
            ("Handling", "2.00"),
            ("Adjustment", "-5.00"),
        ]


class TestItems:
    @pytest.mark.parametrize("stock", [0, 1])
    def test_with_low_stock_keep_their_line(self, woo, store, stock):
        woo.edit_product("MUG", stock=stock)
        woo.add_product("PEN", "1.00")

        quote = store.quote(cart({"MUG": 2, "PEN": 1}, address=ADDRESS))

        assert [(line.quantity, line.stock) for line in quote.lines] == [(2, stock), (1, None)]
        assert (quote.total, quote.messages) == (3100, ())

    def test_whose_quantity_the_store_changed_block_completion(self, woo, store):
        woo.edit_product("MUG", sold_individually=True)

        [message] = store.quote(cart(address=ADDRESS)).messages

        assert (message.type, message.code) == ("error", "item_unavailable")
        assert message.message == "MUG: The store allows a quantity of 1."

    def test_that_share_too_little_stock_block_completion(self, woo, store):
        parent = woo.add_product("TEE", "", stock=3)
        for size in "SM":
            woo.add_product(size, "20.00", parent=parent, attributes={"Size": size})

        quote = store.quote(cart({"S": 2, "M": 2}, address=ADDRESS))

        assert codes(quote) == [("error", "item_unavailable")]

    def test_that_break_a_plugins_rule_block_completion(self, proxy, proxied):
        rule = {"code": "minimum_order", "message": "Spend at least <b>$50</b>."}
        edit_carts(proxy, lambda body: body["errors"].append(rule))

        [message] = proxied.quote(cart(address=ADDRESS)).messages

        assert message.message == "Spend at least $50."


class TestShipping:
    def test_needs_an_address_even_in_a_store_without_methods(self, store):
        assert codes(store.quote(cart())) == [("error", "address_required")]

    def test_needs_no_address_for_virtual_products(self, woo, store):
        woo.add_shipping("Standard", "5.00")
        woo.edit_product("MUG", virtual=True)

        assert codes(store.quote(cart())) == []

    @pytest.mark.parametrize(
        ("choices", "code"),
        [
            ({}, "address_required"),
            ({"address": {"line1": "Weg 1", "country": "DE"}}, "address_undeliverable"),
            ({"address": ADDRESS | {"state": "Atlantis"}}, "address_undeliverable"),
            ({"address": ADDRESS, "shipping_option": "drone:1"}, "shipping_option_unavailable"),
        ],
    )
    def test_reports_an_invalid_address_or_option(self, woo, store, choices, code):
        woo.add_shipping("Standard", "5.00", regions=["US"])

        assert codes(store.quote(cart(**choices))) == [("error", code)]

    @pytest.mark.parametrize("other_rates", [0, 99, 100])
    def test_needs_the_state_where_tax_depends_on_it(self, woo, store, other_rates):
        for number in range(other_rates):
            woo.add_tax_rate("20", country="FR", postcode=f"75{number:03}")
        woo.add_tax_rate("10", country="US", state="CA")

        quote = store.quote(cart(address={"line1": "1 Main St", "country": "US"}))

        assert (codes(quote), quote.tax_amount) == ([("error", "address_undeliverable")], 0)
        assert codes(store.quote(cart(address={"line1": "Weg 1", "country": "DE"}))) == []

    def test_and_coupons_work_without_batches(self, woo, proxy, proxied):
        woo.add_shipping("Standard", "5.00")
        proxy.before(lambda exchange: exchange.fail(404, "rest_no_route"), "v1/batch")

        quote = proxied.quote(cart(address=ADDRESS, discount_codes=("nope",)))

        assert (quote.total, codes(quote)) == (3500, [("warning", "discount_code_invalid")])


class TestCoupons:
    def test_that_do_not_apply_are_warnings(self, woo, store):
        woo.add_coupon("old", "10", expired=True)
        woo.add_coupon("small", "10")
        woo.add_coupon("alone", "20", individual_use=True)

        quote = store.quote(cart(address=ADDRESS, discount_codes=("nope", "old", "small", "alone")))

        assert codes(quote) == [("warning", "discount_code_invalid")] * 3
        assert "expired" in quote.messages[1].message
        assert "&quot;" not in quote.messages[0].message
        assert quote.total == 2400

    @pytest.mark.parametrize(
        ("email", "total"), [("new@buyer.example", 2700), ("ADA@buyer.example", 3000), ("", 3000)]
    )
    def test_keep_their_limit_per_customer(self, woo, store, email, total):
        woo.add_coupon("welcome", "10", usage_limit_per_user=1)
        write_paid(store, quoted_order(store, discount_codes=("welcome",), email=BUYER["email"]))

        assert store.quote(cart(discount_codes=("WELCOME",), email=email)).total == total

    def test_count_an_accounts_use_against_both_its_emails(self, woo, store):
        own, billing = "ada@buyer.example", "bills@buyer.example"
        account = woo.add_customer(own, billing_email=billing, role="subscriber")
        woo.create_order(customer_id=account, billing={"email": billing})
        woo.add_coupon("welcome", "10", usage_limit_per_user=1, used_by=[str(account)])

        totals = [
            store.quote(cart(discount_codes=("welcome",), email=email)).total
            for email in (own.upper(), billing, "ills@buyer.example", "a@localhost")
        ]

        assert totals == [3000, 3000, 2700, 2700]

    def test_apply_although_wordpress_rejects_the_email(self, woo, store):
        woo.add_coupon("save10", "10")

        quote = store.quote(cart(address=ADDRESS, discount_codes=("save10",), email="a@localhost"))

        assert (quote.total, quote.messages) == (2700, ())


class TestFailures:
    def test_of_one_step_give_no_quote(self, proxy, proxied):
        def crash(exchange):
            batch = exchange.json()
            batch["responses"][0] = {"status": 500, "body": {"code": "fatal", "message": "No."}}
            exchange.respond(batch, 207)

        proxy.after(crash, "v1/batch")

        with pytest.raises(StoreUnavailable, match="fatal"):
            proxied.quote(cart())

    def test_include_another_visitors_cart(self, proxy, proxied):
        proxy.after(lambda e: e.respond(e.json() | {"items": [{"id": 1}]}), "v1/cart")

        with pytest.raises(StoreUnavailable, match="new cart"):
            proxied.quote(cart())

    def test_include_a_batch_that_starts_with_another_visitors_items(self, proxy, proxied):
        proxied.quote(cart())
        edit_carts(proxy, lambda body: body["items"].append({"id": 1}))
        proxy.after(lambda e: e.respond(e.json() | {"items": [{"id": 1}]}), "v1/cart")

        with pytest.raises(StoreUnavailable, match="new cart"):
            proxied.quote(cart())

    def test_of_the_cart_are_never_unconfirmed_writes(self, woo, store):
        woo.fault("drop_after", route="batch")

        with pytest.raises(StoreUnavailable):
            store.quote(cart())


def test_a_line_has_its_variations_fixed_and_chosen_options(woo, store):
    parent = woo.add_product("TEE", "", name="Tee", options={"Size": ["Small", "Large"]})
    woo.add_product("RED", "20.00", parent=parent, attributes={"Colour": "Red", "Size": ""})

    tee, mug = store.quote(cart({"RED:large": 1, "MUG": 1}, address=ADDRESS)).lines

    assert (tee.options, mug.options) == ({"Colour": "Red", "Size": "Large"}, {})
    assert [tee.title.count(value) for value in ("Red", "Large")] == [1, 1]
