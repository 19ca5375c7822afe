"""The upgrade syncs the open orders that an earlier release left without a hold or request."""

from datetime import timedelta
from importlib import import_module
from types import SimpleNamespace

import pytest
from django.db import connection
from django.db.models.functions import Now

from orders.models import Finding, Merchant, Order, Store, StoreOrder
from orders.stores.sender import sync_due
from tests.orders.reconciliation.test_stores import reconcile
from tests.orders.stores.test_following import buy, shop, sync  # noqa: F401
from tests.support.shops.stores import stop_calling

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture
def row(shop):  # noqa: F811
    row = sync(buy(shop))
    stop_calling(Store.objects.all())
    Store.objects.update(paused_until=None)
    return row


def count_syncs(row):
    migration = import_module("orders.migrations.0245_missed_syncs")
    migration.wake(None, SimpleNamespace(connection=connection))
    # It also wakes the held orders of other tests.
    StoreOrder.objects.filter(state__in=["synced", "differs"]).exclude(pk=row.pk).update(
        due_at=None
    )
    return sync_due(row.store.merchant_id)


@pytest.mark.extended
def test_an_order_without_a_reason_for_a_hold_is_left_alone(row):
    assert count_syncs(row) == 0


@pytest.mark.extended
@pytest.mark.parametrize(
    "reason",
    [
        {"noted_holds": ["inquiry"]},
        {"amount_disputed": 100},
        {"fraud_warning": "early_fraud_warning"},
        {"charged_twice": True},
    ],
)
def test_a_held_order_is_synced_unless_it_is_old(woo, row, reason):
    Order.objects.filter(id=row.pk).update(**reason)
    rows = StoreOrder.objects.filter(pk=row.pk)

    for days, syncs in ((200, 0), (40, 1)):
        rows.update(created_at=Now() - timedelta(days=days))
        assert count_syncs(row) == syncs

    assert woo.order(row.stored_id)["status"] == "on-hold"


@pytest.mark.extended
def test_a_former_store_is_synced_only_while_it_has_recent_orders(row):
    Order.objects.filter(id=row.pk).update(charged_twice=True)
    Merchant.objects.filter(id=row.store.merchant_id).update(store=None)

    for days, syncs in ((40, 0), (20, 1)):
        StoreOrder.objects.filter(pk=row.pk).update(created_at=Now() - timedelta(days=days))
        assert count_syncs(row) == syncs


def test_a_cancelled_order_is_synced_once_unless_its_finding_is_closed(acme, woo, row):
    woo.edit_order(row.stored_id, status="cancelled")
    reconcile(acme)
    StoreOrder.objects.filter(pk=row.pk).update(due_at=None, shipping_digest="")
    findings = Finding.objects.filter(subject=row.pk)

    assert findings.update(closed_at=Now(), closed_by="staff", closed_because="Paid in cash")
    assert count_syncs(row) == 0
    findings.update(closed_at=None, closed_by="", closed_because="")
    assert [count_syncs(row), count_syncs(row)] == [1, 0]

    assert row.order.refund_requests.get().amount == row.order.amount_total
