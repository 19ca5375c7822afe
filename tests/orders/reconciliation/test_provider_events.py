"""Provider events that cannot take effect at once: stored, and due until they have."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.core.management import call_command

from orders.clock import database_now
from orders.models import Merchant, Operation, ProviderEvent
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.models.rows import a_provider_event
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


def waiting(shop: Shop) -> int:
    """Return how many of the merchant's events have yet to take effect."""
    return ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).count()


class TestAnEventAboutAPaymentThatIsBeingLookedUp:
    def test_is_taken_and_takes_effect_after_the_look_up(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        assert acme.complete(acme.checkout(), key, "pm_sandbox_drop_after").status == 202
        charge = next(
            one["data"]["object"]["id"]
            for one in stripe.events(acme.account)
            if one["type"] == "payment_intent.succeeded"
        )
        stripe.dashboard_refund(charge, 1000, account=acme.account)
        operation = Operation.objects.get(merchant=acme.id)
        operation.looking_until = database_now() + timedelta(minutes=1)
        operation.save(update_fields=["looking_until"])  # somebody looks, who will not come back

        taken = [*acme.hear_all(stripe), *acme.hear_all(stripe)]
        waited = waiting(acme)
        acme.let_time_pass(300)
        call_command("reconcile_operations")

        assert {one.status for one in taken} == {200}
        assert (waited > 0, waiting(acme)) == (True, 0)
        [order] = acme.orders(idempotency_key=key)
        assert order["amount_refunded"] == 1000
        assert stripe.summary(acme.account).charges == 1


class TestAnEventThatFails:
    def test_stays_due_and_holds_up_no_other(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        long_ago = database_now() - timedelta(days=1)
        poisoned = a_provider_event(
            merchant=Merchant.objects.get(id=acme.id), due_at=long_ago, pending={}
        )
        stripe.dashboard_refund(payment, 1000, account=acme.account)
        stripe.fault("error_before", status=500, account=acme.account, method="GET", times=9)
        acme.hear_all(stripe, "refund.created")
        stripe.clear_faults()
        assert acme.order(order_id)["amount_refunded"] == 0

        acme.take_up_events()

        assert acme.order(order_id)["amount_refunded"] == 1000
        poisoned.refresh_from_db()
        assert poisoned.processed_at is None
        assert poisoned.due_at is not None
        assert database_now() < poisoned.due_at < database_now() + timedelta(hours=2)
        assert waiting(acme) == 1


class TestAnEventThatNeverCame:
    def test_about_a_charge_that_was_found_late_leaves_no_goods_to_be_sent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """Somebody had sent the money back at the provider before there was an order here."""
        checkout, key = acme.checkout(), new_key()
        assert acme.complete(checkout, key, "pm_sandbox_drop_after").status == 202
        [payment] = {one["data"]["object"]["id"] for one in stripe.events(acme.account)
                     if one["type"] == "payment_intent.succeeded"}  # fmt: skip
        stripe.dashboard_refund(payment, account=acme.account)
        acme.let_time_pass(300)

        found = acme.complete(checkout, key, "pm_sandbox_drop_after")
        deliver(acme, key)

        assert found.status == 200
        assert acme.order(found.json()["order_id"])["status"] == "refunded"
