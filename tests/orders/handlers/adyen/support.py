"""Shortcuts for the Adyen tests."""

from __future__ import annotations

import json

import requests
from Adyen.util import generate_notification_sig

from orders.clock import database_now
from orders.handlers.adyen.tokens import TEST_CARD
from orders.handlers.registry import handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Merchant, Operation
from orders.payments import look_up as reconcile
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key

PAST_THE_WEBHOOK_DELAY = 15 * 60
DETAILS = "/v72/payments/details"
RETURN_URL = "http://127.0.0.1:1/done?cart=7"


def handler_of(shop):
    return handler_for("adyen", Merchant.objects.get(id=shop.id))


def change_credentials(shop, **changes):
    values = {**shop.provider().credentials(), **changes}
    save_credentials(merchant_id=shop.id, handler="adyen", values=values)


def last_operation(shop):
    return Operation.objects.filter(merchant=shop.id).latest("created_at")


def look_up(shop, *, after=0):
    """Look the newest operation up, some seconds later, and return it."""
    shop.let_time_pass(after)
    reconcile.look_up(last_operation(shop).id, actor="system:tests", now=database_now())
    return last_operation(shop)


def unknown_charge(shop, fault="drop_after", behaviour="succeed", **checkout):
    """Pay a new checkout without getting Adyen's response, and return the checkout's id."""
    checkout_id = shop.checkout(**checkout)
    shop.provider().fault(fault, kind="charge")
    assert shop.complete(checkout_id, new_key(), shop.token(behaviour)).status == 202
    return checkout_id


def challenge_payment():
    token = TEST_CARD.replace("4111111111111111", "4212345678901237")
    return {"handler": "adyen", "token": token, "return_url": RETURN_URL}


def answer_challenge(url, result="complete"):
    """Press a button on the simulator's challenge page, and return where it sends the buyer."""
    response = requests.post(url, {"result": result}, allow_redirects=False, timeout=TEST_TIMEOUT)
    return response.headers["Location"]


def payment_of(shop, order_id):
    return shop.order(order_id)["payment"]["reference"]


def deliver(shop, *types):
    """Deliver the undelivered webhooks of these types, in this order."""
    events = shop.provider().events()
    for event_type in types:
        found = [
            e for e in events if e.type == event_type and ("adyen", e.id) not in shop.delivered
        ]
        assert found, f"Adyen sent no {event_type}"
        for event in found:
            shop.delivered.add(("adyen", event.id))
            assert shop.deliver(event).status == 200


def lose_webhooks(shop):
    shop.delivered.update(("adyen", event.id) for event in shop.provider().events())


def signed_item(shop, **fields):
    """Return a notification item, signed by Adyen's SDK with the merchant's key."""
    credentials = shop.provider().credentials()
    item = {
        "amount": {"currency": "USD", "value": 3500},
        "eventCode": "AUTHORISATION",
        "eventDate": "2026-07-01T12:00:00+02:00",
        "merchantAccountCode": credentials["merchant_account"],
        "merchantReference": "Order 17",
        "pspReference": "QFQTPCQ8HXSKGK82",
        "success": "true",
        **fields,
    }
    signature = generate_notification_sig(item, credentials["hmac_key"]).decode()
    extra = {**item.get("additionalData", {}), "hmacSignature": signature}
    return {**item, "additionalData": extra}


def webhook(*items, live="false"):
    entries = [{"NotificationRequestItem": item} for item in items]
    return json.dumps({"live": live, "notificationItems": entries}).encode()


def post(shop, body, **headers):
    return shop.call("POST", f"/handlers/adyen/{shop.id}/events", raw=body, headers=headers)
