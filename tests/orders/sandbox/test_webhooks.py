"""Webhook signatures and retries, and lost, duplicated and reordered deliveries."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.receiver import SECRET, Receiver, receiver
from tests.orders.sandbox.server import StripeAccount, running_sandbox
from tests.support.providers.client_timeout import client_timeout

PAID = ["payment_intent.created", "charge.succeeded", "payment_intent.succeeded"]


@pytest.fixture
def merchant(stripe_account: StripeAccount, control: SandboxControl) -> Iterator[Receiver]:
    """Yield an endpoint that receives the account's events."""
    with receiver() as endpoint:
        control.register_webhook(endpoint.url, SECRET, account=stripe_account.key)
        yield endpoint
        control.remove_webhooks()


class TestEvent:
    def test_signature_is_accepted_by_stripes_sdk(
        self, stripe_account: StripeAccount, merchant: Receiver
    ) -> None:
        paid = stripe_account.pay(key="k", metadata={"sarvex_order": "o1"})
        merchant.wait_for(3)

        assert merchant.types() == PAID
        event = merchant.events()[-1]
        assert (event.object, event.livemode, event.id[:4]) == ("event", False, "evt_")
        assert event.data.object.id == paid.id
        assert event.data.object.metadata["sarvex_order"] == "o1"
        assert paid.last_response is not None
        assert event.request.id == paid.last_response.request_id
        assert event.request.idempotency_key == "k"
        body, signature = merchant.received[0]
        with pytest.raises(stripe.SignatureVerificationError):
            stripe.Webhook.construct_event(body + b" ", signature, SECRET)

    def test_contains_a_snapshot_of_its_object(
        self, stripe_account: StripeAccount, merchant: Receiver
    ) -> None:
        stripe_account.pay()
        merchant.wait_for(3)
        created, _, succeeded = merchant.events()
        assert created.data.object.status == "requires_payment_method"
        assert succeeded.data.object.status == "succeeded"

    def test_is_sent_once_for_a_retried_request(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        for _ in range(3):
            stripe_account.pay(key="k")
        control.webhooks(settled_within=30)
        assert merchant.types() == PAID

    def test_is_sent_for_declines_authorisations_and_refunds(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        with pytest.raises(stripe.CardError):
            stripe_account.pay(payment_method="pm_card_chargeDeclined")
        held = stripe_account.hold()
        stripe_account.client.v1.payment_intents.capture(held.id)
        stripe_account.client.v1.payment_intents.cancel(stripe_account.hold().id)
        refund = stripe_account.refund(
            stripe_account.client.v1.payment_intents.retrieve(held.id), 100
        )
        control.end_refund(refund.id, "failed")
        control.webhooks(settled_within=30)

        assert [
            event_type for event_type in merchant.types() if event_type != "payment_intent.created"
        ] == [
            "payment_intent.payment_failed",
            "charge.failed",
            "charge.succeeded",
            "payment_intent.amount_capturable_updated",
            "charge.captured",
            "payment_intent.succeeded",
            "charge.succeeded",
            "payment_intent.amount_capturable_updated",
            "payment_intent.canceled",
            "refund.created",
            "charge.refunded",
            "refund.updated",
            "charge.refund.updated",
            "refund.failed",
        ]

    def test_ids_are_not_chronological(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        for _ in range(5):
            stripe_account.pay()
        ids = [event["id"] for event in control.events(stripe_account.key)]
        assert len(set(ids)) == 15
        assert ids != sorted(ids)

    def test_is_not_sent_to_other_accounts(
        self,
        stripe_account: StripeAccount,
        rival: StripeAccount,
        merchant: Receiver,
        control: SandboxControl,
    ) -> None:
        rival.pay()
        control.webhooks(settled_within=30)
        assert merchant.received == []

    def test_is_sent_only_for_subscribed_types(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        with receiver() as endpoint:
            subscribed = ["payment_intent.succeeded"]
            control.register_webhook(
                endpoint.url, SECRET, account=stripe_account.key, events=subscribed
            )
            stripe_account.pay()
            control.webhooks(settled_within=30)
            assert endpoint.types() == subscribed

    def test_is_sent_when_the_response_is_lost(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        control.fault("drop_after", account=stripe_account.key)
        with pytest.raises(stripe.APIConnectionError):
            stripe_account.pay()
        merchant.wait_for(3)
        assert merchant.types() == PAID

    def test_is_sent_while_the_response_hangs(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        control.fault("hang", account=stripe_account.key, when="after")
        with client_timeout(control, stripe_account.key), pytest.raises(stripe.APIConnectionError):
            stripe_account.pay()
        merchant.wait_for(3)


class TestDelivery:
    def test_is_retried_after_a_failure(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        merchant.statuses = [500]
        stripe_account.pay()
        merchant.wait_for(4)

        assert merchant.types() == [*PAID, PAID[0]]
        first, retry = (merchant.events()[0], merchant.events()[3])
        assert first.id == retry.id
        attempts = [
            (delivery["attempt"], delivery["status"])
            for delivery in control.webhooks(settled_within=30)["deliveries"]
            if delivery["event"] == first.id
        ]
        assert attempts == [(1, 500), (2, 200)]

    @pytest.mark.parametrize(
        ("order", "copies", "expected"),
        [
            ("as_made", 1, PAID),
            ("reversed", 1, PAID[::-1]),
            ("as_made", 2, [event_type for event_type in PAID for _ in range(2)]),
        ],
    )
    def test_can_be_held_and_released(
        self,
        stripe_account: StripeAccount,
        merchant: Receiver,
        control: SandboxControl,
        order: str,
        copies: int,
        expected: list[str],
    ) -> None:
        control.hold_webhooks()
        stripe_account.pay()
        assert control.webhooks()["held"] == 3
        assert merchant.received == []
        assert control.release_webhooks(order=order, copies=copies) == len(expected)
        merchant.wait_for(len(expected))
        assert merchant.types() == expected

    def test_can_be_dropped(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        control.hold_webhooks()
        stripe_account.pay()
        control.release_webhooks(copies=0)
        stripe_account.client.v1.payment_intents.cancel(stripe_account.hold().id)
        control.webhooks(settled_within=30)
        assert "payment_intent.succeeded" not in merchant.types()

    def test_can_be_resent(
        self, stripe_account: StripeAccount, merchant: Receiver, control: SandboxControl
    ) -> None:
        stripe_account.pay()
        merchant.wait_for(3)
        event = merchant.events()[-1].id
        sent = [control.resend_event(event) for _ in range(2)]

        assert [delivery["status"] for [delivery] in sent] == [200] * 2
        assert [duplicate.id for duplicate in merchant.events()[3:]] == [event] * 2


class TestWebhookUrlOption:
    def test_gets_the_events_of_every_account(self, tmp_path: Path) -> None:
        with (
            receiver() as endpoint,
            running_sandbox(
                tmp_path, "--webhook-url", endpoint.url, "--webhook-secret", SECRET
            ) as url,
        ):
            paid = {StripeAccount(url).pay().id, StripeAccount(url).pay().id}
            endpoint.wait_for(6)
            assert {event.data.object.id for event in endpoint.events()} >= paid
