"""When payments are reconciled and balances are read, and the loop that leases due work.

Celery beat only polls. Each merchant and handler has a cursor row whose `due_at` decides when its
next batch runs. The cursor is saved after every batch, so a crash loses one batch at most.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from django.conf import settings
from django.db import transaction
from django.db.models import Q, QuerySet, Value

from orders.handlers.registry import for_configured_handler, merchants_using
from orders.models import BalanceReading, Merchant, ProviderComparison
from orders.models.compiled import all_rows

# A provider may forget an idempotency key after a day. Period plus delay must stay below that, so
# that a charge lost in a restore is found before a retry could repeat it.
RECONCILIATION_PERIOD = timedelta(hours=12)  # counted from midnight UTC
RECONCILIATION_DELAY = timedelta(hours=3)  # lets late responses and events arrive
BALANCE_PERIOD = timedelta(hours=6)
RETRY_DELAY = timedelta(hours=1)
# How long to retry a batch in which individual payments failed. Later batches must still run before
# the provider's idempotency keys expire.
RETRY_WINDOW = timedelta(hours=20)
# A `due_at` further ahead than this was written by a wrong clock, and counts as due.
MAX_DELAY = timedelta(days=2)
BATCH_DURATION = timedelta(seconds=10)
MIN_STEP, MAX_STEP = timedelta(hours=1), timedelta(days=1)


def period_start(now: datetime) -> datetime:
    """Return the start of the reconciliation period that contains `now`."""
    midnight = now.astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    return midnight + (now - midnight) // RECONCILIATION_PERIOD * RECONCILIATION_PERIOD


def period_due_at(start: datetime) -> datetime:
    """Return when the period that begins at `start` is reconciled."""
    return start + RECONCILIATION_PERIOD + RECONCILIATION_DELAY


def next_step(step: timedelta, *, took: timedelta) -> timedelta:
    """Return the time span of the next batch, so that it takes about `BATCH_DURATION`."""
    if took > BATCH_DURATION:
        return max(step / 2, MIN_STEP)
    return min(step * 2, MAX_STEP) if took < BATCH_DURATION / 4 else step


def without_cursor[Cursor: (ProviderComparison, BalanceReading)](
    model: type[Cursor],
) -> Iterator[tuple[Merchant, str]]:
    """Yield each merchant and handler that has no cursor of this kind yet."""
    for merchant_id, handler in all_rows(_missing, model, *settings.PAYMENT_HANDLERS.items()):
        yield Merchant.objects.get(id=merchant_id), handler


def _missing[Cursor: (ProviderComparison, BalanceReading)](
    model: type[Cursor], *handlers: tuple[str, str]
) -> QuerySet[Merchant, Any]:
    first, *others = (
        merchants_using(name)
        .exclude(id__in=model.objects.filter(handler=name).values("merchant"))
        .values_list("id", Value(name))
        for name, _ in handlers
    )
    return first.union(*others)


def lease_due[Cursor: (ProviderComparison, BalanceReading)](
    model: type[Cursor], *, lease: timedelta, now: datetime, time_limit: timedelta
) -> Iterator[tuple[Cursor, datetime]]:
    """Yield due cursors with the current time, oldest first, until none is due or time is up.

    A cursor is due again after `lease`, unless the caller saves another `due_at`.
    """
    began = time.monotonic()
    while (elapsed := timedelta(seconds=time.monotonic() - began)) < time_limit:
        leased_at = now + elapsed
        due = model.objects.filter(Q(due_at__lte=leased_at) | Q(due_at__gt=leased_at + MAX_DELAY))
        if not due.exists():  # much cheaper to build than the next query
            return
        with transaction.atomic(durable=True):
            cursor = (
                due.select_for_update(skip_locked=True, of=("self",))
                .select_related("merchant")
                .filter(for_configured_handler())
                .order_by("due_at")
                .first()
            )
            if cursor is None:
                return
            cursor.due_at = leased_at + lease
            cursor.save(update_fields=["due_at"])
        yield cursor, leased_at
