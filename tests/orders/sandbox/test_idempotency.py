"""Stripe's v1 idempotency: docs.stripe.com/api/idempotent_requests."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount, at_once, error_body, header


class TestIdempotencyKey:
    def test_replays_the_first_response_byte_for_byte(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        first = stripe_account.pay(key="k")
        retry = stripe_account.pay(key="k")

        assert retry.last_response is not None
        assert first.last_response is not None
        assert retry.last_response.body == first.last_response.body
        assert header(first, "Idempotent-Replayed") is None
        assert header(retry, "Idempotent-Replayed") == "true"
        assert header(retry, "Original-Request") == header(first, "Request-Id")
        assert header(retry, "Request-Id") != header(first, "Request-Id")
        assert control.summary(stripe_account.key).charges == 1

    def test_replays_the_original_state_after_a_change(self, stripe_account: StripeAccount) -> None:
        held = stripe_account.hold(key="k")
        stripe_account.client.v1.payment_intents.capture(held.id)

        assert stripe_account.hold(key="k").status == "requires_capture"

    def test_ignores_parameter_order(self, stripe_account: StripeAccount) -> None:
        params = stripe_account.params()
        backwards = dict(reversed(list(params.items())))
        intents = stripe_account.client.v1.payment_intents
        first = intents.create(params=params, options={"idempotency_key": "k"})
        second = intents.create(params=backwards, options={"idempotency_key": "k"})  # type: ignore[arg-type]

        assert first.id == second.id

    def test_rejects_other_parameters(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        stripe_account.pay(key="k")
        with pytest.raises(stripe.IdempotencyError) as caught:
            stripe_account.pay(key="k", amount=3600)

        assert caught.value.http_status == 400
        assert error_body(caught.value)["type"] == "idempotency_error"
        assert "code" not in error_body(caught.value)
        assert control.summary(stripe_account.key).charges == 1

    def test_rejects_another_endpoint(self, stripe_account: StripeAccount) -> None:
        held = stripe_account.hold(key="k")
        with pytest.raises(stripe.IdempotencyError):
            stripe_account.client.v1.payment_intents.capture(
                held.id, options={"idempotency_key": "k"}
            )

        assert (
            stripe_account.client.v1.payment_intents.retrieve(held.id).status == "requires_capture"
        )

    def test_is_scoped_to_the_account(
        self, stripe_account: StripeAccount, rival: StripeAccount
    ) -> None:
        assert stripe_account.pay(key="k").id != rival.pay(key="k").id

    def test_replays_a_decline(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        codes = []
        for _ in range(2):
            with pytest.raises(stripe.CardError) as caught:
                stripe_account.pay(key="k", payment_method="pm_card_visa_chargeDeclined")
            codes.append(error_body(caught.value)["charge"])

        assert codes[0] == codes[1]
        assert control.summary(stripe_account.key).declined == 1

    def test_replays_an_error_that_followed_the_charge(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("error_after", account=stripe_account.key)
        for _ in range(2):
            with pytest.raises(stripe.APIError) as caught:
                stripe_account.pay(key="k")
            assert caught.value.http_status == 500

        assert [
            request["replayed"] for request in control.requests(account=stripe_account.key)
        ] == [False, True]
        assert control.summary(stripe_account.key).charges == 1

    def test_is_reusable_after_a_validation_error(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError):
            stripe_account.pay(key="k", amount=1)

        assert stripe_account.pay(key="k").status == "succeeded"

    def test_is_reusable_after_a_rate_limit(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("rate_limited", account=stripe_account.key)
        with pytest.raises(stripe.RateLimitError):
            stripe_account.pay(key="k")

        assert stripe_account.pay(key="k").status == "succeeded"

    def test_has_at_most_255_characters(self, stripe_account: StripeAccount) -> None:
        assert stripe_account.pay(key="k" * 255).status == "succeeded"
        with pytest.raises(stripe.InvalidRequestError):
            stripe_account.pay(key="k" * 256)

    def test_expires_after_a_day(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        first = stripe_account.pay(key="k")
        control.shift_clock(24 * 3600 - 60)
        assert stripe_account.pay(key="k").id == first.id
        control.shift_clock(120)
        assert stripe_account.pay(key="k").id != first.id


class TestConcurrentRequests:
    def test_charge_once_for_one_key(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.gate("door", account=stripe_account.key)
        with ThreadPoolExecutor(1) as pool:
            holder = pool.submit(stripe_account.pay, key="k")
            control.waiting_at("door", at_least=1)
            duplicates = at_once(
                *[lambda: StripeAccount(stripe_account.url, stripe_account.key).pay(key="k")] * 9
            )
            control.open_gate("door")
            assert holder.result().status == "succeeded"

        assert [error.http_status for error in duplicates] == [409] * 9
        assert {error_body(error)["code"] for error in duplicates} == {"idempotency_key_in_use"}
        assert {error_body(error)["type"] for error in duplicates} == {"idempotency_error"}
        assert control.summary(stripe_account.key).charges == 1

    def test_charge_once_for_one_key_without_a_gate(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.settings(default_delay_ms=50)
        results = at_once(
            *[lambda: StripeAccount(stripe_account.url, stripe_account.key).pay(key="k")] * 10
        )

        paid = [result for result in results if isinstance(result, stripe.PaymentIntent)]
        assert len({result.id for result in paid}) == 1
        assert all(result.http_status == 409 for result in results if result not in paid)
        assert control.summary(stripe_account.key).charges == 1

    def test_charge_separately_for_different_keys(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        results = at_once(
            *(
                partial(StripeAccount(stripe_account.url, stripe_account.key).pay, key=f"k{number}")
                for number in range(10)
            )
        )

        assert len({result.id for result in results}) == 10
        assert control.summary(stripe_account.key).charges == 10

    def test_with_other_parameters_are_rejected_while_the_key_is_in_use(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.gate("door", account=stripe_account.key)
        with ThreadPoolExecutor(1) as pool:
            holder = pool.submit(stripe_account.pay, key="k")
            control.waiting_at("door", at_least=1)
            with pytest.raises(stripe.IdempotencyError):
                stripe_account.new_client().v1.payment_intents.create(
                    params=stripe_account.params(amount=999), options={"idempotency_key": "k"}
                )
            control.open_gate("door")
            assert holder.result().amount == 3500
