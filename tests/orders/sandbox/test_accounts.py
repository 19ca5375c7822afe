"""Authentication, account isolation and request encoding."""

from __future__ import annotations

import pytest
import requests
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount, error_body
from tests.support.runner.timeouts import TEST_TIMEOUT


class TestAccount:
    def test_is_isolated_from_other_accounts(
        self, stripe_account: StripeAccount, rival: StripeAccount
    ) -> None:
        paid, held = stripe_account.pay(), stripe_account.hold()
        refund = stripe_account.refund(paid, 100)
        rival_api = rival.client.v1
        for call in (
            lambda: rival_api.payment_intents.retrieve(paid.id),
            lambda: rival_api.payment_intents.capture(held.id),
            lambda: rival_api.payment_intents.cancel(held.id),
            lambda: rival_api.refunds.create(params={"payment_intent": paid.id}),
            lambda: rival_api.refunds.retrieve(refund.id),
        ):
            with pytest.raises(stripe.InvalidRequestError) as caught:
                call()
            assert (caught.value.http_status, caught.value.code) == (404, "resource_missing")
        assert rival.intents() == []
        assert (
            stripe_account.client.v1.payment_intents.retrieve(held.id).status == "requires_capture"
        )

    def test_reset_leaves_other_accounts_unchanged(
        self, stripe_account: StripeAccount, rival: StripeAccount, control: SandboxControl
    ) -> None:
        stripe_account.pay()
        rival.pay()
        control.reset(stripe_account.key)
        assert (len(stripe_account.intents()), len(rival.intents())) == (0, 1)

    def test_is_the_same_after_a_key_rotation(
        self, stripe_account: StripeAccount, rival: StripeAccount
    ) -> None:
        def account_id(caller: StripeAccount) -> str:
            return caller.client.v1.accounts.retrieve_current().id

        paid, rolled = (
            stripe_account.pay(),
            StripeAccount(stripe_account.url, f"{stripe_account.key}_rolled"),
        )

        assert account_id(rolled) == account_id(stripe_account) != account_id(rival)
        assert [intent.id for intent in rolled.intents()] == [paid.id]


class TestApiKey:
    @pytest.mark.parametrize(
        ("key", "error", "status"),
        [
            ("sk_test_invalid_1", stripe.AuthenticationError, 401),
            ("sk_live_0123456789", stripe.AuthenticationError, 401),
            ("nonsense", stripe.AuthenticationError, 401),
            ("sk_test_forbidden_1", stripe.PermissionError, 403),
            ("rk_test_0123456789", stripe.PermissionError, 403),
            ("sk_test_ratelimited_1", stripe.RateLimitError, 429),
        ],
    )
    def test_is_rejected_according_to_its_prefix(
        self, url: str, key: str, error: type[stripe.StripeError], status: int
    ) -> None:
        with pytest.raises(error) as caught:
            StripeAccount(url, key).pay(key="k")
        assert caught.value.http_status == status
        assert error_body(caught.value)["type"] == "invalid_request_error"
        assert key not in str(caught.value) or len(key) < 13

    def test_is_required(self, url: str) -> None:
        response = requests.get(f"{url}/v1/payment_intents", timeout=TEST_TIMEOUT)
        assert response.status_code == 401
        assert response.json()["error"]["type"] == "invalid_request_error"

    def test_is_accepted_as_the_basic_auth_username(
        self, url: str, stripe_account: StripeAccount
    ) -> None:
        paid = stripe_account.pay()
        response = requests.get(
            f"{url}/v1/payment_intents/{paid.id}",
            auth=(stripe_account.key, ""),
            timeout=TEST_TIMEOUT,
        )
        assert response.json()["id"] == paid.id


class TestRequestBody:
    def test_must_be_utf8(self, url: str, stripe_account: StripeAccount) -> None:
        for body in (b"description=%ff", b"description=\xff"):
            response = requests.post(
                f"{url}/v1/payment_intents",
                auth=(stripe_account.key, ""),
                data=body,
                timeout=TEST_TIMEOUT,
            )
            assert response.status_code == 400

    def test_keeps_every_character(self, stripe_account: StripeAccount) -> None:
        text = "Grüße & 50% + [tea]=☕ \u202e"
        paid = stripe_account.pay(metadata={"é=&": text})
        assert paid.metadata["é=&"] == text
