"""Stripe's events, in Sarvex's words."""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any

import pytest
from django.utils import timezone

from orders.handlers.base import ForgedEvent, ProviderEventData, Result
from orders.sandbox.stripe.signatures import signature
from tests.orders.handlers.acts import Act, paid
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestAnEvent:
    def notices(self, till: Provider) -> dict[str, ProviderEventData]:
        """Return what the account's events say, the newest of each type."""
        return {one["type"]: self.read(till, one) for one in till.control.events(till.shop.account)}

    def read(self, till: Provider, event: dict[str, Any], **changes: Any) -> ProviderEventData:
        raw = json.dumps(event).encode()
        now = timezone.now()
        signed_at = int((now + changes.get("ahead", timedelta(0))).timestamp())
        header = signature(raw, changes.get("secret", "whsec_test"), signed_at)
        return till.handler.read_event(raw, {"Stripe-Signature": header}, now=now)

    def test_of_radar_has_a_fraud_signal_and_the_payment(self, till, stripe):
        payment = paid(till)
        stripe.close_review(stripe.open_review(payment)["id"])
        stripe.early_fraud_warning(payment)

        events = [event for event in self.notices(till).values() if event.fraud_signal]

        assert [(event.fraud_signal, event.payment) for event in events] == [
            (signal, payment) for signal in ("review", "review_closed", "early_fraud_warning")
        ]

    def test_of_a_hand_off_has_no_action_url(self, till):
        token = "pm_card_threeDSecure2Required"
        url = Act(till, "charge").send(token=token, return_url="https://shop.example/").action_url

        event = self.notices(till)["payment_intent.requires_action"]

        assert url not in repr(event) + event.outcome.action_url

    def test_with_a_wrong_signature_does_not_chain_the_sdk_error(self, till):
        with pytest.raises(ForgedEvent) as caught:
            self.read(till, {}, secret="whsec_other")

        assert (caught.value.__cause__, caught.value.__context__) == (None, None)

    def test_names_the_payment_that_it_is_about(self, till: Provider) -> None:
        act = Act(till, "refund", amount=1000)
        refund = act.send()
        dispute = till.simulator.dispute(act.payment)
        till.simulator.end_refund(refund.reference, succeeded=False)

        notices = self.notices(till)

        assert {
            "payment_intent.succeeded",
            "charge.succeeded",
            "charge.refunded",
            "refund.created",
            "refund.updated",
            "refund.failed",
            "charge.refund.updated",
            "charge.dispute.created",
        } <= notices.keys()
        assert {notice.payment for notice in notices.values()} == {act.payment}
        assert notices["charge.dispute.created"].reference == dispute
        assert notices["refund.failed"].reference == refund.reference

    def test_names_the_operation_that_its_object_was_made_by(self, till: Provider) -> None:
        charge = Act(till, "charge")
        payment = charge.send().reference
        refund = Act(till, "refund", payment=payment)
        refund.send()

        notices = self.notices(till)

        assert notices["payment_intent.succeeded"].operation_id == charge.operation
        assert notices["refund.created"].operation_id == refund.operation

    def test_says_how_a_charge_ended_and_of_nothing_else(self, till: Provider) -> None:
        Act(till, "refund").send()
        Act(till, "void").send()

        notices = self.notices(till)
        outcomes = {kind: notice.outcome for kind, notice in notices.items()}

        assert {kind for kind, outcome in outcomes.items() if outcome} == {
            "payment_intent.created",
            "payment_intent.succeeded",
            "payment_intent.amount_capturable_updated",
            "payment_intent.canceled",
        }
        canceled = notices["payment_intent.canceled"].outcome
        assert canceled is not None
        assert (canceled.result, canceled.code) == (Result.DECLINED, "payment_canceled")

    def test_may_carry_its_payment_expanded(self, till: Provider) -> None:
        event = {
            "id": "evt_1",
            "object": "event",
            "type": "charge.dispute.created",
            "data": {"object": {"id": "dp_1", "object": "dispute",
                                "payment_intent": {"id": "pi_1", "object": "payment_intent"}}},
        }  # fmt: skip

        notice = self.read(till, event)

        assert (notice.payment, notice.reference) == ("pi_1", "dp_1")
        assert notice.evidence["object"]["payment_intent"] == "pi_1"

    def test_about_no_payment_names_none(self, till: Provider) -> None:
        event = {"id": "evt_1", "object": "event", "type": "payout.paid",
                 "data": {"object": {"id": "po_1", "object": "payout"}}}  # fmt: skip

        assert self.read(till, event).payment == ""

    @pytest.mark.parametrize(
        "changes",
        [
            {"secret": "whsec_other"},
            {"ahead": timedelta(minutes=6)},
            {"ahead": timedelta(minutes=-6)},
        ],
    )
    def test_that_nobody_signed_now_is_forged(
        self, till: Provider, changes: dict[str, Any]
    ) -> None:
        event = {"id": "evt_1", "object": "event", "type": "payout.paid", "data": {"object": {}}}

        with pytest.raises(ForgedEvent):
            self.read(till, event, **changes)
