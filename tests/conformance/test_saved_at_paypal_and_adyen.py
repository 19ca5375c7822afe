"""Saving a method, charging it and removing it match PayPal's and Adyen's OpenAPI documents."""

from __future__ import annotations

import json
import re

import pytest
from openapi_core import Config, OpenAPI
from openapi_core.testing import MockRequest, MockResponse
from paypalserversdk.models.paypal_wallet_customer_request import PaypalWalletCustomerRequest
from paypalserversdk.models.paypal_wallet_stored_credential import PaypalWalletStoredCredential
from paypalserversdk.models.usage_pattern import UsagePattern

from orders.handlers.registry import handler_for
from orders.handlers.vaults import SavedMethod
from orders.models import Merchant
from tests.conformance.test_adyen import HOST, load
from tests.conformance.test_paypal import exchanges, schemas  # noqa: F401 (a fixture)
from tests.orders.management.probes.probing import probe
from tests.orders.management.probes.test_paypal import approve
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.shops.shop import open_shop


def use_saved_methods(handler):
    shop = stocked(open_shop("acme", handlers=(handler,)))
    for behaviour in ("challenge_later", "decline_later", "succeed"):
        assistant = Assistant.of(shop, host=f"{behaviour.replace('_', '-')}.example")
        consent = assistant.grant(behaviour=behaviour)
        assistant.pay_saved(assistant.new_cart(3))
    vault = handler_for(handler, Merchant.objects.get(id=shop.id)).vault()
    vault.remove(SavedMethod(token=consent.token, customer=consent.customer))
    assistant.pay_saved(assistant.new_cart(2))
    return shop


def without_merchant_customer(text):
    """The OpenAPI documents are older than this field too."""
    assert PaypalWalletCustomerRequest(merchant_customer_id="id")
    return re.sub(r', ?"merchant_customer_id": ?"\w+"', "", text)


def without_stored_credential(entry):
    """The OpenAPI document is older than this field, so the SDK's model checks it."""
    if "stored_credential" not in entry["body"]:
        return entry
    body = json.loads(entry["body"])
    credential = body["payment_source"]["paypal"].pop("stored_credential")
    model = PaypalWalletStoredCredential.from_dictionary(credential)
    assert credential == {name: getattr(model, name) for name in credential}
    assert model.usage_pattern == UsagePattern.UNSCHEDULED_PREPAID
    return entry | {"body": json.dumps(body)}


def checked_routes(shop, documents):
    entries = [entry for entry in exchanges(shop) if entry["path"].startswith("/v")]
    for entry in entries:
        entry |= {name: without_merchant_customer(entry[name]) for name in ("body", "response")}
    return {documents.check_exchange(without_stored_credential(entry)) for entry in entries}


@pytest.mark.usefixtures("stripe")
def test_paypal(schemas):  # noqa: F811
    shop = use_saved_methods("paypal")

    routes = checked_routes(shop, schemas)

    assert {route for route in routes if not route.startswith("GET")} == {
        "POST /v2/checkout/orders 201",
        "PATCH /v2/checkout/orders/{id} 204",
        "POST /v2/checkout/orders/{id}/capture 201",
        "POST /v2/checkout/orders/{id}/capture 403",
        "POST /v2/checkout/orders/{id}/capture 422",
        "DELETE /v3/vault/payment-tokens/{id} 204",
    }
    event = next(event for event in shop.provider().events() if event.type.startswith("VAULT."))
    schemas.check_event(json.loads(without_merchant_customer(event.body.decode())))


@pytest.mark.usefixtures("stripe")
def test_paypals_probes(schemas):  # noqa: F811
    shop = open_shop("acme", handlers=("paypal",))
    probe(shop, "--only=decline", "--only=find_wallet", person=approve)

    assert checked_routes(shop, schemas) >= {
        "POST /v2/checkout/orders/{id}/confirm-payment-source 200",
        "GET /v3/vault/payment-tokens 200",
    }


@pytest.mark.usefixtures("stripe")
def test_adyen():
    api = OpenAPI.from_dict(load("checkout_v72.json"), config=Config(spec_validator_cls=None))
    entries = use_saved_methods("adyen").provider().requests()
    seen = set()

    for entry in (entry for entry in entries if entry["path"].startswith("/v72/")):
        request = MockRequest(
            HOST,
            entry["method"].lower(),
            entry["path"],
            args=entry["params"],
            data=entry["body"].encode() or None,
            headers={"X-API-Key": "masked", **entry["headers"]},
        )
        api.validate_request(request)
        response = MockResponse((entry["response"] or "").encode(), status_code=entry["status"])
        api.validate_response(request, response)
        seen.add((entry["method"], entry["path"].split("/")[2], entry["status"]))

    assert seen >= {
        ("GET", "storedPaymentMethods", 200),
        ("DELETE", "storedPaymentMethods", 204),
        ("POST", "payments", 200),
        ("POST", "payments", 422),
    }
