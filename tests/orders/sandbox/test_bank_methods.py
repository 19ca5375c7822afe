"""Payments and refunds with iDEAL, Bancontact, EPS, Przelewy24, TWINT and BLIK."""

from __future__ import annotations

import pytest
import requests

from orders.sandbox.client import SandboxError
from tests.orders.sandbox.server import (
    BANK_CURRENCIES,
    RETURN_URL,
    StripeAccount,
    error_of,
    running_sandbox,
)
from tests.orders.sandbox.test_three_d_secure import page_url, submit

DAY = 86400
each_method = pytest.mark.parametrize("method", BANK_CURRENCIES)


def read(stripe_account, intent):
    return stripe_account.get(
        f"payment_intents/{intent.id}", expand=["latest_charge.balance_transaction"]
    )


def cancel(stripe_account, intent):
    return stripe_account.post(f"payment_intents/{intent.id}/cancel")


class TestEligibility:
    @pytest.mark.parametrize(
        ("changes", "types"),
        [
            ({"currency": "usd"}, ""),
            ({"currency": "eur"}, "ideal bancontact eps p24"),
            ({"currency": "pln"}, "p24 blik"),
            ({"currency": "chf", "amount": 500_000}, "twint"),
            ({"currency": "chf", "amount": 500_001}, ""),
            ({"currency": "eur", "capture_method": "manual"}, ""),
            ({"currency": "eur", "setup_future_usage": "off_session"}, "ideal bancontact"),
        ],
    )
    def test_drops_incompatible_types(self, stripe_account, changes, types):
        allowed = ["card", *BANK_CURRENCIES]

        intent = stripe_account.pay(allowed_payment_method_types=allowed, **changes)

        assert intent.payment_method_types == ["card", *types.split()]

    def test_rejects_an_incompatible_token(self, stripe_account):
        error = error_of(400, stripe_account.start_at_bank, "ideal", capture_method="manual")

        assert error["code"] == "payment_intent_incompatible_payment_method"

    def test_follows_the_accounts_methods(self, stripe_account, rival, control):
        control.configure_account(stripe_account.key, payment_methods=["eps"])

        error = error_of(400, stripe_account.start_at_bank, "ideal")

        assert error["code"] == "payment_method_unactivated"
        assert stripe_account.start_at_bank("eps").payment_method_types == ["card", "eps"]
        assert rival.start_at_bank("ideal").status == "requires_action"
        with pytest.raises(SandboxError, match="400"):
            control.configure_account(stripe_account.key, payment_methods=["cash"])

    def test_only_a_redirect_needs_a_return_url(self, stripe_account):
        error = error_of(400, stripe_account.start_at_bank, "ideal", return_url=None)
        blik = stripe_account.start_at_bank("blik", return_url=None)

        assert error["param"] == "return_url"
        assert blik.next_action.to_dict() == {"type": "blik_authorize", "blik_authorize": {}}


