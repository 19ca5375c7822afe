"""The buyer, address, items and order reference on an order that an agent created."""

from __future__ import annotations

import pytest

from orders.handlers.payment_forms import OrderDetails
from orders.handlers.paypal import order_data
from tests.orders.handlers.paypal.calls import ADDRESS, BUYER, UNIT, approved_order, order_at
from tests.support.shops.shop import TEE, new_key

pytestmark = pytest.mark.slow


def usd(value):
    return {"currency_code": "USD", "value": value}


def pay(shop, token, **changes):
    """Pay a checkout that has every detail, and return PayPal's order."""
    details = {
        "buyer": BUYER,
        "shipping_address": ADDRESS,
        "metadata": {"merchant_order_id": "1042"},
    }
    response = shop.complete(shop.checkout(**details | changes), new_key(), token)
    assert response.status == 200, response.content
    return order_at(shop, token)


def test_adds_the_missing_details(shop):
    token = shop.token()

    order = pay(shop, token, tax_amount=200, discount_amount=200)

    [unit] = order["purchase_units"]
    assert order["payer"] == {
        "email_address": "ada@example.com",
        "name": {"given_name": "Ada", "surname": "Lovelace"},
    }
    assert unit["payments"]["captures"][0]["invoice_id"] == f"1042-{token}"
    assert unit["items"] == [
        {"name": "Black tee", "sku": "TEE-M", "quantity": "2", "unit_amount": usd("15.00")}
    ]
    assert unit["shipping"]["name"] == {"full_name": "Ada Lovelace"}
    assert unit["shipping"]["address"]["admin_area_2"] == "San Jose"


def test_keeps_the_details_that_the_buyer_approved(shop, paypal):
    approved = {
        "amount": {**usd("35.00"), "breakdown": {"item_total": usd("35.00")}},
        "items": [{"name": "Tees", "quantity": "1", "unit_amount": usd("35.00")}],
        "shipping": {"address": {"admin_area_2": "Dublin", "country_code": "IE"}},
        "invoice_id": "INV-7",
    }

    order = pay(shop, approved_order(paypal, approved))

    assert order["purchase_units"][0].items() >= approved.items()
    assert order["payer"]["email_address"] == "buyer@example.com"


@pytest.mark.fast
def test_omits_only_the_detail_that_paypal_rejects(shop):
    order = pay(shop, shop.token(), buyer={"email": "ada@bücher.example"})

    assert order["purchase_units"][0].keys() >= {"shipping", "items", "invoice_id"}
    assert "payer" not in order


@pytest.mark.parametrize("change", [{"postal_code": "00000"}, {"state": "NY"}, {"country": "UK"}])
def test_omits_an_invalid_address(shop, change):
    order = pay(shop, shop.token(), shipping_address=ADDRESS | change)

    assert order["purchase_units"][0].keys() & {"shipping", "items", "invoice_id"} == {
        "items",
        "invoice_id",
    }
    assert "payer" in order


def test_a_retry_pays_without_an_address_that_failed_the_capture(shop, paypal):
    checkout = shop.checkout(shipping_address=ADDRESS | {"postal_code": "95000"})
    key, token = new_key(), shop.token()

    assert shop.complete(checkout, key, token).status == 503
    assert paypal.payments() == []
    assert shop.complete(checkout, key, token).status == 200


@pytest.mark.parametrize("status", [500, 503])
def test_a_failed_removal_of_the_address_is_not_final(shop, paypal, status):
    checkout = shop.checkout(shipping_address=ADDRESS | {"postal_code": "95000"})
    key, token = new_key(), shop.token()
    paypal.fault("error_before", kind="other", method="PATCH", nth=2, status=status)

    assert [shop.complete(checkout, key, token).status for _ in range(3)] == [503, 503, 200]
    assert len(paypal.payments()) == 1


def test_does_not_remove_an_address_that_the_buyer_chose(shop, paypal):
    shipping = {"address": {"admin_area_2": "Reno", "postal_code": "00000", "country_code": "US"}}
    token = approved_order(paypal, {**UNIT, "shipping": shipping})

    response = shop.complete(shop.checkout(shipping_address=ADDRESS), new_key(), token)

    assert (response.status, response.json()["code"]) == (400, "payment_method_unusable")
    assert order_at(shop, token)["purchase_units"][0]["shipping"] == shipping


def test_an_order_number_can_be_paid_again_after_a_void(shop):
    pay(shop, shop.token(), capture="manual")
    assert shop.order_action(shop.orders()[0]["order_id"], "void").status == 200

    assert pay(shop, shop.token())["purchase_units"][0]["invoice_id"].startswith("1042-")


def test_the_reference_names_the_attempt_that_paid(shop, paypal):
    checkout, token = shop.checkout(), shop.token("decline")
    assert shop.complete(checkout, new_key(), token).status == 402
    paypal.act("approve", payment=token)

    order_id = shop.complete(checkout, new_key(), token).json()["order_id"]

    assert order_at(shop, token)["purchase_units"][0]["invoice_id"] == f"{order_id}-{token}"


@pytest.mark.parametrize(
    ("line", "amount", "currency", "expected"),
    [
        ({"name": "茶" * 200}, 3000, "usd", [("茶" * 42, "2", "15.00")]),
        ({"name": " \n", "sku": ""}, 3000, "usd", [("Item", "2", "15.00")]),
        ({"amount_subtotal": 2999}, 2999, "usd", [("2 × Black tee", "1", "29.99")]),
        ({"unit_amount": 1550}, 3100, "huf", []),
        ({}, 3001, "usd", []),
    ],
)
def test_items_fit_paypals_rules(line, amount, currency, expected):
    details = OrderDetails(reference="1042", line_items=[TEE | line])

    items = order_data.basket(details, amount, currency).get("items", [])

    assert [(i["name"], i["quantity"], i["unit_amount"]["value"]) for i in items] == expected
