"""Verifying and storing Adyen's webhooks."""

from __future__ import annotations

import json
from base64 import b64encode

import pytest

from orders.models import ProviderEvent
from tests.orders.handlers.adyen.support import change_credentials, post, signed_item, webhook

pytestmark = pytest.mark.slow


def stored(shop):
    return ProviderEvent.objects.filter(merchant=shop.id)


def test_a_known_signature_is_accepted(shop):
    key = "44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056"
    change_credentials(shop, merchant_account="DemoShop", hmac_key=key)
    item = {
        "additionalData": {"hmacSignature": "rCxJom5TNwqWQL0i3giwwDHjBji5tBZQVXv2dAtyb+c="},
        "amount": {"currency": "EUR", "value": 1130},
        "eventCode": "AUTHORISATION",
        "merchantAccountCode": "DemoShop",
        "merchantReference": "op_1",
        "originalReference": None,
        "pspReference": "QFQTPCQ8HXSKGK82",
        "success": "true",
    }

    assert post(shop, webhook(item)).status == 200
    assert stored(shop).get().payment == "QFQTPCQ8HXSKGK82"


def test_a_malformed_or_forged_webhook_stores_nothing(shop):
    item = signed_item(shop)
    changes = [
        {"success": "false"},
        {"amount": {"currency": "USD", "value": 1}},
        {"amount": {"currency": "USD", "value": "3500"}},
        {"amount": [1]},
        {"pspReference": 7},
        {"additionalData": "text"},
        {"additionalData": {}},
        {"additionalData": {"hmacSignature": "é"}},
        {"additionalData": {"hmacSignature": ["x"]}},
    ]
    bodies = [b"", b"\xff", b"[]", b"null", b"[" * 5000, b"live=false", webhook(), webhook(None)]
    bodies += [webhook(item, live=[]), *(webhook(item, item | change) for change in changes)]

    assert [post(shop, body).status for body in bodies] == [400] * len(bodies)
    assert not stored(shop).exists()


def test_basic_authentication_is_required_once_configured(shop):
    change_credentials(shop, webhook_username="adyen", webhook_password="secret")
    body = webhook(signed_item(shop))
    wrong, right = (b64encode(login).decode() for login in (b"adyen:guess", b"adyen:secret"))

    assert post(shop, body).status == 400
    assert post(shop, body, Authorization=f"Basic {wrong}").status == 400
    assert post(shop, body, Authorization=f"Basic {right}").status == 200


def test_other_accounts_items_are_acknowledged_but_not_stored(shop):
    assert post(shop, webhook(signed_item(shop, merchantAccountCode="Other"))).status == 200
    assert post(shop, webhook(signed_item(shop), live="true")).status == 200
    assert not stored(shop).exists()


def test_unrelated_and_unknown_events_never_stay_pending(shop):
    codes = ["REFUND", "CHARGEBACK", "CAPTURE_FAILED", "NOTIFICATION_OF_FRAUD", "NEW_EVENT"]
    items = [signed_item(shop, eventCode=code, originalReference=f"P{code}") for code in codes]
    fraction = {"currency": "CLP", "value": 150}
    items.append(signed_item(shop, eventCode="REFUND", pspReference="R", amount=fraction))

    assert post(shop, webhook(*items)).status == 200
    shop.apply_due_events()

    assert stored(shop).exclude(processed_at=None).count() == 6


def test_a_duplicate_with_another_date_is_stored_once(shop):
    for day in (1, 2):
        post(shop, webhook(signed_item(shop, eventDate=f"2026-07-0{day}T12:00:00+02:00")))

    assert stored(shop).count() == 1


def test_evidence_holds_no_card_or_buyer_data(shop):
    extra = {"shopperEmail": "ada@example.com", "expiryDate": "03/2030", "cardSummary": "4" * 16}
    item = signed_item(shop, reason="065696:1111:03/2030", additionalData=extra)
    post(shop, webhook(item))

    evidence = json.dumps(stored(shop).get().evidence)
    for secret in (*item["additionalData"].values(), "065696"):
        assert secret not in evidence
