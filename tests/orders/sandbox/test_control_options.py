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


def test_gates_and_the_request_log_count_requests(stripe_account, control):
    control.gate("g")
    control.open_gate("g")
    stripe_account.refund(stripe_account.pay())

    gate = control.call("POST", "gates/g/close")

    assert gate == {"name": "g", "open": False, "waiting": 0, "passed": 2}
    first, second = control.requests(account=stripe_account.key)
    assert second["number"] == first["number"] + 1


def test_refunds_and_disputes_take_a_charge(stripe_account, control):
    charge = stripe_account.pay().latest_charge
    fields = {"charge": charge, "amount": 500, "reason": "duplicate", "metadata": {"by": "Ada"}}

    assert fields.items() <= control.call("POST", "dashboard/refund", fields).items()
    dispute = control.call("POST", "disputes", {"charge": charge, "reason": None})
    assert (dispute["charge"], dispute["reason"]) == (charge, "fraudulent")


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

    def test_can_be_shuffled(self, stripe_account, control, merchant):
        control.hold_webhooks()
        stripe_account.pay()
        in_order = [name for name in stripe_account.event_types() for _ in range(10)]

        merchant.wait_for(control.release_webhooks(order="shuffled", copies=10))

        assert merchant.types() != in_order
        assert sorted(merchant.types()) == sorted(in_order)


class TestForgedEvent:
    def test_is_signed_but_not_recorded(self, stripe_account, control, merchant):
        merchant.statuses.append(202)

        assert control.forge_event(type="refund.failed", object={"id": "re_1"}) == 202

        [event] = merchant.events()
        assert (event.type, event.data.object.id) == ("refund.failed", "re_1")
        assert stripe_account.event_types() == []

    @pytest.mark.parametrize(
        "flaw", [{"secret": "whsec_other"}, {"tampered": True}, {"age_s": 900}, {"signature": "x"}]
    )
    def test_can_fail_verification(self, stripe_account, control, merchant, flaw):
        control.forge_event(account=stripe_account.key, **flaw)

        with pytest.raises(stripe.SignatureVerificationError):
            merchant.events()

    def test_needs_a_url_if_the_account_has_no_endpoint(self, rival, control, merchant):
        with pytest.raises(SandboxError, match="no webhook endpoint"):
            control.forge_event(account=rival.key)
        with pytest.raises(SandboxError, match="could not be delivered"):
            control.forge_event(url="/relative")

        assert control.forge_event(account=rival.key, url=merchant.url, secret=SECRET) == 200
