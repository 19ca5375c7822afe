"""The Python client verifies what the Standard Webhooks library signs."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

import pytest
from standardwebhooks import Webhook

from sarvex_sdk import SignatureVerificationError, construct_event

SECRET, OLD_SECRET = "whsec_" + "QUJD" * 8, "whsec_" + "WFla" * 8
ORDER = {"object": "order", "order_id": "o1", "buyer": {"name": "Zoë"}}
BODY = json.dumps({"type": "sync.order.created", "data": ORDER}, ensure_ascii=False)


def signed(*secrets, age=0):
    sent_at = datetime.now(UTC) - timedelta(seconds=age)
    return {
        "Webhook-Id": "evt_1",
        "Webhook-Timestamp": str(int(sent_at.timestamp())),
        "Webhook-Signature": " ".join(Webhook(s).sign("evt_1", sent_at, BODY) for s in secrets),
    }


@pytest.mark.parametrize("secret", [SECRET, OLD_SECRET, f"{SECRET}\n"])
@pytest.mark.parametrize("body", [BODY, BODY.encode()])
def test_returns_the_event_during_a_rotation(body, secret):
    event = construct_event(body, signed(SECRET, OLD_SECRET), secret)

    assert (event.id, event.type, event.data.buyer.name) == ("evt_1", "sync.order.created", "Zoë")


@pytest.mark.parametrize(
    ("body", "headers"),
    [
        (BODY.replace("o1", "o2"), lambda: signed(SECRET)),
        (BODY, lambda: signed(OLD_SECRET)),
        (BODY, lambda: signed(SECRET, age=600)),
        (BODY, lambda: signed(SECRET, age=-600)),
        (BODY, lambda: signed(SECRET) | {"Webhook-Id": "evt_2"}),
        (BODY, lambda: signed(SECRET) | {"Webhook-Timestamp": "soon"}),
        (BODY, lambda: signed(SECRET) | {"Webhook-Signature": "v1,é"}),
        (BODY, dict),
    ],
)
def test_rejects_any_other_request(body, headers):
    with pytest.raises(SignatureVerificationError):
        construct_event(body, headers(), SECRET)


@pytest.mark.parametrize("secret", ["", "whsec_"])
def test_refuses_an_empty_secret(secret):
    with pytest.raises(ValueError, match="secret"):
        construct_event(BODY, signed(SECRET), secret)
