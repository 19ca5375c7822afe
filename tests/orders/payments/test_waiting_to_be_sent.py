"""Operations that were still queued at the point to which the database was restored."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta
from io import StringIO
from typing import Any

import pytest
import requests
from django.core.management import call_command

from idempotency.models import OutboxEvent
from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import after_restore, close_all
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

ASYNC = {"Prefer": "respond-async"}


@pytest.fixture(autouse=True)
def reopen_merchants() -> Iterator[None]:
    """Reopen all merchants for later tests."""
    yield
    Merchant.objects.update(restored_since=None, compared_until=None, closed_at=None)


def deliver_outbox() -> None:
    """Deliver the due outbox events."""
    call_command("deliver_outbox", "--once", stdout=StringIO())


def operation(shop: Shop, accepted: dict[str, Any]) -> dict[str, Any]:
    """Return the current state of an accepted operation."""
    document: dict[str, Any] = shop.get(f"{{m}}/operations/{accepted['id']}").json()
    return document


class TestOperationQueuedBeforeARestore:
    @pytest.mark.fast
    def test_is_not_sent_because_it_may_have_been_cancelled(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        body = {"amount": 1000}
        accepted = acme.order_action(order_id, "refund", body, key=key, headers=ASYNC).json()
        close_all()
        deliver_outbox()
        assert operation(acme, accepted)["status"] == "accepted"

        after_restore()
        deliver_outbox()

        current = operation(acme, accepted)
        assert (current["status"], current["error"]["code"]) == ("failed", "not_sent")
        assert stripe.summary(acme.account).refunds == 0
        assert acme.order(order_id)["amount_refund_pending"] == 0
        assert acme.order_action(order_id, "refund", body, key=key).status == 200
        assert stripe.summary(acme.account).refunds == 1

    def test_gets_its_order_if_it_was_sent_in_the_lost_period(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        accepted = acme.complete(checkout, key, headers=ASYNC).json()
        payment = charge_at(stripe, acme, sarvex_operation=accepted["id"], sarvex_merchant=acme.id)
        close_all()

        after_restore()

        assert operation(acme, accepted)["reference"] == payment
        assert acme.complete(checkout, key).json()["payment"]["reference"] == payment
        assert stripe.summary(acme.account).charges == 1

    def test_is_resolved_however_old_the_backup_is(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        accepted = acme.complete(acme.checkout(), new_key(), headers=ASYNC).json()
        acme.let_time_pass(timedelta(days=4).total_seconds())
        close_all()
        deliver_outbox()

        after_restore()
        deliver_outbox()

        assert operation(acme, accepted)["status"] == "failed"
        assert not OutboxEvent.objects.filter(merchant=acme.id).exclude(parked_at=None).exists()

    def test_does_not_reopen_a_checkout_voided_in_the_lost_period(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The queued capture was cancelled before the void, and that cancellation is lost too."""
        order = acme.order(acme.bought(capture="manual"))
        assert acme.order_action(order["order_id"], "capture", headers=ASYNC).status == 202
        path = f"/v1/payment_intents/{order['payment']['reference']}/cancel"
        requests.post(f"{stripe.base_url}{path}", auth=(acme.account, ""), timeout=TEST_TIMEOUT)
        close_all()

        after_restore()
        deliver_outbox()
        response = acme.complete(order["checkout_session_id"], new_key())

        assert acme.order(order["order_id"])["payment"]["status"] == "voided"
        assert (response.status, response.json().get("code")) == (409, "checkout_already_completed")


class TestQueuedCharge:
    def test_is_not_sent_if_another_request_paid_in_the_lost_period(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The charge was cancelled, and the buyer paid with another key."""
        checkout, key = acme.checkout(), new_key()
        accepted = acme.complete(checkout, key, headers=ASYNC).json()
        metadata = {"sarvex_merchant": acme.id, "sarvex_checkout": checkout}
        charge_at(stripe, acme, sarvex_operation="op_lost", sarvex_request="0" * 16, **metadata)
        reconciled(acme)

        submit_accepted(accepted["id"])
        response = acme.complete(checkout, key)

        assert stripe.summary(acme.account).charges == 1
        assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
