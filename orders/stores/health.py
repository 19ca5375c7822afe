"""Track whether a store responds, and pause calls to one that does not."""

from __future__ import annotations

from datetime import timedelta

from django.db.models import F
from django.db.models.functions import Coalesce, Now

from orders.models import Store
from orders.models.stores import FAILURE_THRESHOLD

MAX_BACKOFF = 15  # seconds


def record_success(store: Store) -> None:
    failing = Store.objects.filter(id=store.id, failures__gt=0)
    failing.update(failures=0, failing_since=None, paused_until=None, last_error="")


def record_failure(store: Store, error: str) -> None:
    """Count a failed call. `store` is the row as it was read before the call."""
    excess = store.failures + 1 - FAILURE_THRESHOLD
    backoff = timedelta(seconds=min(2 ** min(excess, 10), MAX_BACKOFF) if excess >= 0 else 0)
    Store.objects.filter(id=store.id).update(
        failures=F("failures") + 1,
        failing_since=Coalesce("failing_since", Now()),
        paused_until=Now() + backoff,
        last_error=error,
    )
