"""Undeliverable carts cannot be paid for, with any store."""

from dataclasses import replace

import pytest

from orders.checkouts.delivery import EMAIL_REQUIRED, check_delivery
from orders.models import Product, ShippingOption, TaxRate
from orders.stores.quotes import (
    Cart,
    Quote,
    QuotedLine,
    ShippingRate,
    address_required,
    address_undeliverable,
)
from tests.support.shops.shop import new_key
from tests.support.shops.stores import (
    add_download,
    add_product,
    change_cart,
    create_cart,
    items,
    open_cart,
)

pytestmark = pytest.mark.slow

HARTFORD = {
    "line1": "1 Elm St",
    "city": "Hartford",
    "state": "CT",
    "postal_code": "06103",
    "country": "US",
}


@pytest.fixture
def shop(acme):
    add_product(acme)
    add_download(acme)
    TaxRate.objects.create(merchant_id=acme.id, country="US", state="CT", percentage=10)
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=500)
    return acme


def codes(session):
    return [message["code"] for message in session["messages"]]


@pytest.mark.parametrize(
    ("address", "code", "named"),
    [
        ({"line1": "12 Mill Lane", "country": "DE"}, "address_required", ["city", "postal_code"]),
        (HARTFORD | {"state": "CY"}, "address_undeliverable", ["state"]),
        (HARTFORD | {"country": "ZZ"}, "address_undeliverable", ["country"]),
    ],
)
def test_a_parcel_to_an_unusable_address_is_not_charged(shop, address, code, named):
    session = create_cart(shop, shipping_address=address).json()

    assert codes(session) == [code]
    assert all(name in session["messages"][0]["message"] for name in named)
    assert shop.complete(session["id"], new_key()).json()["code"] == "checkout_not_ready"
    assert shop.provider().summary().charges == 0


def test_an_address_without_a_street_gets_an_estimate(shop):
    region = {"city": "Hartford", "state": "connecticut", "postal_code": "06103", "country": "usa"}
    session = create_cart(shop, shipping_address=region).json()

    assert (session["tax_amount"], session["shipping_amount"]) == (300, 500)
    assert codes(session) == ["address_required"]
    assert shop.complete(session["id"], new_key()).json()["code"] == "checkout_not_ready"
    change_cart(shop, session["id"], shipping_address=HARTFORD)
    assert shop.complete(session["id"], new_key()).json()["amount_total"] == 3800


def test_blank_fields_are_absent_whoever_sets_the_prices(shop):
    doha = {"line1": "Street 820", "city": "Doha", "state": " ", "postal_code": "", "country": "QA"}

    order = shop.complete(open_cart(shop, shipping_address=doha), new_key()).json()

    assert order["shipping_address"] == {"line1": "Street 820", "city": "Doha", "country": "QA"}
    priced = {"currency": "usd", "line_items": [{"quantity": 1, "unit_amount": 500}]}
    for address, status in (
        (doha, 201),
        ({"country": "US"}, 400),
        ({"line1": "12 Mill Lane", "country": "ZZ"}, 201),
    ):
        body = priced | {"shipping_address": address}
        assert shop.call("POST", "/checkout", body, role="merchant").status == status


@pytest.mark.fast
def test_a_download_needs_an_email_and_no_street(shop):
    region = {"state": "CT", "country": "US"}
    session = create_cart(shop, items(EBOOK=1), shipping_address=region).json()

    assert codes(session) == ["email_required"]
    assert list(shop.complete(session["id"], new_key()).json()["errors"]) == ["buyer.email"]
    order = shop.complete(session["id"], new_key(), buyer={"email": "ada@example.com"}).json()
    assert order["amount_total"] == 1100


def test_untaxed_goods_need_an_address_where_taxed_ones_do(shop):
    ShippingOption.objects.filter(merchant_id=shop.id).delete()
    Product.objects.filter(merchant_id=shop.id).update(taxable=False)

    response = shop.complete(open_cart(shop), new_key())

    assert response.json().get("code") == "checkout_not_ready"


POST = ShippingRate(id="post", name="Post", amount=0)
COUNTER = ShippingRate(id="counter", name="Counter", amount=0, is_pickup=True)
MUG = QuotedLine(sku="MUG", name="Mug", quantity=1, unit_amount=1, subtotal=1)
EBOOK = replace(MUG, sku="EBOOK", requires_shipping=False)
HOME, REGION = {"address": HARTFORD}, {"address": {"country": "US"}}
BY_POST = {"shipping_options": (COUNTER, POST), "shipping_option": "post"}
COLLECTED = BY_POST | {"shipping_option": "counter"}
REQUIRED, UNDELIVERABLE = "address_required", "address_undeliverable"
UNAVAILABLE = "shipping_option_unavailable"


@pytest.mark.fast
@pytest.mark.parametrize(
    ("cart", "quote", "expected"),
    [
        ({}, {}, []),
        ({}, BY_POST, [REQUIRED]),
        (HOME, BY_POST, []),
        (REGION, {}, [REQUIRED]),
        ({"address": {"country": "GB", "postal_code": "SW1A"}}, BY_POST, [REQUIRED]),
        (REGION, {"messages": (address_required(),)}, [REQUIRED]),
        (REGION, {"messages": (address_undeliverable(),)}, [REQUIRED, UNDELIVERABLE]),
        (REGION, {"messages": (address_undeliverable("Tax depends on the state."),)}, [REQUIRED]),
        ({"address": {"country": "ZZ"}}, {"messages": (address_undeliverable(),)}, [UNDELIVERABLE]),
        ({"shipping_option": "counter"}, COLLECTED, []),
        (REGION | {"shipping_option": "counter"}, COLLECTED, []),
        (HOME, COLLECTED, [UNAVAILABLE]),
        (HOME | {"shipping_option": "drone"}, {}, [UNAVAILABLE]),
        (HOME | {"shipping_option": "post"}, COLLECTED, [UNAVAILABLE]),
        (HOME, COLLECTED | {"shipping_options": (COUNTER,)}, [UNDELIVERABLE]),
        (HOME, BY_POST | {"lines": (MUG, EBOOK)}, ["email_required"]),
        (REGION | {"email": "a@b.example"}, {"lines": (EBOOK,)}, []),
        ({"email": "a@b.example"}, {"lines": (EBOOK,), "messages": (EMAIL_REQUIRED,)}, []),
    ],
)
def test_errors_of_any_stores_quote(cart, quote, expected):
    cart = Cart(items=(), **cart)

    checked = check_delivery(cart, Quote(**{"currency": "usd", "lines": (MUG,)} | quote))

    assert [message.code for message in checked.messages] == expected
    assert checked.is_pickup == (cart.shipping_option == "counter")
    assert check_delivery(cart, checked) == checked
