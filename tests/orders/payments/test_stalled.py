"""An asynchronous purchase whose worker lost the database before it began."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db.models import F

from idempotency.delivery import claim_one, deliver_due
from idempotency.models import OutboxEvent
from orders.tasks import reconcile_operations

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("seconds", "charges"), [(0, 0), (3601, 1)])
def test_is_sent_by_another_worker_once_it_is_stale(alone, acme, settings, seconds, charges):
    settings.SARVEX_STALE_AFTER, settings.SARVEX_OUTBOX_LEASE = timedelta(hours=1), timedelta(1)
    acme.complete(acme.checkout(), "buy", headers={"Prefer": "respond-async"})
    OutboxEvent.objects.filter(id=claim_one().id).update(
        lease_until=F("lease_until") - timedelta(seconds=seconds)
    )

    reconcile_operations()
    deliver_due(time_limit=timedelta(hours=1))

    assert (acme.provider().summary().charges, len(acme.orders())) == (charges, charges)
