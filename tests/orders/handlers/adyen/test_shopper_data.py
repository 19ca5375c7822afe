"""The buyer, addresses, order reference and risk data that a charge sends to Adyen."""

from __future__ import annotations

import json
from datetime import timedelta

import pytest

from orders.handlers.base import ChargeRequest, Result
from orders.handlers.payment_forms import Browser, OrderDetails
from tests.orders.handlers.adyen.support import handler_of
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

BUYER = {"email": "ada@example.com", "name": "Ada King Lovelace", "phone": "+1 (503) 555-0100"}
ADDRESS = {"line1": "12 Mill Lane", "city": "Portland", "postal_code": "97204-1234"}
ADDRESS |= {"state": "Oregon", "country": "US"}
BROWSER_INFO = {
    "acceptHeader": "*/*", "colorDepth": 24, "javaEnabled": False, "language": "en-US",
    "screenHeight": 844, "screenWidth": 390, "timeZoneOffset": -60, "userAgent": "Mozilla/5.0",
}  # fmt: skip
BILLING = {"street": "Damrak", "houseNumberOrName": "1", "postalCode": "1012 LG"}
BILLING |= {"city": "Amsterdam", "country": "NL"}
RISK = {"browserInfo": BROWSER_INFO, "riskData": {"clientData": "e30="}, "billingAddress": BILLING}
ALWAYS = {"amount", "captureDelayHours", "merchantAccount", "metadata", "paymentMethod"}
ALWAYS |= {"reference", "returnUrl"}


def last_body(shop):
    return json.loads(shop.provider().requests(kind="charge")[-1]["body"])


def charge(shop, **fields):
    """Make a successful charge, and return its request's body."""
    request = ChargeRequest(
        handler_key=new_key(),
        amount=3500,
        currency="usd",
        capture=True,
        metadata={"sarvex_operation": f"op_{'1' * 32}"},
        begin_within=timedelta(seconds=30),
        **{"token": shop.token(), "order": OrderDetails(reference="A-1"), **fields},
    )
    assert handler_of(shop).charge(request).result is Result.SUCCEEDED
    return last_body(shop)


def test_an_agents_charge_has_the_order_and_its_components_risk_data(shop):
    card = json.loads(shop.token()) | {"sdkData": "e30="}
    state = {**RISK, "paymentMethod": card, "shopperIP": "192.0.2.1"}
    state["riskData"] = {"clientData": "e30=", "fraudOffset": -100}
    checkout = shop.checkout(
        buyer=BUYER, shipping_address=ADDRESS, metadata={"merchant_order_id": "A-1"}
    )

    assert shop.complete(checkout, new_key(), json.dumps(state)).status == 200

    body = last_body(shop)
    assert body["paymentMethod"] == card
    assert {name: body[name] for name in body.keys() - ALWAYS} == RISK | {
        "merchantOrderReference": "A-1",
        "shopperEmail": "ada@example.com",
        "shopperName": {"firstName": "Ada King", "lastName": "Lovelace"},
        "telephoneNumber": "+15035550100",
        "deliveryAddress": {
            "firstName": "Ada King", "lastName": "Lovelace", "street": "Mill Lane",
            "houseNumberOrName": "12", "city": "Portland", "stateOrProvince": "OR",
            "postalCode": "97204", "country": "US",
        },
    }  # fmt: skip
    # The retry of an earlier release's attempt must not change.
    assert charge(shop, token=json.dumps(state), order=None, shipping=ADDRESS).keys() == ALWAYS


def test_a_charge_from_the_page_has_the_browsers_data(shop):
    risk = RISK | {"sdkData": "e30=", "billingAddress": BILLING | {"stateOrProvince": "N/A"}}
    browser = Browser(origin="https://pay.example", ip_address="2001:db8::1", risk=risk)
    shipping = {"line1": "Damrak 1", "city": "Amsterdam", "postal_code": "1012 LG", "country": "NL"}

    body = charge(shop, browser=browser, shipping=shipping | {"state": "Noord-Holland"})

    assert {name: body[name] for name in RISK} == RISK
    assert (body["shopperIP"], body["paymentMethod"]["sdkData"]) == ("2001:db8::1", "e30=")
    assert body["deliveryAddress"] == BILLING


def test_invalid_values_are_omitted_and_the_charge_succeeds(shop):
    def browser(ip_address="", **risk):
        return {"browser": Browser(origin="https://pay.example", ip_address=ip_address, risk=risk)}

    def buyer(**values):
        return {"order": OrderDetails(reference="A-1", buyer=values)}

    for name, fields in [
        ("shopperEmail", buyer(email="zoë..@example")),
        ("shopperName", buyer(name="Cher")),
        ("shopperName", buyer(name=f"Ada {'x' * 81}")),
        ("telephoneNumber", buyer(phone="555-0100 ext. 2")),
        ("deliveryAddress", {"shipping": ADDRESS | {"state": "XX"}}),
        ("deliveryAddress", {"shipping": ADDRESS | {"country": "UK"}}),
        ("deliveryAddress", {"shipping": ADDRESS | {"country": "DE", "postal_code": ""}}),
        ("billingAddress", browser(billing=ADDRESS | {"line1": 12, "country": ["US"]})),
        ("billingAddress", browser(billing="Damrak 1")),
        ("billingAddress", browser(billingAddress=BILLING | {"country": ["NL"]})),
        ("billingAddress", browser(billingAddress="Damrak 1")),
        ("browserInfo", browser(browserInfo=BROWSER_INFO | {"screenWidth": 2**31})),
        ("browserInfo", browser(browserInfo={"userAgent": "Mozilla/5.0"})),
        ("riskData", browser(riskData={"clientData": "A" * 5004})),
        ("sdkData", browser(sdkData="not JSON")),
        ("shopperIP", browser("unknown")),
    ]:
        body = charge(shop, **fields)
        assert name not in body | body["paymentMethod"], fields
        assert body["merchantOrderReference"] == "A-1"
