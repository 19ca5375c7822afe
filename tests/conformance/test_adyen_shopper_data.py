"""The card form's request and a charge's optional fields match Adyen's OpenAPI document."""

from __future__ import annotations

import json

from openapi_schema_validator import OAS31Validator

from orders.handlers.payment_forms import Browser, OrderDetails
from tests.conformance.test_adyen import load
from tests.orders.handlers.adyen.test_card_form import VISIT, form_of
from tests.orders.handlers.adyen.test_shopper_data import ADDRESS, BUYER, RISK, charge
from tests.support.shops.shop import open_shop


def test_the_requests_of_the_buyers_page_match_the_schemas(stripe):
    shop, api = open_shop("acme", handlers=("adyen",)), load("checkout_v72.json")
    risk = RISK | {"sdkData": "e30="}
    form_of(shop).fields(VISIT)
    methods = shop.provider().requests(path="/v72/paymentMethods")[-1]
    payment = charge(
        shop,
        order=OrderDetails(reference="A-1", buyer=BUYER),
        shipping=ADDRESS | {"name": BUYER["name"]},
        browser=Browser(origin="https://pay.example", ip_address="192.0.2.1", risk=risk),
    )

    for name, document in {
        "PaymentMethodsRequest": json.loads(methods["body"]),
        "PaymentMethodsResponse": json.loads(methods["response"]),
        "PaymentRequest": payment,
    }.items():
        schema = {"$ref": f"#/components/schemas/{name}", "components": api["components"]}
        assert [error.message for error in OAS31Validator(schema).iter_errors(document)] == []
