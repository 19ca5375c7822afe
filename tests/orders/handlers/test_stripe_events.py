"""Verifying and parsing Stripe's events."""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any

import pytest
from django.utils import timezone

from orders.handlers.base import ForgedEvent, ProviderEventData, Result
from orders.sandbox.stripe.signatures import signature
from tests.orders.handlers.calls import HandlerCall, paid
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestAnEvent:
    def events_by_type(self, stripe_provider: Provider) -> dict[str, ProviderEventData]:
        """Parse the account's events, and return the newest of each type."""
        return {
            event["type"]: self.read(stripe_provider, event)
            for event in stripe_provider.control.events(stripe_provider.shop.account)
        }

    def read(
        self, stripe_provider: Provider, event: dict[str, Any], **changes: Any
    ) -> ProviderEventData:
        raw = json.dumps(event).encode()
        now = timezone.now()
        signed_at = int((now + changes.get("ahead", timedelta(0))).timestamp())
        header = signature(raw, changes.get("secret", "whsec_test"), signed_at)
        return stripe_provider.handler.read_event(raw, {"Stripe-Signature": header}, now=now)

    def test_of_radar_has_a_fraud_signal_and_the_payment(self, stripe_provider, stripe):
        payment = paid(stripe_provider)
        stripe.close_review(stripe.open_review(payment)["id"])
        stripe.early_fraud_warning(payment)

        events = [
            event for event in self.events_by_type(stripe_provider).values() if event.fraud_signal
        ]

        assert [(event.fraud_signal, event.payment) for event in events] == [
            (signal, payment) for signal in ("review", "review_closed", "early_fraud_warning")
        ]

    def test_of_a_hand_off_has_no_action_url(self, stripe_provider):
        token = "pm_card_threeDSecure2Required"
        url = (
            HandlerCall(stripe_provider, "charge")
            .send(token=token, return_url="https://shop.example/")
            .action_url
        )

        event = self.events_by_type(stripe_provider)["payment_intent.requires_action"]

        assert url not in repr(event) + event.outcome.action_url

    def test_with_a_wrong_signature_does_not_chain_the_sdk_error(self, stripe_provider):
        with pytest.raises(ForgedEvent) as caught:
            self.read(stripe_provider, {}, secret="whsec_other")

        assert (caught.value.__cause__, caught.value.__context__) == (None, None)

    def test_identifies_its_payment(self, stripe_provider: Provider) -> None:
        call = HandlerCall(stripe_provider, "refund", amount=1000)
        refund = call.send()
        dispute = stripe_provider.simulator.dispute(call.payment)
        stripe_provider.simulator.end_refund(refund.reference, succeeded=False)

        events_by_type = self.events_by_type(stripe_provider)

        assert {
            "payment_intent.succeeded",
            "charge.succeeded",
            "charge.refunded",
            "refund.created",
            "refund.updated",
            "refund.failed",
            "charge.refund.updated",
            "charge.dispute.created",
        } <= events_by_type.keys()
        assert {parsed.payment for parsed in events_by_type.values()} == {call.payment}
        assert events_by_type["charge.dispute.created"].reference == dispute
        assert events_by_type["refund.failed"].reference == refund.reference

    def test_identifies_the_operation_that_created_its_object(
        self, stripe_provider: Provider
    ) -> None:
        charge = HandlerCall(stripe_provider, "charge")
        payment = charge.send().reference
        refund = HandlerCall(stripe_provider, "refund", payment=payment)
        refund.send()

        events_by_type = self.events_by_type(stripe_provider)

        assert events_by_type["payment_intent.succeeded"].operation_id == charge.operation
        assert events_by_type["refund.created"].operation_id == refund.operation

    def test_has_an_outcome_only_for_payment_intents(self, stripe_provider: Provider) -> None:
        HandlerCall(stripe_provider, "refund").send()
        HandlerCall(stripe_provider, "void").send()

        events_by_type = self.events_by_type(stripe_provider)
        outcomes = {kind: parsed.outcome for kind, parsed in events_by_type.items()}

        assert {kind for kind, outcome in outcomes.items() if outcome} == {
            "payment_intent.created",
            "payment_intent.succeeded",
            "payment_intent.amount_capturable_updated",
            "payment_intent.canceled",
        }
        canceled = events_by_type["payment_intent.canceled"].outcome
        assert canceled is not None
        assert (canceled.result, canceled.code) == (Result.DECLINED, "payment_canceled")

    def test_accepts_an_expanded_payment(self, stripe_provider: Provider) -> None:
        event = {
            "id": "evt_1",
            "object": "event",
            "type": "charge.dispute.created",
            "data": {"object": {"id": "dp_1", "object": "dispute",
                                "payment_intent": {"id": "pi_1", "object": "payment_intent"}}},
        }  # fmt: skip

        parsed = self.read(stripe_provider, event)

        assert (parsed.payment, parsed.reference) == ("pi_1", "dp_1")
        assert parsed.evidence["object"]["payment_intent"] == "pi_1"

    def test_has_no_payment_if_unrelated_to_payments(self, stripe_provider: Provider) -> None:
        event = {"id": "evt_1", "object": "event", "type": "payout.paid",
                 "data": {"object": {"id": "po_1", "object": "payout"}}}  # fmt: skip

        assert self.read(stripe_provider, event).payment == ""

    @pytest.mark.parametrize(
        "changes",
        [
            {"secret": "whsec_other"},
            {"ahead": timedelta(minutes=6)},
            {"ahead": timedelta(minutes=-6)},
        ],
    )
    def test_is_rejected_with_a_wrong_secret_or_timestamp(
        self, stripe_provider: Provider, changes: dict[str, Any]
    ) -> None:
        event = {"id": "evt_1", "object": "event", "type": "payout.paid", "data": {"object": {}}}

        with pytest.raises(ForgedEvent):
            self.read(stripe_provider, event, **changes)
