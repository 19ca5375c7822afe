"""Require, request and decide confirmation intents."""

from django.utils import timezone

from idempotency.responses import Claim
from orders.mandates.confirmations import approve_confirmation, reject_confirmation
from orders.merchants.set_merchant import set_merchant
from tests.support.shops.shop import new_key


def require_confirmations(shop, choice="required"):
    changes = {"confirmations": choice}
    set_merchant(merchant_id=shop.id, changes=changes, actor="system:tests", now=timezone.now())


def post_intent(shop, action, *, key="", role="merchant", token=None, **fields):
    path, body = f"/merchants/{shop.id}/confirmation-intents", {"action": action, **fields}
    return shop.call("POST", path, body, role=role, token=token, key=key or new_key())


def new_intent(shop, action, **fields):
    response = post_intent(shop, action, **fields)
    assert response.status == 201, response.content
    return response.json()["id"]


def read_intent(shop, intent_id):
    return shop.get(f"{{m}}/confirmation-intents/{intent_id}").json()


def decide(shop, intent_id, decision, *, actor="merchant:anna@pages", key="", now=None):
    claim = Claim(
        merchant=shop.id,
        key=key,
        actor=actor,
        fingerprint=decision,
        route=f"{decision}_confirmation",
        subject=intent_id,
        request_id="",
        traceparent="",
    )
    action = {"approve": approve_confirmation, "reject": reject_confirmation}[decision]
    return action(claim=claim, now=now or timezone.now())


def approved(shop, action, **fields):
    """Return the header that spends a new, approved intent."""
    intent_id = new_intent(shop, action, **fields)
    decide(shop, intent_id, "approve")
    return {"Confirmation-Intent-ID": intent_id}


def intents(shop):
    """Return the shop's intents, newest first."""
    return shop.get("{m}/confirmation-intents").json()["data"]


def decide_newest(shop, decision):
    decide(shop, intents(shop)[0]["id"], decision)
