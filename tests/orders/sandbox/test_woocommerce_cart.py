"""The simulated WooCommerce's Store API cart."""

import pytest
import requests

NEW_YORK = {"country": "US", "state": "NY", "postcode": "10001"}


class Visitor:
    def __init__(self, woo):
        self.url = f"{woo.url}/wp-json/wc/store/v1"
        self.headers = {}
        self.headers["Cart-Token"] = self.send("GET", "cart").headers["Cart-Token"]

    def send(self, method, route, **body):
        url = f"{self.url}/{route}"
        return requests.request(method, url, json=body or None, headers=self.headers, timeout=60)

    def cart(self):
        return self.send("GET", "cart").json()

    def change(self, route, **body):
        return self.send("POST", f"cart/{route}", **body).json()

    def add(self, product, quantity=1):
        return self.change("add-item", id=product, quantity=quantity)

    def ship_to(self, **address):
        return self.change("update-customer", shipping_address=address)

    def apply(self, code):
        return self.change("apply-coupon", code=code)


@pytest.fixture
def visitor(woo):
    return Visitor(woo)


@pytest.fixture
def mug(woo):
    return woo.add_product("MUG-1", "15.00", stock=10)


def totals(cart, *names):
    return [cart["totals"][f"total_{name}"] for name in names]


def rates(cart):
    [package] = cart["shipping_rates"]
    return {rate["rate_id"]: rate["selected"] for rate in package["shipping_rates"]}


class TestSession:
    def test_keeps_a_cart_for_each_token(self, woo, visitor, mug):
        response = visitor.send("POST", "cart/add-item", id=mug, quantity=2)

        assert response.status_code == 201
        assert totals(visitor.cart(), "price", "shipping") == ["3000", None]
        assert Visitor(woo).cart()["items"] == []

    def test_refuses_a_change_without_a_known_token(self, visitor, mug):
        visitor.headers["Cart-Token"] = "expired"

        assert visitor.add(mug)["code"] == "woocommerce_rest_missing_nonce"

    def test_continues_a_batch_after_a_failure(self, visitor, mug):
        calls = [{"path": "/wc/store/v1/cart/add-item", "body": {"id": i}} for i in (999, mug)]

        response = visitor.send("POST", "batch", requests=calls)

        assert response.status_code == 207
        assert [part["status"] for part in response.json()["responses"]] == [400, 201]
        assert visitor.send("POST", "batch", requests=calls * 13).status_code == 400
        assert visitor.cart()["items_count"] == 1


class TestItems:
    @pytest.mark.parametrize(
        ("fields", "code"),
        [
            ({"stock": 0}, "product_out_of_stock"),
            ({"in_stock": False}, "product_out_of_stock"),
            ({"stock": 2}, "product_partially_out_of_stock"),
            ({"status": "draft"}, "product_not_purchasable"),
        ],
    )
    def test_rejects_an_unavailable_product(self, woo, visitor, fields, code):
        product = woo.add_product("MUG-1", "15.00", **fields)

        assert visitor.add(product, 3)["code"] == f"woocommerce_rest_{code}"

    @pytest.mark.parametrize(
        ("fields", "quantity"),
        [({"sold_individually": True}, 1), ({"stock": 0, "backorders": "yes"}, 3)],
    )
    def test_accepts_a_quantity_up_to_its_limit(self, woo, visitor, fields, quantity):
        cart = visitor.add(woo.add_product("MUG-1", "15.00", **fields), 3)

        assert (cart["items_count"], cart["errors"]) == (quantity, [])

    def test_sells_variations_from_their_parents_stock(self, woo, visitor):
        tee = woo.add_product("TEE", "", stock=3)
        small, large = (woo.add_product(sku, "20.00", parent=tee) for sku in ("TEE-S", "TEE-L"))

        assert visitor.add(tee)["code"] == "woocommerce_rest_missing_attributes"
        assert visitor.add(small, 2)["items"][0]["sku"] == "TEE-S"
        assert visitor.add(large, 2)["code"] == "woocommerce_rest_product_partially_out_of_stock"

    def test_reports_stock_that_fell_later(self, woo, visitor, mug):
        visitor.add(mug, 3)
        woo.edit_product("MUG-1", stock=2)

        [error] = visitor.cart()["errors"]
        assert error["code"] == "woocommerce_rest_product_partially_out_of_stock"

    def test_counts_in_the_shops_own_decimals(self, woo, visitor):
        woo.configure(currency="KWD")

        cart = visitor.add(woo.add_product("DATES", "1.234"))

        assert (cart["totals"]["total_price"], cart["totals"]["currency_minor_unit"]) == ("123", 2)


