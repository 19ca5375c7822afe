"""Parameters for creating, updating and confirming payment intents."""

from __future__ import annotations

import pytest

from tests.orders.sandbox.server import (
    RETURN_URL,
    error_of,
)

SHIPPING = {"name": "Zoë", "address": {"line1": "1 Rue Haute", "country": "FR"}}
ALLOWED = "allowed_payment_method_types"


@pytest.mark.parametrize(
    ("changes", "param"),
    [
        ({"description": "x" * 1001}, "description"),
        ({"description": ""}, "description"),
        ({"customer": ""}, "customer"),
        ({"customer": "cus_unknown"}, "customer"),
        ({"shipping": {"name": "Zoë"}}, "shipping[address]"),
        ({"shipping": {"address": {"city": "Lyon"}}}, "shipping[name]"),
        ({"shipping": {**SHIPPING, "name": "x" * 5001}}, "shipping[name]"),
        ({"shipping": {**SHIPPING, "address": {"region": "X"}}}, "shipping[address][region]"),
        (
            {"shipping": {**SHIPPING, "address": {"country": "France"}}},
            "shipping[address][country]",
        ),
        ({"off_session": "yes"}, "off_session"),
        ({"off_session": {"a": "b"}}, "off_session"),
        ({"off_session": True, "confirm": None}, "off_session"),
        ({"return_url": RETURN_URL, "confirm": None}, "return_url"),
        ({"return_url": "/return"}, "return_url"),
        ({"return_url": "https://"}, "return_url"),
        ({"return_url": "https://shop.example/a b"}, "return_url"),
        ({"automatic_payment_methods": {"enabled": True}}, ALLOWED),
        ({"excluded_payment_method_types": ["klarna"]}, ALLOWED),
        ({ALLOWED: ["card", "google_pay"]}, f"{ALLOWED}[1]"),
        ({ALLOWED: ["klarna"]}, "payment_method"),
        (
            {"payment_method": None, "payment_method_data": {"card": {"token": "tok_visa"}}},
            "payment_method_data[card]",
        ),
        ({"expand": ["latest_charge.amount"]}, "expand"),
    ],
)
def test_invalid_parameter_creates_nothing(stripe_account, changes, param):
    assert error_of(400, stripe_account.pay, **changes)["param"] == param
    assert stripe_account.intents() == []
    assert stripe_account.event_types() == []


@pytest.mark.parametrize("currency", ["usd", "inr", "cop", "idr"])
def test_a_cards_maximum_is_twelve_digits(stripe_account, currency):
    assert stripe_account.pay(currency=currency, amount=10**12 - 1).status == "succeeded"
    assert (
        error_of(400, stripe_account.pay, currency=currency, amount=10**12)["code"]
        == "amount_too_large"
    )


def test_description_and_shipping_reach_the_charge(stripe_account):
    charge = stripe_account.charge_of(stripe_account.pay(description="é" * 1000, shipping=SHIPPING))

    assert charge.description == "é" * 1000
    assert (charge.shipping.name, charge.shipping.address.line2) == ("Zoë", None)


def test_create_update_and_confirm_as_separate_requests(stripe_account):
    path = f"payment_intents/{stripe_account.pay(confirm=None, metadata={'a': '1', 'b': '2'}).id}"

    updated = stripe_account.post(
        path, amount=900, metadata={"a": ""}, **{ALLOWED: ["card", "link"]}
    )
    error_of(400, stripe_account.post, path, amount=800, customer="cus_unknown")
    paid = stripe_account.post(
        f"{path}/confirm", amount_to_confirm=900, payment_details={"order_reference": "7"}
    )

    assert (updated["status"], updated["metadata"]) == ("requires_confirmation", {"b": "2"})
    assert (paid["amount_received"], paid["payment_method_types"]) == (900, ["card", "link"])
    assert (
        error_of(400, stripe_account.post, f"{path}/confirm")["code"]
        == "payment_intent_unexpected_state"
    )
    assert (
        error_of(400, stripe_account.post, path, amount=700)["code"]
        == "payment_intent_unexpected_state"
    )


def test_payment_method_types_needs_an_older_api_version(stripe_account):
    params = stripe_account.params(payment_method_types=["card"], **{ALLOWED: None})

    error = error_of(400, stripe_account.post, "payment_intents", **params)
    intent = stripe_account.post("payment_intents", stripe_version="2025-03-31.basil", **params)

    assert error["code"] == "payment_method_types_no_longer_supported"
    assert intent["status"] == "succeeded"
