"""A stored provider event counts as evidence, even before it is applied."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.clock import database_now
from orders.models import Operation
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.payments.outcomes.test_absences import EMPTY_LIST, lost
from tests.support.database.databases import settable_clock
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestEventForAChargeThatLookUpsDoNotFind:
    @pytest.mark.parametrize("kind", ["payment_intent.succeeded", "charge.succeeded"])
    def test_prevents_abandoning_the_charge(
        self, acme: Shop, stripe: SandboxControl, kind: str
    ) -> None:
        """The event arrived during a look-up of the charge, so it is not applied yet."""
        checkout, key = lost(acme, stripe)
        charge = Operation.objects.filter(idempotency_key=key)
        charge.update(looking_until=database_now() + timedelta(minutes=1))
        acme.post_events(stripe, kind)
        charge.update(looking_until=None)
        stripe.fault(
            "error_before", account=acme.account, method="GET", status=200, body=EMPTY_LIST
        )

        look_up.look_up(charge.get().id, actor="system:test", now=database_now())

        assert charge.get().error_code == "event_seen"
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_is_no_evidence_for_another_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        """A merchant can sign any event with its own secret."""
        checkout, key = lost(acme, stripe, charged=False)
        charge = Operation.objects.get(idempotency_key=key)
        event_object = {
            "object": "charge",
            "id": "ch_1",
            "metadata": {"sarvex_operation": charge.id},
        }
        rival.post_event(
            {"id": "evt_1", "type": "charge.succeeded", "data": {"object": event_object}}
        )

        assert acme.complete(checkout, key).status == 200


class TestEventForALostPurchase:
    def test_holds_the_checkout_until_the_original_key_is_retried(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order_id = acme.complete(checkout, key).json()["order_id"]
        lose_purchase(checkout)

        acme.post_events(stripe)

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).json()["order_id"] == order_id
        assert stripe.summary(acme.account).charges == 1

    def test_is_ignored_by_other_merchants_with_the_same_account(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        rival.set_stripe_key(acme.account)
        acme.bought()
        requests_before = len(stripe.requests(account=acme.account))

        for event in stripe.events(acme.account):
            assert rival.post_event(event).status == 200

        assert len(stripe.requests(account=acme.account)) == requests_before
        assert rival.get("{m}/anomalies").json()["data"] == []


class TestEventAfterTheDatabaseClockWasSetBack:
    def test_is_applied(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        with settable_clock() as shift_clock:
            stripe.dashboard_refund(payment, 500, account=acme.account)
            acme.post_events(stripe, "refund.created")
            shift_clock(timedelta(minutes=-6))
            stripe.dashboard_refund(payment, 1000, account=acme.account)
            acme.post_events(stripe, "refund.created")
            order = acme.order(order_id)

        assert order["amount_refunded_externally"] == 1500


class TestEventForAnExternalPaymentThatNamesARejectedCharge:
    def test_is_processed_every_time(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        declined = acme.complete(checkout, new_key(), "pm_card_chargeDeclined").json()["operation"]
        assert acme.complete(checkout, new_key()).status == 200

        for _ in range(2):
            payment = make_intent(stripe, acme, declined["id"])
            acme.post_events(stripe)
            [anomaly] = acme.get("{m}/anomalies").json()["data"]
            assert payment in anomaly["detail"]
            stripe.dashboard_refund(payment, account=acme.account)
            acme.post_events(stripe)
            assert acme.get("{m}/anomalies").json()["data"] == []
