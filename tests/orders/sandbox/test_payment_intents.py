"""Payment intents: fields, statuses and errors."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest
import stripe
from stripe import api_version

from orders.handlers.stripe.client import client_for
from orders.sandbox.client import SandboxControl
from orders.sandbox.stripe.accounts import API_VERSION
from tests.orders.sandbox.server import StripeAccount, at_once, error_body, header


def test_sarvex_requests_the_version_that_is_simulated(stripe):
    response = client_for("sk_test_version", stripe.base_url).v1.payment_intents.list()

    assert header(response, "Stripe-Version") == API_VERSION


class TestPayment:
    def test_succeeds_with_an_ordinary_card(self, stripe_account: StripeAccount) -> None:
        paid = stripe_account.pay(metadata={"sarvex_order": "o1"})

        assert paid.id.startswith("pi_")
        assert (paid.status, paid.amount, paid.amount_received) == ("succeeded", 3500, 3500)
        assert paid.metadata["sarvex_order"] == "o1"
        assert str(paid.latest_charge).startswith("ch_")
        assert str(header(paid, "Request-Id")).startswith("req_")
        assert header(paid, "Stripe-Version") == api_version
        assert (
            stripe_account.client.v1.payment_intents.retrieve(paid.id).to_dict() == paid.to_dict()
        )

    @pytest.mark.parametrize(
        "card", ["pm_card_visa", "pm_card_mastercard", "pm_card_amex", "pm_card_visa_debit"]
    )
    def test_succeeds_with_cards_of_every_brand(
        self, stripe_account: StripeAccount, card: str
    ) -> None:
        assert stripe_account.pay(payment_method=card).status == "succeeded"

    def test_expands_its_charge(self, stripe_account: StripeAccount) -> None:
        charge = stripe_account.charge_of(stripe_account.pay())

        assert (charge.object, charge.paid, charge.captured) == ("charge", True, True)

    def test_may_be_left_unconfirmed(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        draft = stripe_account.pay(confirm=None, payment_method=None)

        assert draft.status == "requires_payment_method"
        assert control.summary(stripe_account.key).charges == 0


DECLINES = [
    ("pm_card_chargeDeclined", "card_declined", "generic_decline"),
    ("pm_card_visa_chargeDeclined", "card_declined", "generic_decline"),
    ("pm_card_visa_chargeDeclinedInsufficientFunds", "card_declined", "insufficient_funds"),
    ("pm_card_chargeDeclinedInsufficientFunds", "card_declined", "insufficient_funds"),
    ("pm_card_visa_chargeDeclinedLostCard", "card_declined", "lost_card"),
    ("pm_card_visa_chargeDeclinedStolenCard", "card_declined", "stolen_card"),
    ("pm_card_chargeDeclinedExpiredCard", "expired_card", "expired_card"),
    ("pm_card_chargeDeclinedIncorrectCvc", "incorrect_cvc", "incorrect_cvc"),
    ("pm_card_chargeDeclinedProcessingError", "processing_error", "processing_error"),
]


class TestDecline:
    @pytest.mark.parametrize(("card", "code", "decline_code"), DECLINES)
    def test_has_the_error_and_decline_codes(
        self, stripe_account: StripeAccount, card: str, code: str, decline_code: str
    ) -> None:
        with pytest.raises(stripe.CardError) as caught:
            stripe_account.pay(payment_method=card)

        error = error_body(caught.value)
        assert (caught.value.http_status, error["type"]) == (402, "card_error")
        assert (error["code"], error["decline_code"]) == (code, decline_code)
        assert error["payment_intent"]["status"] == "requires_payment_method"
        assert error["payment_intent"]["last_payment_error"]["code"] == code

    def test_is_counted_and_charges_nothing(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        with pytest.raises(stripe.CardError):
            stripe_account.pay(payment_method="pm_card_visa_chargeDeclined")

        summary = control.summary(stripe_account.key)
        assert (summary.charges, summary.declined, summary.payment_intents) == (0, 1, 1)


INVALID_PARAMS: list[tuple[dict[str, Any], str, str | None]] = [
    ({"amount": None}, "amount", "parameter_missing"),
    ({"currency": None}, "currency", "parameter_missing"),
    ({"payment_method": None}, "payment_method", "parameter_missing"),
    ({"amount": 49}, "amount", "amount_too_small"),
    ({"amount": 10**12}, "amount", "amount_too_large"),
    ({"amount": 0}, "amount", "parameter_invalid_integer"),
    ({"amount": -5}, "amount", "parameter_invalid_integer"),
    ({"amount": "12.5"}, "amount", "parameter_invalid_integer"),
    ({"amount": "²"}, "amount", "parameter_invalid_integer"),
    ({"currency": "zzz"}, "currency", None),
    ({"currency": "gbp", "amount": 29}, "amount", "amount_too_small"),
    ({"currency": "kwd", "amount": 5124}, "amount", None),
    ({"currency": "isk", "amount": 550}, "amount", None),
    ({"amuont": 3500}, "amuont", "parameter_unknown"),
    ({"payment_method": "pm_nobody"}, "payment_method", "resource_missing"),
    ({"capture_method": "later"}, "capture_method", None),
    ({"confirm": "yes"}, "confirm", None),
    ({"metadata": {"k" * 41: "v"}}, f"metadata[{'k' * 41}]", None),
    ({"metadata": {"k": "v" * 501}}, "metadata[k]", None),
    ({"metadata": {f"k{n}": "v" for n in range(51)}}, "metadata", None),
]


class TestValidation:
    @pytest.mark.parametrize(("changes", "param", "code"), INVALID_PARAMS)
    def test_names_the_invalid_parameter_and_creates_nothing(
        self,
        stripe_account: StripeAccount,
        control: SandboxControl,
        changes: dict[str, Any],
        param: str,
        code: str | None,
    ) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.pay(**changes)

        assert caught.value.http_status == 400
        assert (caught.value.param, caught.value.code) == (param, code)
        assert error_body(caught.value)["type"] == "invalid_request_error"
        assert control.summary(stripe_account.key).payment_intents == 0

    def test_accepts_boundary_values(self, stripe_account: StripeAccount) -> None:
        metadata = {f"{n:040}": "v" * 500 for n in range(50)}
        assert stripe_account.pay(amount=50, metadata=metadata).metadata.to_dict() == metadata
        assert stripe_account.pay(amount=5120, currency="kwd").amount == 5120
        assert stripe_account.pay(amount=50, currency="jpy").currency == "jpy"

    def test_requires_a_return_url_if_redirects_are_possible(
        self, stripe_account: StripeAccount
    ) -> None:
        with pytest.raises(stripe.InvalidRequestError, match="return_url"):
            stripe_account.pay(allowed_payment_method_types=None)

    def test_unknown_url_returns_404(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.invoices.create()
        assert caught.value.http_status == 404


class TestAuthorisation:
    def test_is_captured_in_full(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        held = stripe_account.hold()
        assert (held.status, held.amount_capturable) == ("requires_capture", 3500)
        assert control.summary(stripe_account.key).authorized == 1

        captured = stripe_account.client.v1.payment_intents.capture(held.id)
        assert (captured.status, captured.amount_received, captured.amount_capturable) == (
            "succeeded", 3500, 0,
        )  # fmt: skip

    def test_partial_capture_releases_the_remainder(self, stripe_account: StripeAccount) -> None:
        held = stripe_account.hold()
        captured = stripe_account.client.v1.payment_intents.capture(
            held.id, params={"amount_to_capture": 3000}
        )

        assert (captured.amount, captured.amount_received, captured.amount_capturable) == (
            3500,
            3000,
            0,
        )
        assert stripe_account.refund(captured).amount == 3000

    def test_rejects_a_capture_above_its_amount(self, stripe_account: StripeAccount) -> None:
        held = stripe_account.hold()
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.capture(
                held.id, params={"amount_to_capture": 3501}
            )
        assert caught.value.code == "amount_too_large"

    def test_is_captured_once(self, stripe_account: StripeAccount, control: SandboxControl) -> None:
        held = stripe_account.hold()
        stripe_account.client.v1.payment_intents.capture(held.id)
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.capture(held.id)

        assert caught.value.code == "payment_intent_unexpected_state"
        assert error_body(caught.value)["payment_intent"]["status"] == "succeeded"
        assert control.summary(stripe_account.key).amount_captured == 3500

    def test_is_released_by_cancelling(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        held = stripe_account.hold()
        assert stripe_account.client.v1.payment_intents.cancel(held.id).status == "canceled"
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.capture(held.id)
        assert caught.value.code == "payment_intent_unexpected_state"
        summary = control.summary(stripe_account.key)
        assert (summary.authorized, summary.amount_captured, summary.refunds) == (0, 0, 0)

    def test_cannot_be_cancelled_after_capture(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.cancel(stripe_account.pay().id)
        assert caught.value.code == "payment_intent_unexpected_state"

    def test_expires_after_seven_days(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        held = stripe_account.hold()
        control.shift_clock(7 * 86400 + 1)

        expired = stripe_account.client.v1.payment_intents.retrieve(held.id)
        assert (expired.status, expired.cancellation_reason) == ("canceled", "automatic")

    def test_can_expire_before_stripe_cancels_the_intent(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        held = stripe_account.hold()
        control.expire(held.id, canceled=False)
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.capture(held.id)
        assert caught.value.code == "charge_expired_for_capture"

    def test_concurrent_captures_and_cancellations_have_one_winner(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        for _ in range(10):
            held = stripe_account.hold()
            results = at_once(
                *(
                    partial(capture_or_cancel, held.id, stripe_account, number)
                    for number in range(4)
                )
            )
            winners = [result for result in results if isinstance(result, stripe.PaymentIntent)]
            assert len(winners) == 1
            current = stripe_account.client.v1.payment_intents.retrieve(held.id)
            assert current.status == winners[0].status
            assert current.amount_received == (3500 if current.status == "succeeded" else 0)


def capture_or_cancel(
    intent: str, stripe_account: StripeAccount, number: int
) -> stripe.PaymentIntent:
    intents = stripe_account.new_client().v1.payment_intents
    return intents.cancel(intent) if number % 2 else intents.capture(intent)
