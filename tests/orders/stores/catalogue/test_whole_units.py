"""Prices in forints and similar currencies stay whole, so that every provider can charge them."""

import pytest

from orders.currencies import TABLE
from orders.handlers.registry import amounts_of, known_handlers
from orders.models import Merchant, Order, ShippingOption
from tests.orders.stores.catalogue.test_pricing import off, percent, quote, rate
from tests.support.shops.german_shop import add, add_rate
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import create_cart, items
from tests.support.shops.vat_shop import units

ADDRESS = {"name": "Éva Tóth", "line1": "Fő utca 1", "city": "Budapest", "postal_code": "1011"}
ON_TOP = rate("27", applies_to_shipping=True)


def buy(shop, *, mugs, **fields):
    """Buy mugs at 2,990 HUF with 15 % off. Postage is 990 HUF, and VAT is added to both."""
    Merchant.objects.filter(id=shop.id).update(currency="huf")
    add(shop, "products", sku="MUG", name="Mug", unit_amount=299_000)
    add(shop, "shipping-options", name="Posta", amount=99_000)
    add(shop, "discount-codes", code="SALE", percent_off="15")
    add_rate(shop, "HU", "27", included_in_prices=False)
    fields |= {"shipping_address": ADDRESS | {"country": "HU"}, "discount_codes": ["SALE"]}
    cart = create_cart(shop, items(MUG=mugs), role="merchant", **fields).json()
    assert cart["messages"] == []
    token = shop.token("succeed", amount=cart["amount_total"], currency="huf")
    response = shop.complete(cart["id"], new_key(), token)
    assert response.status == 200, response.content
    return Order.objects.get(id=response.json()["order_id"])


@pytest.mark.slow
def test_paypal_captures_and_refunds_a_discounted_order_unit_by_unit(acme):
    shop = open_shop("acme", handlers=("paypal",))
    shop.set_capture_mode("manual")
    order = buy(shop, mugs=3, capture="manual")
    assert order.amount_total == 1_093_900

    for verb, body in (
        ("capture", {"line_items": units(2), "shipping_amount": 125_700}),
        ("refund", {"line_items": units(1)}),
        ("refund", {"line_items": units(1), "shipping_amount": 125_700}),
    ):
        response = shop.order_action(order.id, verb, body)
        assert response.status == 200, response.content

    order.refresh_from_db()
    assert order.amount_captured == order.amount_refunded == 771_200


@pytest.mark.parametrize(
    ("lines", "options", "total"),
    [
        ([(299_000, 1)], {"codes": [percent(15)]}, 254_100),
        ([(299_000, 1)], {"rates": [ON_TOP]}, 379_700),
        # An amount that the merchant entered with a fraction is applied exactly.
        ([(299_050, 1)], {"codes": [percent(100)]}, 0),
        ([(299_000, 1)], {"codes": [off(1050)]}, 297_950),
        ([(235_433, 1)], {"rates": [ON_TOP]}, 299_000),
        ([(0, 1)], {"rates": [ON_TOP], "shipping": [ShippingOption(amount=77_953)]}, 99_000),
    ],
)
def test_totals_in_forints(lines, options, total):
    assert quote(lines, currency="huf", to="DE", **options).total == total


@pytest.mark.parametrize("included", [False, True])
def test_every_provider_can_move_every_part_of_a_quote(included):
    flags = {"included_in_prices": included, "applies_to_shipping": True}
    for code, currency in TABLE.items():
        unit = 10**currency.exponent
        result = quote(
            [(2990 * unit, 3), (1111 * unit, 1, {"tax_class": "reduced"})],
            currency=code,
            to="DE",
            codes=[percent(15), off(500 * unit)],
            shipping=[ShippingOption(amount=990 * unit)],
            rates=[rate("27", **flags), rate("5", tax_class="reduced", **flags)],
        )

        parts = [result.total, result.shipping_amount, result.tax_amount]
        parts += [part for line in result.lines for part in (line.discount, line.tax)]
        for handler in known_handlers():
            assert not any(part % amounts_of(handler).step(code) for part in parts), (handler, code)
