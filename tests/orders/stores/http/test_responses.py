"""A response that breaks the contract is never accepted as a price or an order."""

from __future__ import annotations

from copy import deepcopy

import pytest

from orders.stores.http.copies import parse_changes, parse_copy
from orders.stores.http.fields import Fields, Malformed
from orders.stores.http.pricing import parse_products, parse_quote
from tests.orders.stores.http.samples import a_cart

OMITTED = object()
QUOTE = {
    "currency": "usd",
    "line_items": [
        {"sku": "TEE-M", "name": "T-shirt", "quantity": 2, "unit_amount": 2500, "stock": 9},
        {"sku": "MUG", "name": "Mug", "quantity": 1, "unit_amount": 1200, "stock": None},
    ],
    "shipping_options": [
        {"id": "standard", "name": "Standard", "amount": 500},
        {"id": "express", "name": "Express", "amount": 1500},
    ],
    "shipping_option": "standard",
    "shipping_amount": 500,
    "tax_amount": 400,
    "discounts": [{"code": "SAVE", "amount": 100}],
    "discount_amount": 100,
    "total": 7000,
}
ORDER = {
    "id": "7",
    "order_id": "ord_1",
    "status": "open",
    "paid": True,
    "currency": "usd",
    "total": 7000,
    "refunds": [{"reference": "op_1", "amount": 100}],
}
PRODUCT = {"sku": "MUG", "name": "Mug", "currency": "usd", "unit_amount": 1200, "stock": 3}


def edited(document, changes):
    """Return a copy with values replaced at dotted paths."""
    document = deepcopy(document)
    for path, value in changes.items():
        *parents, last = (
            int(segment) if segment.isdigit() else segment for segment in path.split(".")
        )
        target = document
        for segment in parents:
            target = target[segment]
        if value is OMITTED:
            del target[last]
        else:
            target[last] = value
    return document


def quote(changes, **cart):
    return parse_quote(Fields(edited(QUOTE, changes)), cart=a_cart(**cart))


def copy(changes):
    return parse_copy(Fields({"order": edited(ORDER, changes)}), order_id="ord_1")


class TestQuote:
    @pytest.mark.parametrize(
        ("changes", "message"),
        [
            ({"total": 6999}, "total must be the sum of its parts, which is 7000"),
            ({"total": OMITTED}, "total must be an integer"),
            ({"tax_amount": OMITTED}, "total must be the sum"),
            ({"currency": "dollars"}, "currency must be an ISO 4217 code"),
            ({"line_items": []}, "requested SKUs and quantities"),
            ({"line_items.1.sku": "TEE-M"}, "requested SKUs and quantities"),
            ({"line_items.0.quantity": 1, "total": 4500}, "requested SKUs and quantities"),
            ({"line_items.0.unit_amount": 2500.0}, r"line_items\[0\].unit_amount must be an int"),
            ({"line_items.0.unit_amount": "2500"}, "unit_amount must be an integer"),
            ({"line_items.0.unit_amount": True}, "unit_amount must be an integer"),
            ({"line_items.0.unit_amount": -1}, "unit_amount must be an integer"),
            ({"line_items.0.unit_amount": 10**13}, "unit_amount must be an integer"),
            ({"line_items.0.subtotal": 5002, "total": 7002}, "subtotal must be quantity times"),
            ({"line_items.0.stock": OMITTED}, "stock is required"),
            ({"line_items.0.name": " "}, "name is required"),
            ({"line_items.0.name": ["T-shirt"]}, "name must be a string"),
            ({"line_items.0.tax": 401}, "tax_amount must include"),
            ({"line_items.0.discount": 101}, "discount_amount must include"),
            ({"line_items.1.discount": 1201}, "discount must not exceed subtotal"),
            ({"discounts.0.amount": 101}, "discount_amount must include"),
            ({"discount_amount": 6701, "total": 399}, "must not exceed the items and shipping"),
            ({"shipping_option": "pigeon"}, "must be the id of one of shipping_options"),
            ({"shipping_option": None}, "must be the id of one of shipping_options"),
            ({"shipping_option": "express"}, "shipping_amount must be the amount of"),
            ({"shipping_options.1.id": "standard"}, "distinct ids"),
            ({"errors": "none"}, "errors must be an array"),
            ({"reference": "a\0"}, "reference must have at most"),
        ],
    )
    def test_is_malformed(self, changes, message):
        with pytest.raises(Malformed, match=message):
            quote(changes)

    @pytest.mark.parametrize(
        ("changes", "total"),
        [
            ({"currency": "USD", "extra": {}, "errors": None}, 7000),
            ({"line_items": QUOTE["line_items"][::-1]}, 7000),
            ({"line_items.0.subtotal": 4999, "total": 6999}, 6999),
            ({"shipping_options": OMITTED, "shipping_option": OMITTED}, 7000),
            ({"shipping_options.0.id": 1, "shipping_option": 1}, 7000),
            ({"discounts": []}, 7000),
        ],
    )
    def test_is_accepted(self, changes, total):
        result = quote(changes)

        assert (result.currency, result.total, result.messages) == ("usd", total, ())
        assert [line.sku for line in result.lines] == ["TEE-M", "MUG"]

    def test_has_storable_text_and_no_negative_stock(self):
        name = "T\0shirt\n" + "x" * 300
        line = quote({"line_items.0.name": name, "line_items.0.stock": -2}).lines[0]

        assert (line.name, line.stock) == ("T shirt " + "x" * 192, 0)

    @pytest.mark.parametrize(
        ("changes", "cart", "expected"),
        [
            ({"errors": [{"code": "address_required"}]}, {}, ("error", "address_required")),
            (
                {"errors": [{"code": "address_undeliverable"}]},
                {},
                ("error", "address_undeliverable"),
            ),
            ({"errors": [{"code": "age_limit"}]}, {}, ("error", "item_unavailable")),
            ({}, {"shipping_option": "express"}, ("error", "shipping_option_unavailable")),
            ({}, {"discount_codes": ("save", "OLD")}, ("warning", "discount_code_invalid")),
        ],
    )
    def test_reports_a_problem(self, changes, cart, expected):
        [message] = quote(changes, **cart).messages

        assert (message.type, message.code) == expected

    def test_downloads_ignore_the_shipping_option_that_an_assistant_is_given(self):
        changes = {f"line_items.{index}.requires_shipping": False for index in (0, 1)}
        changes |= {"shipping_options": [], "shipping_option": OMITTED}
        changes |= {"shipping_amount": 0, "total": 6500}

        assert quote(changes, shipping_option="express").messages == ()

    def test_gives_the_reason_for_a_rejected_code(self):
        rejected = {"rejected_discounts": [{"code": "old", "message": "It has expired."}]}

        [message] = quote(rejected, discount_codes=("OLD",)).messages

        assert message.message == "The discount code 'OLD' was not applied. It has expired."


