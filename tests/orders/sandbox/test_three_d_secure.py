"""3-D Secure challenges, through the control route and the page."""

from __future__ import annotations

import pytest
import requests

from orders.sandbox.client import SandboxError
from tests.orders.sandbox.server import (
    RETURN_URL,
    error_of,
)


def page_url(intent):
    return intent["next_action"]["redirect_to_url"]["url"]


def submit(url, result):
    return requests.post(url, {"result": result}, allow_redirects=False, timeout=30)


class TestChallenge:
    def test_waits_without_a_charge(self, stripe_account, control):
        intent = stripe_account.challenge()

        assert intent["status"] == "requires_action"
        assert intent["next_action"]["redirect_to_url"]["return_url"] == RETURN_URL
        assert stripe_account.event_types() == [
            "payment_intent.created",
            "payment_intent.requires_action",
        ]
        assert control.summary(stripe_account.key).charges == 0

    def test_needs_the_browser_sdk_without_a_return_url(self, stripe_account):
        assert stripe_account.challenge(return_url=None)["next_action"]["type"] == "use_stripe_sdk"

    @pytest.mark.parametrize(
        ("param", "decline_code"),
        [
            ("off_session", "authentication_required"),
            ("error_on_requires_action", "authentication_not_handled"),
        ],
    )
    def test_is_a_decline_without_the_buyer(self, stripe_account, control, param, decline_code):
        error = error_of(402, stripe_account.challenge, **{param: True})

        assert (error["code"], error["decline_code"]) == ("authentication_required", decline_code)
        assert error["payment_intent"]["status"] == "requires_payment_method"
        with pytest.raises(SandboxError, match="no challenge"):
            control.authenticate(error["payment_intent"]["id"])

    @pytest.mark.parametrize(
        ("capture", "status"), [("automatic", "succeeded"), ("manual", "requires_capture")]
    )
    def test_pays_once(self, stripe_account, control, capture, status):
        intent = control.authenticate(stripe_account.challenge(capture_method=capture)["id"])

        assert (intent["status"], intent["next_action"]) == (status, None)
        with pytest.raises(SandboxError, match=status):
            control.authenticate(intent["id"])
        assert control.summary(stripe_account.key).charges == 1

    def test_can_still_pay_after_a_failure(self, stripe_account, control):
        method = control.payment_method(stripe_account.key, "pm_card_authenticationRequired")
        failed = control.authenticate(
            stripe_account.challenge(payment_method=method)["id"], succeed=False
        )

        assert (failed["status"], failed["payment_method"]) == ("requires_payment_method", None)
        assert failed["last_payment_error"]["code"] == "payment_intent_authentication_failure"
        assert stripe_account.event_types()[-1] == "payment_intent.payment_failed"
        paid = control.authenticate(failed["id"])
        assert (paid["status"], paid["last_payment_error"]) == ("succeeded", None)

    def test_can_end_in_a_decline(self, stripe_account, control):
        intent = stripe_account.challenge(
            payment_method="pm_card_threeDSecureRequiredChargeDeclined"
        )

        assert control.authenticate(intent["id"])["last_payment_error"]["code"] == "card_declined"
        assert control.summary(stripe_account.key).charges == 0

    def test_cannot_pay_after_a_cancel(self, stripe_account, control):
        intent = stripe_account.challenge()
        canceled = stripe_account.post(
            f"payment_intents/{intent['id']}/cancel", cancellation_reason="abandoned"
        )

        assert (canceled["cancellation_reason"], canceled["next_action"]) == ("abandoned", None)
        with pytest.raises(SandboxError, match="canceled"):
            control.authenticate(intent["id"])
        assert submit(page_url(intent), "complete").status_code == 303
        assert "has ended" in requests.get(page_url(intent), timeout=30).text
        assert control.summary(stripe_account.key).charges == 0

    def test_cannot_be_canceled_once_paid(self, stripe_account, control):
        intent = control.authenticate(stripe_account.challenge()["id"])

        error = error_of(400, stripe_account.post, f"payment_intents/{intent['id']}/cancel")

        assert error["code"] == "payment_intent_unexpected_state"


class TestChallengePage:
    @pytest.mark.parametrize(
        ("result", "status"), [("complete", "succeeded"), ("fail", "requires_payment_method")]
    )
    def test_redirects_with_stripes_query(self, stripe_account, result, status):
        intent = stripe_account.challenge(return_url=f"{RETURN_URL}?cart=7#top")

        response = submit(page_url(intent), result)

        assert response.headers["Location"] == (
            f"{RETURN_URL}?cart=7&payment_intent={intent['id']}"
            f"&payment_intent_client_secret={intent['client_secret']}#top"
        )
        assert stripe_account.get(f"payment_intents/{intent['id']}")["status"] == status

    def test_shows_the_description_as_text(self, stripe_account):
        page = requests.get(
            page_url(stripe_account.challenge(description="<b>{Tea}")), timeout=30
        ).text

        assert "&lt;b&gt;{Tea}" in page
        assert "Complete authentication" in page
        assert "Fail authentication" in page

    def test_rejects_a_truncated_link_and_an_unknown_result(self, stripe_account):
        url = page_url(stripe_account.challenge())

        assert submit(url[:-1], "complete").status_code == 404
        assert submit(url, "maybe").status_code == 400
        assert stripe_account.intents()[0].status == "requires_action"
