"""The parameters of a Stripe charge, the token exchange and the 3-D Secure hand-off."""

from __future__ import annotations

import json
import time
from datetime import timedelta
from types import SimpleNamespace

import pytest

from orders.handlers import connections
from orders.handlers.base import Result
from orders.handlers.payment_forms import OrderDetails
from tests.orders.handlers.calls import HandlerCall
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

RETURN_URL = "https://shop.example/return"
CHALLENGED = "pm_card_threeDSecure2Required"
ADDRESS = {"name": "Zoë", "line1": "1 Main St", "country": "US"}
METHODS, CANCEL = "/v1/payment_methods", "/v1/payment_intents/*/cancel"


def sent(stripe_provider):
    requests = stripe_provider.control.requests(
        account=stripe_provider.shop.account, path="/v1/payment_intents"
    )
    return [request["params"] for request in requests if request["method"] == "POST"]


class TestParameters:
    def test_of_a_plain_charge_are_those_of_earlier_releases(self, stripe_provider):
        call = HandlerCall(stripe_provider, "charge")
        call.send()

        [params] = sent(stripe_provider)
        assert params.keys() == {
            "amount", "currency", "payment_method", "allowed_payment_method_types", "confirm",
            "error_on_requires_action", "capture_method", "metadata", "expand",
        }  # fmt: skip

    def test_are_off_session_only_for_a_saved_card_without_a_return_url(
        self, stripe_provider, stripe
    ):
        account = stripe_provider.shop.account
        customer, card = stripe.saved_card(account)
        for changes in (
            {"token": card},
            {"token": card, "return_url": RETURN_URL},
            {"token": stripe.wallet_token(account)},
            {"token": stripe.shared_token(account, max_amount=3500)},
        ):
            assert (
                HandlerCall(stripe_provider, "charge").send(customer=customer, **changes).result
                is Result.SUCCEEDED
            )

        assert ["off_session" in params for params in sent(stripe_provider)] == [
            True,
            False,
            False,
            False,
        ]

    @pytest.mark.parametrize("text", ["😀" * 6000, "a\0\ud800\n&b=[c]", "¯\\_(ツ)_/¯"], ids=len)
    def test_accept_any_text(self, stripe_provider, text):
        shipping = {**ADDRESS, **dict.fromkeys(("name", "line1", "city", "phone"), text)}

        outcome = HandlerCall(stripe_provider, "charge").send(description=text, shipping=shipping)

        assert outcome.result is Result.SUCCEEDED
        [params] = sent(stripe_provider)
        assert params["description"][0] == params["shipping"]["name"][0] == text[0]

    @pytest.mark.parametrize("blank", [{"name": "\u3000 "}, {"name": None}, {"line1": "\n"}])
    def test_omit_blank_text_and_an_incomplete_address(self, stripe_provider, blank):
        outcome = HandlerCall(stripe_provider, "charge").send(
            description=" ", shipping={**ADDRESS, **blank}
        )

        assert outcome.result is Result.SUCCEEDED
        assert not {"description", "shipping"} & sent(stripe_provider)[0].keys()

    @pytest.mark.parametrize(("country", "expected"), [("GB", "GB"), ("UK", None)])
    def test_omit_an_unassigned_country_code(self, stripe_provider, country, expected):
        outcome = HandlerCall(stripe_provider, "charge").send(
            shipping={**ADDRESS, "country": country}
        )

        assert outcome.result is Result.SUCCEEDED
        assert sent(stripe_provider)[0]["shipping"]["address"].get("country") == expected

    def test_have_the_order_reference_only_where_stripe_supports_it(self, stripe_provider, stripe):
        account = stripe_provider.shop.account
        for reference, changes in (
            ("#1001-A", {}),
            ("注文\ud800", {}),
            ("---", {}),
            ("1" * 256, {}),
            ("1001", {"token": stripe.payment_method(account, type="link"), "method": "link"}),
            ("1001", {"token": stripe.shared_token(account, max_amount=3500)}),
        ):
            outcome = HandlerCall(stripe_provider, "charge").send(
                order=OrderDetails(reference=reference), **changes
            )
            assert outcome.result is Result.SUCCEEDED

        first, *others = (params.get("payment_details") for params in sent(stripe_provider))
        assert first == {"order_reference": "#1001-A"}
        assert not any(others)


class TestTokenExchange:
    @pytest.mark.parametrize(
        "fault",
        [
            {"action": "drop_after"},
            {"action": "empty"},
            {"action": "in_use"},
            {"action": "rate_limited"},
            {"action": "error_before", "kept": True},
        ],
    )
    def test_failure_is_not_sent_and_retries_charge_once(self, stripe_provider, stripe, fault):
        call, token = (
            HandlerCall(stripe_provider, "charge"),
            stripe.wallet_token(stripe_provider.shop.account),
        )
        stripe.fault(**fault, account=stripe_provider.shop.account, path=METHODS)

        failed = call.send(token=token)
        assert (failed.result, failed.may_complete_late, sent(stripe_provider)) == (
            Result.NOT_SENT,
            False,
            [],
        )

        assert [call.send(token=token).result for _ in range(2)] == [Result.SUCCEEDED] * 2
        assert stripe_provider.times("charge") == 1

    def test_that_outlasts_the_deadline_sends_no_charge(self, stripe_provider, stripe, monkeypatch):
        clock = SimpleNamespace(monotonic=time.monotonic)
        monkeypatch.setattr(connections, "time", clock)
        token, gate = stripe.wallet_token(stripe_provider.shop.account), new_key()
        stripe.gate(gate, account=stripe_provider.shop.account, path=METHODS)

        with Threads(1) as threads:
            send = HandlerCall(stripe_provider, "charge").send
            slow = threads.submit(send, token=token, begin_within=timedelta(seconds=10))
            assert stripe.waiting_at(gate, at_least=1)
            clock.monotonic = lambda: time.monotonic() + 10
            stripe.open_gate(gate)

        assert (slow.result(TEST_TIMEOUT).result, sent(stripe_provider)) == (Result.NOT_SENT, [])

    @pytest.mark.parametrize(
        "token", ["{", '{"id": 1}', '{"id": "pm_card_visa"}', '{"a":' * 3000], ids=len
    )
    def test_rejects_json_without_a_stripe_token(self, stripe_provider, token):
        outcome = HandlerCall(stripe_provider, "charge").send(token=token)

        assert (outcome.code, stripe_provider.requests()) == ("payment_method_unusable", 0)