class TestProducts:
    @pytest.mark.parametrize(
        ("products", "message"),
        [
            (None, "products must be an array"),
            ([PRODUCT] * 3, "more entries than limit"),
            ([PRODUCT | {"sku": "TEE-M"}], "only the requested sku"),
            ([PRODUCT | {"sku": "M" * 101}], "at most 100 characters"),
            ([PRODUCT | {"unit_amount": None}], "unit_amount must be an integer"),
        ],
    )
    def test_are_malformed(self, products, message):
        with pytest.raises(Malformed, match=message):
            parse_products(Fields({"products": products}), sku="MUG", limit=2)

    def test_keep_only_web_image_urls(self):
        urls = ["https://shop.example/mug.png", "/mug.png", "https://shop.example/" + "x" * 2000]
        body = Fields({"products": [PRODUCT | {"image_url": url} for url in urls]})

        page = parse_products(body, sku="", limit=3)

        assert [product.image_url for product in page.products] == [urls[0], "", ""]


class TestOrder:
    @pytest.mark.parametrize(
        ("changes", "message"),
        [
            ({"order_id": "ord_2"}, "must be the requested order_id"),
            ({"id": ""}, "order.id is required"),
            ({"id": "7" * 256}, "at most 255 characters"),
            ({"status": "processing"}, "status must be one of open, shipped"),
            ({"paid": OMITTED}, "paid must be true or false"),
            ({"paid": "false"}, "paid must be true or false"),
            ({"total": 70.0}, "total must be an integer"),
            ({"refunds": OMITTED}, "refunds must be an array"),
            ({"refunds": None}, "refunds must be an array"),
            ({"refunds.0.reference": OMITTED}, "reference is required"),
            ({"refunds.0.amount": -100}, "amount must be an integer"),
        ],
    )
    def test_is_malformed(self, changes, message):
        with pytest.raises(Malformed, match=message):
            copy(changes)

    def test_may_have_an_integer_id_no_number_and_a_refund_by_staff(self):
        stored = copy({"id": 7, "refunds.0.reference": None, "carrier": "x" * 101})

        assert (stored.id, stored.number, stored.refunds[0].reference) == ("7", "7", "")
        assert (stored.carrier, stored.tracking_number) == ("x" * 100, None)


class TestChanges:
    @pytest.mark.parametrize(
        ("page", "message"),
        [
            ({"orders": [], "cursor": "5"}, "has_more must be true or false"),
            ({"orders": [ORDER], "has_more": False}, "cursor is required"),
            ({"orders": [ORDER], "cursor": "4", "has_more": True}, "cursor must advance"),
            ({"orders": [{}], "cursor": "5", "has_more": False}, r"orders\[0\].status"),
        ],
    )
    def test_are_malformed(self, page, message):
        with pytest.raises(Malformed, match=message):
            parse_changes(Fields(page), cursor="4")

    def test_keep_the_cursor_after_an_empty_page(self):
        page = Fields({"orders": [], "cursor": None, "has_more": False})

        assert parse_changes(page, cursor="4").cursor == "4"


class TestOptionalDetails:
    def test_a_quote_marks_downloads_and_pickup(self):
        changes = {"line_items.1.requires_shipping": False, "shipping_options.0.pickup": True}

        assert [line.requires_shipping for line in quote(changes).lines] == [True, False]
        assert (quote(changes).is_pickup, quote({}).is_pickup) == (True, False)
        assert quote({"line_items.0.requires_shipping": 0}).lines[0].requires_shipping

    def test_a_store_with_only_pickup_need_not_choose_it(self):
        changes = {f"shipping_options.{index}.pickup": True for index in (0, 1)}
        changes |= {"shipping_option": None, "shipping_amount": 0, "total": 6500}

        assert [message.code for message in quote(changes).messages] == ["address_undeliverable"]

    def test_a_product_keeps_its_details(self):
        details = {"requires_shipping": False, "taxable": False, "options": {"Size": "M"}}
        details |= {"group": "mug", "category": "Mugs", "brand": "Acme", "gtin": "4006381333931"}
        details |= {"url": "https://shop.example/mug"}

        assert {name: getattr(self.product(details), name) for name in details} == details

    def test_a_field_that_a_store_already_used_for_something_else_is_ignored(self):
        custom_fields = {
            "options": ["S"],
            "category": {"id": 1},
            "url": "javascript:x",
            "taxable": "yes",
        }

        assert self.product(custom_fields | {"gtin": "n/a", "brand": 1.5}) == self.product({})

    def product(self, fields):
        return parse_products(Fields({"products": [PRODUCT | fields]}), sku="", limit=1).products[0]
