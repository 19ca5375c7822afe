"""Dashboard captures while an operation is queued, and shipping during a pending refund."""

from __future__ import annotations

from typing import Any

import pytest
import stripe as sdk

from idempotency.models import OutboxEvent
from orders.core.events import ORDER_INTENT
from orders.sandbox.client import SandboxControl
from orders.subscribers.recovery import recover_operation
from tests.orders.api.order_actions import state
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

ASYNC = {"Prefer": "respond-async"}


def capture_in_dashboard(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    client = sdk.StripeClient(shop.account, base_addresses={"api": stripe.base_url})
    client.v1.payment_intents.capture(shop.order(order_id)["payment"]["reference"])


def queue_operation(shop: Shop, order_id: str, action: str) -> dict[str, Any]:
    """Request an operation asynchronously, and return it before a worker sends it."""
    operation: dict[str, Any] = shop.order_action(order_id, action, headers=ASYNC).json()
    assert operation["status"] == "accepted"
    return operation


def cancel(shop: Shop, operation: dict[str, Any]) -> None:
    """Cancel an operation, and deliver the outbox events that follow."""
    path = f"/merchants/{shop.id}/operations/{operation['id']}/cancel"
    assert shop.call("POST", path, {}, role="merchant", key=new_key()).status == 200
    events = OutboxEvent.objects.filter(subject=operation["id"], topic=ORDER_INTENT)
    for event in events.order_by("sequence"):
        recover_operation(event)


class TestDashboardCaptureWhileAnOperationIsQueued:
    @pytest.mark.fast
    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_is_synced_once_the_operation_is_cancelled(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id = acme.bought(capture="manual")
        operation = queue_operation(acme, order_id, action)
        capture_in_dashboard(acme, stripe, order_id)
        acme.post_events(stripe, "payment_intent.succeeded")
        assert state(acme, order_id) == ("created", "authorized")

        cancel(acme, operation)

        assert state(acme, order_id) == ("confirmed", "captured")

    def test_closes_the_order_if_it_was_refunded_since(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        metadata = {"merchant_order_id": "A-2"}
        order_id = acme.bought(capture="manual", metadata=metadata)
        operation = queue_operation(acme, order_id, "capture")
        capture_in_dashboard(acme, stripe, order_id)
        acme.refund_in_dashboard(stripe, order_id)
        acme.post_events(stripe)

        submit_accepted(operation["id"])

        assert state(acme, order_id) == ("refunded", "refunded")
        assert acme.order_action(order_id, "ship").status == 409
        assert acme.bought(metadata=metadata) != order_id

    @pytest.mark.extended
    def test_does_not_confirm_an_order_that_was_being_voided(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought(capture="manual")
        stripe.fault("rate_limited", account=acme.account)
        assert acme.order_action(order_id, "void").status == 503

        capture_in_dashboard(acme, stripe, order_id)
        acme.post_events(stripe, "payment_intent.succeeded")

        assert state(acme, order_id) == ("created", "captured")


class TestOrderWithPendingRefund:
    def test_ships_only_with_an_override(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        stripe.fault("drop_after", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund").status == 202

        rejected = acme.order_action(order_id, "ship")
        shipped = acme.order_action(order_id, "ship", {"despite_refund": True})

        assert (rejected.status, rejected.json()["code"]) == (409, "operation_in_progress")
        assert (shipped.status, shipped.json()["status"]) == (200, "shipped")