class HandOff:
    def __init__(self, stripe_provider, token=CHALLENGED, **changes):
        self.stripe_provider, self.call = stripe_provider, HandlerCall(stripe_provider, "charge")
        self.outcome = self.call.send(token=token, return_url=RETURN_URL, **changes)
        self.intent = self.outcome.reference

    def cancel(self):
        return self.stripe_provider.handler.cancel_charge(
            self.call.request(self.intent, hands_off=True)
        )

    def look_up(self):
        return self.stripe_provider.handler.look_up_charge(self.call.request(hands_off=True))


class TestHandOff:
    def test_waits_for_the_buyer_and_keeps_the_url_private(self, stripe_provider):
        hand_off = HandOff(stripe_provider)

        for outcome in (hand_off.outcome, hand_off.look_up()):
            assert (outcome.result, outcome.waiting_for) == (Result.UNKNOWN, "buyer")
            assert outcome.action_url.startswith("http")
            assert outcome.action_url not in repr(outcome)

    def test_of_a_shared_token_waits_and_can_be_cancelled(self, stripe_provider, stripe):
        token = stripe.shared_token(stripe_provider.shop.account, max_amount=3500, card=CHALLENGED)
        hand_off = HandOff(stripe_provider, token)

        assert hand_off.outcome.waiting_for == "buyer"
        assert hand_off.cancel().result is Result.DECLINED

    def test_that_failed_is_declined_only_once_cancelled(self, stripe_provider, stripe):
        hand_off = HandOff(stripe_provider)
        stripe.authenticate(hand_off.intent, succeed=False)

        failed, cancelled = hand_off.look_up(), hand_off.cancel()

        assert (failed.result, failed.needs_cancel) == (Result.UNKNOWN, True)
        assert failed.reference == hand_off.intent
        assert (cancelled.result, cancelled.response["status"]) == (Result.DECLINED, "canceled")
        assert cancelled.code == "payment_intent_authentication_failure"

    @pytest.mark.parametrize("capture", [True, False])
    def test_that_was_paid_is_not_cancelled(self, stripe_provider, stripe, capture):
        hand_off = HandOff(stripe_provider, capture=capture)
        stripe.authenticate(hand_off.intent)

        assert (hand_off.cancel().result, stripe_provider.times("void")) == (Result.SUCCEEDED, 0)

    def test_paid_during_the_cancel_succeeds(self, stripe_provider, stripe):
        hand_off, gate = HandOff(stripe_provider), new_key()
        stripe.gate(gate, account=stripe_provider.shop.account, path=CANCEL)

        with Threads(1) as threads:
            cancel = threads.submit(hand_off.cancel)
            stripe.waiting_at(gate, at_least=1)
            stripe.authenticate(hand_off.intent)
            stripe.open_gate(gate)

        assert cancel.result(TEST_TIMEOUT).captured_amount == 3500

    def test_is_cancelled_despite_a_stored_error_and_a_lost_response(self, stripe_provider, stripe):
        hand_off = HandOff(stripe_provider)
        stripe.fault("error_before", kept=True, account=stripe_provider.shop.account, path=CANCEL)
        failed = hand_off.cancel()
        stripe.fault("drop_after", account=stripe_provider.shop.account, path=CANCEL)

        assert (failed.result, failed.waiting_for) == (Result.UNKNOWN, "")
        assert [hand_off.cancel().decline_code for _ in range(2)] == ["abandoned"] * 2


def respond(call, **fields):
    """Send the request, with a PaymentIntent of these fields as Stripe's response."""
    intent = {"id": call.payment or "pi_1", "amount": 3500, "currency": "usd", **fields}
    body = json.dumps({**intent, "metadata": {"sarvex_operation": call.operation}})
    stripe_provider = call.provider
    stripe_provider.control.fault(
        "error_before", account=stripe_provider.shop.account, status=200, body=body
    )
    return call.send()


class TestResponse:
    @pytest.mark.parametrize("kind", ["charge", "capture"])
    def test_processing_waits_for_the_provider(self, stripe_provider, kind):
        outcome = respond(HandlerCall(stripe_provider, kind), status="processing")

        assert (outcome.result, outcome.waiting_for) == (Result.UNKNOWN, "provider")

    def test_with_malformed_extras_still_succeeds(self, stripe_provider):
        card = {"brand": ["visa"], "last4": {}, "wallet": {"type": 1}, "capture_before": 10**14}
        charge = {"payment_method_details": {"type": "card", "card": card}}

        outcome = respond(
            HandlerCall(stripe_provider, "charge"), status="requires_capture", latest_charge=charge
        )

        assert outcome.result is Result.SUCCEEDED
        assert set(outcome.payment_method.values()) == {"card", None}
