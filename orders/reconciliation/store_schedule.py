"""Reconcile each remote store once a night."""

from __future__ import annotations

from contextlib import suppress
from datetime import UTC, datetime, timedelta

import structlog
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.db.models.functions import Now
from redis.exceptions import LockError

from idempotency.redis_client import redis_client
from orders.anomalies.store_anomalies import IS_CURRENT
from orders.clock import Stopwatch, database_now
from orders.models import Store, StoreOrder
from orders.reconciliation.reconcile_store import WINDOW, reconcile_store
from orders.reconciliation.schedule import MAX_DELAY, RETRY_DELAY
from orders.stores.base import StoreError
from orders.stores.transport import time_limit

log = structlog.get_logger(__name__)

HOUR = 2  # UTC
TIME_LIMIT = timedelta(minutes=10)
LOCK = "sarvex:reconcile-stores"


def stores_in_use() -> QuerySet[Store]:
    """Return the current stores, and the former ones that have recent orders."""
    recent = StoreOrder.objects.filter(store=OuterRef("pk"), created_at__gte=Now() - WINDOW)
    return Store.objects.filter(IS_CURRENT | Q(Exists(recent)))


def next_night(now: datetime) -> datetime:
    tonight = now.astimezone(UTC).replace(hour=HOUR, minute=0, second=0, microsecond=0)
    return tonight if tonight > now else tonight + timedelta(days=1)


def reconcile_due_stores(*, time_limit: timedelta) -> None:
    """Reconcile due stores until none is left, starting none after `time_limit`.

    Only one process does so at a time, so slow stores cannot occupy every worker.
    """
    lock = redis_client().lock(LOCK, timeout=(time_limit + TIME_LIMIT).total_seconds())
    if not lock.acquire(blocking=False):
        return
    try:
        began = Stopwatch.now()
        while began.ago() < time_limit and (store := _claim_due()):
            _reconcile(store)
    finally:
        with suppress(LockError):  # it has expired
            lock.release()


def _claim_due() -> Store | None:
    """Return the most overdue store. It is due again after `RETRY_DELAY` if this fails."""
    is_due = Q(reconcile_due_at__lte=Now()) | Q(reconcile_due_at__gt=Now() + MAX_DELAY)
    due = stores_in_use().filter(is_due, merchant__restored_since=None)
    if store := due.order_by("reconcile_due_at").first():
        Store.objects.filter(id=store.id).update(reconcile_due_at=Now() + RETRY_DELAY)
    return store


def _reconcile(store: Store) -> None:
    context = {"merchant": store.merchant_id, "store": store.id}
    try:
        with time_limit(TIME_LIMIT.total_seconds()):
            *_, counts = reconcile_store(store)
    except StoreError as error:
        log.warning("store_not_reconciled", **context, error=str(error))
    except Exception:  # one failure must not block the other stores
        log.exception("store_not_reconciled", **context)
    else:
        Store.objects.filter(id=store.id).update(reconcile_due_at=next_night(database_now()))
        log.info(
            "store_reconciled", **context, compared=counts.compared, found=len(counts.differences)
        )
