"""Staff check, manually resolve and cancel operations."""

from __future__ import annotations

from typing import Any

import pytest

from audit.models import MutationAttempt
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import REFUNDS, order_of
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser


class TestAnOperation:
    def unknown_refund(
        self, shop: Shop, stripe: SandboxControl, action: str = "drop_before"
    ) -> dict[str, Any]:
        """Create a refund whose outcome is unknown."""
        order_id = order_of(shop)
        stripe.fault(action, account=shop.account, method="POST", path=REFUNDS)
        response = shop.order_action(order_id, "refund", {"amount": 1000})
        assert response.status == 202
        operation: dict[str, Any] = response.json()
        return operation

    @pytest.mark.extended
    def test_is_resolved_by_a_status_check(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        operation = self.unknown_refund(acme, stripe, "drop_after")

        page_text = support.do(f"/admin/orders/operation/{operation['id']}/look-up/")

        assert "Status checked: the refund succeeded." in page_text
        assert acme.orders()[0]["amount_refunded"] == 1000

    def test_manual_resolution_shows_the_provider_status_and_applies_once(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        operation = self.unknown_refund(acme, stripe)
        acme.let_time_pass(63)
        path = f"/admin/orders/operation/{operation['id']}/settle/"
        before = acme.operations()

        page_text = finance.see(path)
        assert "Current status at Stripe:" in page_text
        assert acme.operations() == before
        form = finance.form(
            path, verdict="failed", reference="", reason="The dashboard shows no refund"
        )
        first, second = finance.send(path, form), finance.send(path, form)

        assert "was marked as failed." in first.text
        assert second.status_code == 200
        assert "Nothing was done twice" in second.text
        assert (acme.orders()[0]["amount_refund_pending"], acme.orders()[0]["amount_refunded"]) == (
            0,
            0,
        )
        entry = MutationAttempt.objects.get(mutation_type="resolve_operation", actor=finance.actor)
        assert (entry.message, entry.operation_id) == (
            "The dashboard shows no refund",
            operation["id"],
        )
        assert "dashboard" not in str(acme.operations())

    @pytest.mark.extended
    def test_manual_resolution_requires_an_outcome_and_evidence(self, acme, stripe, finance):
        operation = self.unknown_refund(acme, stripe)
        path = f"/admin/orders/operation/{operation['id']}/settle/"
        for missing in [{"reason": ""}, {"verdict": ""}, {"verdict": "perhaps"}]:
            fields = {"verdict": "failed", "reference": "", "reason": "seen", **missing}

            assert finance.send(path, finance.form(path, **fields)).status_code == 422
            assert acme.operations()[0]["status"] == "indeterminate"

    @pytest.mark.extended
    def test_can_be_cancelled_while_queued(self, acme: Shop, support: SignedInUser) -> None:
        order_id = order_of(acme)
        headers = {"Prefer": "respond-async"}
        response = acme.order_action(order_id, "refund", {"amount": 1000}, headers=headers)

        page_text = support.do(f"/admin/orders/operation/{response.json()['id']}/cancel/")

        assert "cancelled before it was sent" in page_text
        assert acme.operations()[0]["status"] == "cancelled"
