"""Manual resolution of operations that were sent to a merchant's former provider account."""

from __future__ import annotations

import pytest

from idempotency.models import OutboxEvent
from orders.sandbox.client import SandboxControl
from tests.orders.admin.test_manual_resolution import EVIDENCE, resolve_path
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser


class TestPendingRefundInAFormerAccount:
    @pytest.mark.parametrize(("verdict", "refunded"), [("succeeded", 1000), ("failed", 0)])
    def test_can_be_resolved_manually(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser, verdict: str, refunded: int
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        operation = acme.order_action(order_id, "refund", {"amount": 1000}).json()
        acme.set_stripe_key("sk_test_another")
        acme.let_time_pass(100)
        path = resolve_path(operation)

        form = finance.form(path, verdict=verdict, reference="", reason=EVIDENCE)
        response = finance.send(path, form)

        assert response.status_code == 200
        order = acme.order(order_id)
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (refunded, 0)
        # No sync is queued, because the new account cannot read the payment.
        assert not OutboxEvent.objects.filter(subject=operation["id"], sequence__gt=1).exists()