class TestTax:
    def test_assumes_the_shops_address_until_it_has_another(self, woo, visitor, mug):
        woo.add_tax_rate("7.25", country="US", state="CA")
        woo.add_tax_rate("4", country="US")
        woo.add_shipping("Standard", "5.00")

        assert totals(visitor.add(mug), "tax", "price") == ["145", "2145"]
        assert totals(visitor.ship_to(**NEW_YORK), "tax", "price") == ["80", "2080"]

    def test_takes_tax_out_of_gross_prices_and_swaps_it_abroad(self, woo):
        woo.configure(prices_include_tax=True, base_location="GB")
        woo.add_tax_rate("20", country="GB")
        woo.add_tax_rate("10", country="FR")
        product, visitor = woo.add_product("TEA", "9.99"), Visitor(woo)

        assert totals(visitor.add(product), "items", "tax", "price") == ["833", "166", "999"]
        assert totals(visitor.ship_to(country="FR"), "tax", "price") == ["83", "916"]

    @pytest.mark.parametrize(("at_subtotal", "tax"), [(False, "22"), (True, "21")])
    def test_rounds_each_line_or_the_sum(self, woo, visitor, at_subtotal, tax):
        woo.configure(round_at_subtotal=at_subtotal)
        woo.add_tax_rate("10")
        for sku in "AB":
            cart = visitor.add(woo.add_product(sku, "1.05"))

        assert totals(cart, "tax") == [tax]

    def test_adds_a_compound_rate_on_top(self, woo, visitor):
        woo.add_tax_rate("5")
        woo.add_tax_rate("10", priority=2, compound=True)

        assert totals(visitor.add(woo.add_product("A", "100")), "tax") == ["1550"]

    @pytest.mark.parametrize(
        ("address", "code"),
        [
            ({"country": "DE"}, "invalid_state"),  # the shop's own state remains
            ({"country": "UK"}, "invalid_country"),
            (NEW_YORK | {"postcode": "1"}, "invalid_postcode"),
            (NEW_YORK | {"phone": "ask Ada"}, "invalid_phone"),
        ],
    )
    def test_checks_the_address(self, visitor, address, code):
        assert visitor.ship_to(**address)["data"]["details"]["shipping_address"]["code"] == code


class TestShipping:
    def test_offers_the_rates_of_the_first_matching_zone(self, woo, visitor, mug):
        local = woo.add_shipping("Local", "2.00", regions=["US:CA"])
        national = woo.add_shipping("National", "5.00", regions=["US"])

        assert rates(visitor.add(mug)) == {local: True}
        assert rates(visitor.ship_to(**NEW_YORK)) == {national: True}
        assert rates(visitor.ship_to(country="FR", state="", postcode="75001")) == {}

    def test_falls_back_to_the_default_rate_without_an_error(self, woo, visitor, mug):
        standard, express = woo.add_shipping("Standard", "5"), woo.add_shipping("Express", "12")
        free = woo.add_shipping("Free", "0", method="free_shipping", min_amount="30")
        visitor.add(mug)

        assert totals(visitor.change("select-shipping-rate", rate_id=express), "price") == ["2700"]
        unknown = visitor.change("select-shipping-rate", rate_id=free)
        assert rates(unknown) == {standard: True, express: False}
        assert free in rates(visitor.add(mug))

    def test_never_defaults_to_pickup_in_a_shop_that_also_ships(self, woo, visitor, mug):
        woo.add_shipping("Abroad", "20.00", regions=["FR"])
        pickup = woo.add_shipping("Pickup", "1.00", method="local_pickup")

        assert rates(visitor.add(mug)) == {pickup: False}
        assert rates(visitor.change("select-shipping-rate", rate_id=pickup)) == {pickup: True}

    def test_ships_a_cart_whose_rounded_discount_exceeds_its_price(self, woo, visitor):
        woo.configure(prices_include_tax=True)
        woo.add_tax_rate("20", state="CA")
        woo.add_coupon("free", "100")
        standard = woo.add_shipping("Standard", "5.00")
        visitor.add(woo.add_product("TEA", "9.99"))
        visitor.ship_to(**NEW_YORK)

        assert rates(visitor.apply("free")) == {standard: True}

    def test_can_wait_for_an_address(self, woo, visitor, mug):
        woo.configure(shipping_requires_address=True)
        woo.add_shipping("Standard", "5.00")

        cart = visitor.add(mug)

        assert (cart["needs_shipping"], cart["shipping_rates"]) == (True, [])
        assert totals(visitor.ship_to(**NEW_YORK), "shipping") == ["500"]


class TestCoupons:
    @pytest.mark.parametrize(
        ("value", "fields", "line_totals"),
        [
            ("10", {}, ["2697", "500"]),
            ("10", {"skus": ["B"]}, ["2997", "500"]),
            ("10.01", {"discount_type": "fixed_cart"}, ["2246", "305"]),
            ("30", {"discount_type": "fixed_cart"}, ["552", "0"]),
            ("6", {"discount_type": "fixed_product"}, ["1197", "0"]),
        ],
    )
    def test_spreads_the_discount_over_the_lines(self, woo, visitor, value, fields, line_totals):
        visitor.add(woo.add_product("A", "9.99"), 3)
        visitor.add(woo.add_product("B", "5.55"))
        woo.add_coupon("save", value, **fields)

        cart = visitor.apply("SAVE")

        assert [item["totals"]["line_total"] for item in cart["items"]] == line_totals
        assert cart["coupons"][0]["code"] == "save"

    @pytest.mark.parametrize(
        ("code", "reason"), [("nope", "not exist"), ("old", "expired"), ("big", "minimum spend")]
    )
    def test_refuses_an_invalid_coupon(self, woo, visitor, mug, code, reason):
        woo.add_coupon("old", "10", expired=True)
        woo.add_coupon("big", "10", minimum_amount="100")
        visitor.add(mug)

        error = visitor.apply(code)

        assert error["code"] == "woocommerce_rest_cart_coupon_error"
        assert reason in error["message"]

    def test_replaces_other_coupons_with_one_for_individual_use(self, woo, visitor, mug):
        woo.add_coupon("first", "10")
        woo.add_coupon("alone", "20", individual_use=True)
        visitor.add(mug)
        visitor.apply("first")

        assert [coupon["code"] for coupon in visitor.apply("alone")["coupons"]] == ["alone"]
        assert visitor.apply("first")["code"] == "woocommerce_rest_cart_coupon_error"
