"""The price table matches the store's listed prices, and adds up."""

import orjson
import pytest

from orders.accounting.price_rows import price_rows
from orders.checkouts.pricing import priced_fields
from orders.models import CheckoutSession
from orders.stores.http.fields import Fields
from orders.stores.http.pricing import parse_quote
from orders.stores.quotes import Cart, CartItem, Quote, TaxLine
from tests.support.shops.stores import items, open_cart
from tests.support.shops.vat_shop import ADDRESS, stock_shelves

MUGS = {"sku": "MUG", "name": "Mug", "quantity": 3, "unit_amount": 832, "subtotal": 2497}


def table(checkout):
    rows = price_rows(checkout)
    assert sum(row.amount for row in (*rows.lines, *rows.sums)) == checkout.amount_total
    lines = [f"{line.unit_price} × {line.quantity} = {line.total}" for line in rows.lines]
    return ", ".join([*lines, *(f"{row.title} {row.text}" for row in rows.footer)]).replace(
        " USD", ""
    )


def checkout_of(quote):
    stored = orjson.loads(orjson.dumps(quote.dump()))
    assert Quote.load(stored) == quote
    pricing = {"quote": stored, "store_id": 1}
    return CheckoutSession(currency=quote.currency, pricing=pricing, **priced_fields(quote))


def http_quote(country="GB", **fields):
    body = {"currency": "usd", "line_items": [MUGS | {"stock": None, "tax": 500}]}
    cart = Cart(items=(CartItem(sku="MUG", quantity=3),), address={"country": country})
    return parse_quote(Fields(body | {"tax_amount": 500, "total": 2997} | fields), cart=cart)


class TestTheCatalogue:
    @pytest.fixture
    def checkout(self, acme):
        stock_shelves(acme)
        cart = open_cart(acme, items(MUG=3), shipping_address=ADDRESS, discount_codes=["TEN"])
        return CheckoutSession.objects.get(id=cart)

    @pytest.mark.slow
    def test_lists_prices_and_the_discount_with_tax(self, checkout):
        assert table(checkout) == (
            "9.99 × 3 = 29.97, Discount (TEN) -3.00, Shipping (Tracked 48) 4.95, Total 31.92,"
            " Includes tax 5.33"
        )

    def test_shows_paid_prices_for_a_quote_from_an_earlier_release(self, checkout):
        checkout.pricing["quote"]["reference"] = {}

        assert table(checkout) == (
            "8.99 × 3 = 26.97, Shipping (Tracked 48) 4.95, Total 31.92, Includes tax 5.33,"
            " Includes discount before tax (TEN) -2.50"
        )


def test_merchant_prices_are_shown_unchanged():
    checkout = CheckoutSession(
        currency="usd",
        line_items=[{"quantity": 2, "unit_amount": 1000}],
        shipping_amount=500,
        tax_amount=299,
        discount_amount=100,
        amount_total=2699,
    )

    assert table(checkout) == (
        "10.00 × 2 = 20.00, Discount -1.00, Shipping 5.00, Tax 2.99, Total 26.99"
    )


class TestAnHttpStore:
    @pytest.mark.parametrize(
        ("country", "flag", "includes_tax"),
        [("GB", None, True), ("US", True, True), ("US", None, False), ("GB", False, False)],
    )
    def test_sets_whether_prices_include_tax(self, country, flag, includes_tax):
        assert table(checkout_of(http_quote(country, prices_include_tax=flag))) == (
            "9.99 × 3 = 29.97, Total 29.97, Includes tax 5.00"
            if includes_tax
            else "about 8.33 × 3 = 24.97, Tax 5.00, Total 29.97"
        )

    @pytest.mark.slow
    def test_invalid_tax_lines_are_ignored(self):
        vat = {"name": "VAT", "rate": "20", "base": 2497, "amount": 500}

        assert http_quote(tax_lines=[vat]).tax_lines == (TaxLine(**vat),)
        for wrong in ([vat | {"amount": 400}], [vat | {"rate": "NaN"}], ["VAT"], "VAT"):
            assert http_quote(tax_lines=wrong).tax_lines == ()
