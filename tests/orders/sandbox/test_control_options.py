"""Counters, settings and the less common options of the control API."""

from __future__ import annotations

import time

import pytest
import requests
import stripe

from orders.sandbox.client import SandboxControl, SandboxError
from tests.orders.sandbox.receiver import SECRET, receiver
from tests.orders.sandbox.server import error_of


@pytest.fixture
def merchant(stripe_account, control):
    with receiver() as merchant:
        control.register_webhook(merchant.url, SECRET, account=stripe_account.key)
        yield merchant
        control.remove_webhooks()


def test_summary_counts_keys_replays_and_conflicts(stripe_account, rival, control):
    for key in "aaabc":
        stripe_account.pay(key=key)
    error_of(409, stripe_account.pay, key="d", payment_method="pm_sandbox_in_use")
    rival.pay(key="e")

    summary = control.summary(stripe_account.key)

    assert (summary.idempotency_keys, summary.replays, summary.conflicts) == (3, 2, 1)


def test_key_retention_can_be_shortened(stripe_account, control):
    control.settings(idempotency_keep_s=600)
    with pytest.raises(SandboxError, match="number of seconds"):
        control.settings(idempotency_keep_s=None)
    first = stripe_account.pay(key="k")

    assert stripe_account.pay(key="k").id == first.id
    control.shift_clock(601)
    assert stripe_account.pay(key="k").id != first.id


def test_default_delay_slows_requests(stripe_account, control):
    control.default_delay(100)
    started = time.monotonic()
    stripe_account.get("account")

    assert time.monotonic() - started >= 0.1


def test_client_takes_a_timeout(url):
    with pytest.raises(requests.Timeout):
        SandboxControl(url, timeout=0.05).waiting_at("empty", at_least=1, timeout=5)


class TestFaultForAPaymentMethod:
    def test_follows_the_intent_to_a_named_path(self, stripe_account, control):
        control.fault("error_before", path="/v1/refunds", payment_method="pm_card_amex")

        stripe_account.refund(stripe_account.pay())
        error_of(500, stripe_account.refund, stripe_account.pay(payment_method="pm_card_amex"))

    def test_otherwise_hits_confirmation_but_not_later_requests(self, stripe_account, control):
        unconfirmed, paid = stripe_account.pay(confirm=None), stripe_account.pay()
        control.fault("error_before", payment_method="pm_card_visa", times=None)

        error_of(500, stripe_account.post, f"payment_intents/{unconfirmed.id}/confirm")
        assert stripe_account.refund(paid).amount == stripe_account.charge_of(paid).amount_refunded


class TestWebhooks:
    @pytest.mark.parametrize("parallel", [False, True])
    def test_can_be_lost_and_resent(self, stripe_account, control, merchant, parallel):
        control.hold_webhooks()
        stripe_account.pay()
        assert control.lose_held_webhooks() == 3
        assert not control.webhooks()["holding"]

        event = control.events(stripe_account.key)[-1]
        deliveries = control.resend_event(event["id"], times=2, parallel=parallel)

        assert [delivery["status"] for delivery in deliveries] == [200, 200]
        assert merchant.types() == [event["type"]] * 2


class TestForgedEvent:
    def test_is_signed_but_not_recorded(self, stripe_account, control, merchant):
        merchant.statuses.append(202)

        assert control.forge_event(type="refund.failed", object={"id": "re_1"}) == 202

        [event] = merchant.events()
        assert (event.type, event.data.object.id) == ("refund.failed", "re_1")
        assert stripe_account.event_types() == []

    def test_can_fail_verification(self, stripe_account, control, merchant):
        control.forge_event(account=stripe_account.key, tampered=True)

        with pytest.raises(stripe.SignatureVerificationError):
            merchant.events()

    def test_needs_a_reachable_endpoint(self, rival, control, merchant):
        with pytest.raises(SandboxError, match="no webhook endpoint"):
            control.forge_event(account=rival.key)
        control.register_webhook("/relative", SECRET, account=rival.key)
        with pytest.raises(SandboxError, match="could not be delivered"):
            control.forge_event(account=rival.key)
