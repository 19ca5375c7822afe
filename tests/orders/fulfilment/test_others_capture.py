"""Money that somebody captures at the provider's own desk, and goods whose money goes back."""

from __future__ import annotations

from typing import Any

import pytest
import stripe as sdk

from idempotency.models import OutboxEvent
from orders.core.events import ORDER_INTENT
from orders.payments import submit
from orders.sandbox.client import SandboxControl
from orders.subscribers.recovery import guard_intention
from tests.orders.api.verbs import state
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow

LATER = {"Prefer": "respond-async"}


def capture_at_the_desk(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Have a colleague take the reserved money on Stripe's dashboard."""
    client = sdk.StripeClient(shop.account, base_addresses={"api": stripe.base_url})
    client.v1.payment_intents.capture(shop.order(order_id)["payment"]["reference"])


def waiting(shop: Shop, order_id: str, verb: str) -> dict[str, Any]:
    """Ask a verb that a worker has yet to send, and return its operation."""
    operation: dict[str, Any] = shop.ask(order_id, verb, headers=LATER).json()
    assert operation["status"] == "accepted"
    return operation


def cancel(shop: Shop, operation: dict[str, Any]) -> None:
    """Cancel an operation, and let a worker do what is due after it."""
    path = f"/merchants/{shop.id}/operations/{operation['id']}/cancel"
    assert shop.call("POST", path, {}, role="merchant", key=new_key()).status == 200
    events = OutboxEvent.objects.filter(subject=operation["id"], topic=ORDER_INTENT)
    for event in events.order_by("sequence"):
        guard_intention(event)


class TestMoneyThatIsCapturedWhileOursWaits:
    @pytest.mark.fast
    @pytest.mark.parametrize("verb", ["capture", "void"])
    def test_is_not_told_as_reserved_once_ours_is_cancelled(
        self, acme: Shop, stripe: SandboxControl, verb: str
    ) -> None:
        order_id = acme.bought(capture="manual")
        operation = waiting(acme, order_id, verb)
        capture_at_the_desk(acme, stripe, order_id)
        acme.hear_all(stripe, "payment_intent.succeeded")
        assert state(acme, order_id) == ("created", "authorized")

        cancel(acme, operation)

        assert state(acme, order_id) == ("confirmed", "captured")

    def test_ends_the_order_where_it_has_gone_back_since(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        metadata = {"merchant_order_id": "A-2"}
        order_id = acme.bought(capture="manual", metadata=metadata)
        operation = waiting(acme, order_id, "capture")
        capture_at_the_desk(acme, stripe, order_id)
        acme.refund_at_the_desk(stripe, order_id)
        acme.hear_all(stripe)

        submit.submit_accepted(operation["id"])

        assert state(acme, order_id) == ("refunded", "refunded")
        assert acme.ask(order_id, "ship").status == 409
        assert acme.bought(metadata=metadata) != order_id

    def test_confirms_nothing_that_was_to_be_called_off(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought(capture="manual")
        stripe.fault("rate_limited", account=acme.account)
        assert acme.ask(order_id, "void").status == 503

        capture_at_the_desk(acme, stripe, order_id)
        acme.hear_all(stripe, "payment_intent.succeeded")

        assert state(acme, order_id) == ("created", "captured")


class TestGoodsWhoseMoneyIsOnItsWayBack:
    def test_are_shipped_only_by_who_says_so(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        stripe.fault("drop_after", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.ask(order_id, "refund").status == 202

        refused = acme.ask(order_id, "ship")
        shipped = acme.ask(order_id, "ship", {"despite_refund": True})

        assert (refused.status, refused.json()["code"]) == (409, "operation_in_progress")
        assert (shipped.status, shipped.json()["status"]) == (200, "shipped")
