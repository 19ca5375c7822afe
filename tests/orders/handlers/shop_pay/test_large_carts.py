"""A Shop Pay token contains the whole cart, so it can be much longer than other tokens."""

import pytest

from tests.orders.handlers.shop_pay.shops import edited, pay, sent, with_request
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

PRICE = {"amount": 0.14, "currencyCode": "USD"}
LINE = {
    "label": "Stoneware mug, 350 ml, glazed by hand (forest green)",
    "sku": "MUG-350-FOREST",
    "quantity": 1,
    "requiresShipping": True,
    "image": {"url": f"https://cdn.example.com/products/{'a' * 80}.jpg", "alt": "A green mug"},
    **dict.fromkeys(
        ("originalItemPrice", "finalItemPrice", "originalLinePrice", "finalLinePrice"), PRICE
    ),
}


@pytest.fixture
def token(shop):
    return with_request(shop.token(), lineItems=[LINE] * 250)


@pytest.mark.parametrize("protocol", ["rest", "mcp", "ucp", "acp"])
def test_pays_in_every_protocol(shop, token, protocol):
    assert ENTRY_POINTS[protocol](shop).complete(shop.checkout(), token).code == "paid"

    [submission] = sent(shop, "charge")
    assert len(submission["paymentRequest"]["lineItems"]) == 250


def test_is_still_checked_for_card_numbers(shop, token):
    response = pay(shop, edited(token, cardNumber="4111111111111111"))

    assert "raw card data" in response.json()["errors"]["payment.token"][0]
    assert shop.operations() == []


def test_is_too_long_for_other_handlers(acme, token):
    response = acme.complete(acme.checkout(), new_key(), token)

    assert response.json()["errors"] == {"payment.token": ["Must be at most 8192 characters."]}