class TestOutcome:
    @each_method
    def test_approved(self, stripe_account, control, method):
        intent = stripe_account.start_at_bank(method)
        assert control.summary(stripe_account.key).charges == 0

        control.authenticate(intent.id)

        charge = read(stripe_account, intent)["latest_charge"]
        assert (charge["id"][:3], charge["amount_captured"]) == ("py_", 3500)
        assert charge["payment_method_details"].keys() == {"type", method}
        assert charge["balance_transaction"]["type"] == "payment"
        assert stripe_account.event_types()[1:] == [
            "payment_intent.requires_action",
            "charge.succeeded",
            "payment_intent.succeeded",
        ]
        with pytest.raises(SandboxError):
            control.authenticate(intent.id, late=True)

    @pytest.mark.parametrize(
        ("method", "code"),
        [
            ("ideal", "payment_intent_payment_attempt_failed"),
            ("blik", "payment_method_provider_decline"),
        ],
    )
    def test_refused(self, stripe_account, control, method, code):
        intent = control.authenticate(stripe_account.start_at_bank(method).id, succeed=False)

        assert intent["status"] == "requires_payment_method"
        assert intent["last_payment_error"]["code"] == code
        with pytest.raises(SandboxError):
            control.authenticate(intent["id"])

    @pytest.mark.parametrize(
        ("method", "seconds", "code"),
        [
            ("p24", 3600, "payment_intent_payment_attempt_expired"),
            ("blik", 60, "payment_method_provider_timeout"),
        ],
    )
    def test_abandoned(self, stripe_account, control, method, seconds, code):
        intent = stripe_account.start_at_bank(method)

        control.shift_clock(seconds)

        assert "payment_intent.payment_failed" in stripe_account.event_types()
        assert read(stripe_account, intent)["last_payment_error"]["code"] == code

    def test_a_wrong_blik_code_fails_at_once(self, stripe_account):
        token = stripe_account.enter("blik", blik_code="123456", email="invalid_code@example.com")
        params = {"currency": "pln", "allowed_payment_method_types": ["blik"]}

        error = error_of(402, stripe_account.confirm, token["id"], **params)

        assert error["decline_code"] == "code_invalid"

    @pytest.mark.parametrize(
        ("succeed", "status"), [(True, "succeeded"), (False, "requires_payment_method")]
    )
    def test_processing_neither_expires_nor_cancels(self, stripe_account, control, succeed, status):
        intent = stripe_account.start_at_bank("ideal")

        control.authenticate(intent.id, processing=True)
        control.shift_clock(DAY)

        error = error_of(400, cancel, stripe_account, intent)
        assert error["payment_intent"]["status"] == "processing"
        assert control.authenticate(intent.id, succeed=succeed)["status"] == status

    @each_method
    def test_canceled_is_paid_only_late(self, stripe_account, control, method):
        intent = stripe_account.start_at_bank(method)
        assert cancel(stripe_account, intent)["status"] == "canceled"

        with pytest.raises(SandboxError):
            control.authenticate(intent.id)

        assert control.authenticate(intent.id, late=True)["status"] == "succeeded"
        assert control.summary(stripe_account.key).charges == 1


class TestPage:
    @pytest.mark.parametrize(
        ("result", "status"), [("complete", "succeeded"), ("fail", "requires_payment_method")]
    )
    def test_ends_the_payment_once(self, stripe_account, result, status):
        intent = stripe_account.start_at_bank("bancontact")

        page = requests.get(page_url(intent), timeout=30).text
        response = submit(page_url(intent), result)
        submit(page_url(intent), "complete")

        assert all(text in page for text in ("Bancontact", "Authorise payment", "Fail payment"))
        assert response.headers["Location"].startswith(RETURN_URL)
        assert read(stripe_account, intent)["status"] == status

    def test_cannot_pay_a_cancelled_intent(self, stripe_account):
        intent = stripe_account.start_at_bank("ideal")
        cancel(stripe_account, intent)

        reloaded = requests.get(page_url(intent), timeout=30).text
        submit(page_url(intent), "complete")

        assert "Authorise payment" not in reloaded
        assert read(stripe_account, intent)["status"] == "canceled"


class TestRefund:
    @each_method
    def test_is_pending_first(self, stripe_account, control, method):
        control.settings(refund_settles_after_ms=None)
        intent = stripe_account.start_at_bank(method)
        control.authenticate(intent.id)

        refund = stripe_account.refund(intent, 500, expand=["balance_transaction.source"])
        control.provider("stripe", stripe_account.key).settle()

        ended = stripe_account.get(f"refunds/{refund.id}")
        destination = ended["destination_details"]
        assert (refund.id[:4], refund.status, ended["status"]) == ("pyr_", "pending", "succeeded")
        assert refund.balance_transaction.type == "payment_refund"
        assert destination["type"] == method
        assert bool(destination.get(method, {}).get("reference")) == (method in ("p24", "blik"))

    @pytest.mark.parametrize(("method", "days"), [("ideal", 180), ("blik", 396)])
    def test_has_a_time_limit(self, stripe_account, control, method, days):
        intent = stripe_account.start_at_bank(method)
        control.authenticate(intent.id)

        control.shift_clock((days - 1) * DAY)
        stripe_account.refund(intent, 500)
        control.shift_clock(2 * DAY)

        assert error_of(400, stripe_account.refund, intent, 500)["code"] == "charge_not_refundable"


def test_survives_a_restart(tmp_path):
    options = ("--state", str(tmp_path / "state.jsonl"))
    with running_sandbox(tmp_path, *options) as url:
        before = StripeAccount(url)
        token, intent = before.enter()["id"], before.start_at_bank("eps")
        address = page_url(intent).removeprefix(url)

    with running_sandbox(tmp_path, *options) as url:
        after = StripeAccount(url, before.key)
        submit(url + address, "complete")

        assert after.confirm(token).status == "succeeded"
        assert read(after, intent)["latest_charge"]["payment_method_details"]["type"] == "eps"
