"""A restore to a point at which an earlier restore was still being reconciled."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.core.restore_pause import close_merchants
from orders.models import Merchant
from orders.reconciliation.after_restore import reconcile_merchant
from orders.sandbox.client import SandboxControl
from tests.support.database.restores import after_restore, bought, close_all, lose_purchase
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.usefixtures("alone")

COLUMNS = ("restored_since", "compared_until", "closed_at")


class TestMerchantClosedAtTheRestorePoint:
    def test_has_all_later_sales_reconciled(self, acme: Shop, stripe: SandboxControl) -> None:
        close_all()
        reconciling = reconcile_merchant(Merchant.objects.get(id=acme.id), actor="system:test")
        assert "payments read" in next(reconciling)
        merchant = Merchant.objects.filter(id=acme.id)
        backup = merchant.values(*COLUMNS).get()
        list(reconciling)
        checkout, key, order = bought(acme)

        lose_purchase(checkout)
        merchant.update(**backup)
        since = timezone.now() - timedelta(minutes=1)
        close_merchants(since, actor="system:test", now=timezone.now())
        after_restore()

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_already_completed"
        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]
        assert stripe.summary(acme.account).charges == 1
