"""Canceling an operation that waits for a worker."""

from __future__ import annotations

import pytest

from audit.models import MutationAttempt
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import take_back
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestTakingAnOperationBack:
    def test_is_written_down_with_who_did_it(self, acme: Shop, stripe: SandboxControl) -> None:
        later = {"Prefer": "respond-async"}
        accepted = acme.complete(acme.checkout(), new_key(), headers=later).json()

        response = take_back(acme, accepted)

        line = MutationAttempt.objects.get(
            mutation_type="cancel_operation", operation_id=accepted["id"]
        )
        assert response.status == 200
        assert (line.to_status, line.local_status) == ("cancelled", "succeeded")
        assert stripe.summary(acme.account).charges == 0
