"""The controls that all simulators have."""

import pytest
import requests
import stripe

from orders.sandbox.client import SandboxError
from orders.sandbox.discovery import simulator_names
from orders.sandbox.summary import Payment
from tests.orders.sandbox.server import StripeAccount
from tests.support.runner.timeouts import TEST_TIMEOUT

TOKEN = {"handler": "stripe", "amount": 3500, "currency": "usd", "behaviour": "succeed"}


@pytest.mark.parametrize("handler", sorted({*simulator_names()} - {"woocommerce"}))
class TestEveryPaymentSimulator:
    def test_has_credentials_for_each_account(self, control, handler):
        acme, rival = control.provider(handler, "acme-1"), control.provider(handler, "rival-2")

        assert acme.credentials() == acme.credentials() != rival.credentials()

    def test_makes_tokens_without_charging(self, control, handler):
        behaviours = ("succeed", "decline", "drop_after")

        tokens = {control.provider(handler).token(3500, "usd", name) for name in behaviours}

        assert len(tokens) == 3
        assert control.call("GET", "charge-count", query={"handler": handler}) == {"count": 0}

    @pytest.mark.parametrize(
        ("action", "arguments"),
        [
            ("expire", {"payment": "unknown-1"}),
            ("dispute", {"payment": "unknown-1", "inquiry": True}),
            ("end_dispute", {"dispute": "unknown-1", "won": True}),
            ("refund_outside", {"payment": "unknown-1", "amount": 1}),
            ("end_refund", {"refund": "unknown-1", "succeeded": True}),
            ("settle", {"payment": "unknown-1"}),
        ],
    )
    def test_rejects_an_action_on_an_unknown_id(self, control, handler, action, arguments):
        with pytest.raises(SandboxError, match=r": 40[04] .*(unknown-1|has this ID)"):
            control.provider(handler, "acme").act(action, **arguments)


class TestBadInput:
    @pytest.mark.parametrize(
        ("path", "body", "message"),
        [
            ("tokens", [], "must be a JSON object"),
            ("tokens", {}, "handler must be one of"),
            ("tokens", TOKEN | {"handler": "square"}, "handler must be one of"),
            ("tokens", TOKEN | {"handler": ["stripe"]}, "handler must be a string"),
            ("tokens", TOKEN | {"amount": "35.00"}, "amount must be a positive integer"),
            ("tokens", TOKEN | {"amount": 0}, "amount must be a positive integer"),
            ("tokens", TOKEN | {"currency": "dollars"}, "currency must be a three-letter code"),
            ("tokens", TOKEN | {"behaviour": "explode"}, "behaviour must be one of"),
            ("tokens", TOKEN | {"behavior": "decline"}, "unknown field: behavior"),
            ("tokens", TOKEN | {"account": "a b"}, "an account name has"),
            ("faults", {"action": "empty", "handler": "square"}, "handler must be one of"),
            ("faults", {"action": "empty", "kind": "payment"}, "kind must be"),
            ("stripe/explode", {}, "the actions of stripe are"),
            ("stripe/expire", {}, "missing a required argument: 'payment'"),
            ("stripe/end_refund", {"refund": "re_1", "succeeded": "no"}, "true or false"),
        ],
    )
    def test_gets_a_400(self, url, path, body, message):
        response = requests.post(f"{url}/_sandbox/{path}", json=body, timeout=TEST_TIMEOUT)

        assert response.status_code == 400
        assert message in response.json()["error"]


class TestStripe:
    @pytest.fixture
    def provider(self, control):
        return control.provider("stripe", "acme-1a2b")

    @pytest.fixture
    def stripe_account(self, url, provider):
        return StripeAccount(url, provider.credentials()["secret_key"])

    def test_tokens_behave_as_requested(self, provider, stripe_account, control):
        stripe_account.pay(payment_method=provider.token(3500))
        with pytest.raises(stripe.CardError):
            stripe_account.pay(payment_method=provider.token(3500, "USD", "decline"))
        with pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(payment_method=provider.token(3500, "USD", "drop_after"))

        statuses = [payment.status for payment in provider.payments()]
        assert statuses == ["captured", "declined", "captured"]
        assert control.call("GET", "charge-count", query={"handler": "stripe"}) == {"count": 2}

    def test_actions_change_payments(self, provider, stripe_account):
        held, paid = stripe_account.hold(), stripe_account.pay()

        provider.expire(held.id)
        provider.refund_outside(paid.id, 500)
        provider.end_refund(provider.refund_outside(paid.id, 700), succeeded=False)
        dispute = provider.dispute(paid.id)
        provider.end_dispute(dispute, won=True)

        assert provider.payments() == [
            Payment(held.id, "canceled", 3500, currency="USD"),
            Payment(paid.id, "captured", 3500, 3500, 500, refunds=1, disputes=1, currency="USD"),
        ]
        assert stripe_account.get(f"disputes/{dispute}")["status"] == "won"

    def test_settle_ends_a_slow_refund(self, provider, stripe_account):
        refund = stripe_account.refund(
            stripe_account.pay(payment_method=provider.token(3500, "USD", "slow_refund"))
        )

        provider.settle()

        assert refund.status == "pending"
        assert stripe_account.get(f"refunds/{refund.id}")["status"] == "succeeded"

    def test_events_verify_with_the_accounts_secret(self, provider, stripe_account):
        stripe_account.pay()
        event, secret = provider.events()[-1], provider.credentials()["webhook_secret"]

        parsed = stripe.Webhook.construct_event(
            event.body, event.headers["Stripe-Signature"], secret
        )

        assert parsed.type == event.type == "payment_intent.succeeded"

    def test_requests_have_a_kind_that_faults_match(self, provider, stripe_account):
        provider.fault("rate_limited", kind="refund")

        paid = stripe_account.hold()
        stripe_account.post(f"payment_intents/{paid.id}/capture")
        stripe_account.post(f"payment_intents/{stripe_account.hold().id}/cancel")
        stripe_account.post("customers")
        stripe_account.get("account")
        with pytest.raises(stripe.RateLimitError):
            stripe_account.refund(paid)

        kinds = [request["kind"] for request in provider.requests()]
        assert kinds == ["charge", "capture", "charge", "void", "other", "read", "refund"]
