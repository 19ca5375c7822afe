"""Cancelling an operation that waits for a worker."""

from __future__ import annotations

import pytest

from audit.models import MutationAttempt
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import post_cancel
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestCancelOperation:
    def test_is_audited_with_its_actor(self, acme: Shop, stripe: SandboxControl) -> None:
        headers = {"Prefer": "respond-async"}
        accepted = acme.complete(acme.checkout(), new_key(), headers=headers).json()

        response = post_cancel(acme, accepted)

        entry = MutationAttempt.objects.get(
            mutation_type="cancel_operation", operation_id=accepted["id"]
        )
        assert response.status == 200
        assert (entry.to_status, entry.local_status) == ("cancelled", "succeeded")
        assert stripe.summary(acme.account).charges == 0
