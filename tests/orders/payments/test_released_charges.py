"""A lost charge that staff have released, and whose refund then fails."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.payments.restore.test_lost_keys import lost
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import staff_of

pytestmark = pytest.mark.slow


class TestAReleasedChargeWhoseRefundFails:
    def test_holds_its_checkout_again(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, payment, page = lost(acme, new_key())
        refund = stripe.dashboard_refund(payment, account=acme.account)["id"]
        staff_of("finance").do(f"{page}release/", reason="Sent back at the provider.")
        before = reconciled(acme)
        stripe.end_refund(refund, "failed")

        report, needs_review = reconciled(acme)

        assert "orphan_charge" not in before[0]
        assert needs_review
        assert f"LOOK orphan_charge {payment}" in report
        assert [anomaly["kind"] for anomaly in acme.get("{m}/anomalies").json()["data"]] == [
            "orphan_charge"
        ]
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
