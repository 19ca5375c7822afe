"""Provider events that cannot be applied immediately are stored and retried."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.core.management import call_command

from orders.clock import database_now
from orders.models import Merchant, Operation, ProviderEvent
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.models.rows import a_provider_event
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def pending_events(shop: Shop) -> int:
    """Count the merchant's unprocessed events."""
    return ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).count()


class TestAnEventAboutAPaymentThatIsBeingLookedUp:
    def test_is_accepted_and_applied_after_the_look_up(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        assert acme.complete(acme.checkout(), key, "pm_sandbox_drop_after").status == 202
        charge = next(
            event["data"]["object"]["id"]
            for event in stripe.events(acme.account)
            if event["type"] == "payment_intent.succeeded"
        )
        stripe.dashboard_refund(charge, 1000, account=acme.account)
        operation = Operation.objects.get(merchant=acme.id)
        operation.looking_until = database_now() + timedelta(minutes=1)
        operation.save(update_fields=["looking_until"])  # a look-up whose process has died

        responses = [*acme.post_events(stripe), *acme.post_events(stripe)]
        pending_before = pending_events(acme)
        acme.let_time_pass(300)
        call_command("reconcile_operations")

        assert {response.status for response in responses} == {200}
        assert (pending_before > 0, pending_events(acme)) == (True, 0)
        [order] = acme.orders(idempotency_key=key)
        assert order["amount_refunded"] == 1000
        assert stripe.summary(acme.account).charges == 1


class TestAnEventThatFails:
    def test_stays_due_and_blocks_no_other_event(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        long_ago = database_now() - timedelta(days=1)
        poisoned = a_provider_event(
            merchant=Merchant.objects.get(id=acme.id), due_at=long_ago, pending={}
        )
        stripe.dashboard_refund(payment, 1000, account=acme.account)
        stripe.fault("error_before", status=500, account=acme.account, method="GET", times=9)
        acme.post_events(stripe, "refund.created")
        stripe.clear_faults()
        assert acme.order(order_id)["amount_refunded"] == 0

        acme.apply_due_events()

        assert acme.order(order_id)["amount_refunded"] == 1000
        poisoned.refresh_from_db()
        assert poisoned.processed_at is None
        assert poisoned.due_at is not None
        assert database_now() < poisoned.due_at < database_now() + timedelta(hours=2)
        assert pending_events(acme) == 1


class TestMissingEvent:
    def test_does_not_leave_a_refunded_late_charge_ready_to_ship(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The payment was refunded at the provider before its order existed."""
        checkout, key = acme.checkout(), new_key()
        assert acme.complete(checkout, key, "pm_sandbox_drop_after").status == 202
        [payment] = {event["data"]["object"]["id"] for event in stripe.events(acme.account)
                     if event["type"] == "payment_intent.succeeded"}  # fmt: skip
        stripe.dashboard_refund(payment, account=acme.account)
        acme.let_time_pass(300)

        retry = acme.complete(checkout, key, "pm_sandbox_drop_after")
        deliver(acme, key)

        assert retry.status == 200
        assert acme.order(retry.json()["order_id"])["status"] == "refunded"
