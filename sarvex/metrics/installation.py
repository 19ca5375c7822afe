"""Installation-wide gauges. They are read from the database, so all hosts report the same.

Add a new queue to `QUEUES`, and any other gauge to `READERS`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from threading import Lock
from typing import Any

import structlog
from django.db import Error, connection, transaction
from django.db.models import Count, Min, Q, QuerySet
from django.db.models.functions import Coalesce, Now
from prometheus_client import Metric
from prometheus_client.core import GaugeMetricFamily

from audit.verify import is_chain_intact, last_verified_at, unsealed_since
from idempotency.models import OutboxEvent
from orders.anomalies.anomaly_kinds import KINDS
from orders.anomalies.attention import misconfigured_operations, queue_of
from orders.anomalies.store_anomalies import IS_FAILING
from orders.base.inline import Inline
from orders.clock import database_now
from orders.core.pending import IS_UNKNOWN, WAITS_FOR_BANK, WAITS_FOR_BUYER, WAITS_FOR_PROVIDER
from orders.core.restore_pause import closed_merchants
from orders.handlers.registry import for_configured_handler, known_handlers
from orders.mails import failures
from orders.models import (
    Finding,
    Operation,
    ProviderComparison,
    ProviderEvent,
    StoreOrder,
    UnreadPeriod,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.reconciliation.store_schedule import stores_in_use
from orders.webhooks.publish import FOR_MERCHANTS
from sarvex.database.deadlines import Deadline
from sarvex.health import database_state

log = structlog.get_logger(__name__)

# Results are cached, so that concurrent or frequent scrapes add no database load.
CACHE_TTL = 5.0  # seconds
DEADLINE = 10.0  # seconds: Prometheus' default scrape timeout
STATEMENT_TIMEOUT = "2s"
_reading = Lock()
_last_read: tuple[float, list[Metric]] = (-CACHE_TTL, [])


Reader = Callable[[datetime], Iterable[Metric]]


def _operations(status: Operation.Status) -> QuerySet[Any]:
    return Operation.objects.filter(status=Inline(status))


def _webhooks(status: WebhookDelivery.Status) -> QuerySet[Any]:
    return WebhookDelivery.objects.filter(
        status=Inline(status), endpoint__disabled_at=None, endpoint__deleted_at=None
    )


# Each queue's rows, and the column that gives their age. Each has a selective index.
QUEUES: dict[str, tuple[QuerySet[Any], str]] = {
    "accepted_operations": (_operations(Operation.Status.ACCEPTED), "created_at"),
    "submitting_operations": (_operations(Operation.Status.SUBMITTING), "submitted_at"),
    "indeterminate_operations": (Operation.objects.filter(IS_UNKNOWN), "submitted_at"),
    "waiting_for_buyer": (Operation.objects.filter(WAITS_FOR_BUYER), "submitted_at"),
    "waiting_for_provider": (Operation.objects.filter(WAITS_FOR_PROVIDER), "submitted_at"),
    "refunds_at_banks": (Operation.objects.filter(WAITS_FOR_BANK), "submitted_at"),
    "misconfigured_operations": (misconfigured_operations(), "settled_at"),
    "outbox": (
        OutboxEvent.objects.filter(~Q(FOR_MERCHANTS), delivered_at=None, parked_at=None),
        "due_at",
    ),
    # Unnumbered events have no webhook deliveries yet, so `webhooks` does not cover them.
    "merchant_events": (
        OutboxEvent.objects.filter(FOR_MERCHANTS, delivered_at=None),
        "created_at",
    ),
    "parked_outbox": (OutboxEvent.objects.filter(parked_at__isnull=False), "parked_at"),
    "provider_events": (ProviderEvent.objects.filter(processed_at=None), "due_at"),
    # Only healthy endpoints: a failing endpoint's backlog is not a fault in Sarvex.
    "webhooks": (
        _webhooks(WebhookDelivery.Status.PENDING).filter(endpoint__failing_since=None),
        "due_at",
    ),
    "parked_webhooks": (_webhooks(WebhookDelivery.Status.PARKED), "due_at"),
    "disabled_webhook_endpoints": (WebhookEndpoint.disabled_by_failures(), "disabled_at"),
    "retrying_mails": (failures.retrying(), "created_at"),
    "given_up_mails": (failures.abandoned_mails(), "ended_at"),
    "unconfirmed_mails": (failures.unconfirmed(), "ended_at"),
    "rejected_mails": (failures.rejected(), "ended_at"),
    "paused_providers": (UnreadPeriod.objects.all(), "closed_at"),
    # For stores that respond: if these are overdue, the sender is not running.
    "store_syncs": (
        StoreOrder.objects.filter(
            due_at__lte=Now(), store__failures=0, store__merchant__restored_since=None
        ),
        "due_at",
    ),
}


def read() -> list[Metric]:
    """Return the gauges and the database's availability, cached for `CACHE_TTL` seconds."""
    global _last_read
    with Deadline(DEADLINE), _reading:
        read_at, metrics = _last_read
        if time.monotonic() - read_at >= CACHE_TTL:
            metrics = _read_now()
            _last_read = time.monotonic(), metrics
        return metrics


def _read_now() -> list[Metric]:
    metrics: list[Metric] = []
    try:
        now = database_now()
        for reader in READERS:
            metrics += _read_with_timeout(reader, now)
    except Error as error:
        log.warning("metrics_not_read", error=type(error).__name__)
        metrics = []
    # A standby can serve these reads, but no purchases.
    is_up = bool(metrics) and database_state() == "ok"
    return [_gauge("sarvex_database_up", "Whether requests can be served.", is_up), *metrics]


def _read_with_timeout(reader: Reader, now: datetime) -> list[Metric]:
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(f"SET LOCAL statement_timeout = '{STATEMENT_TIMEOUT}'")
        return list(reader(now))


def _queues(now: datetime) -> Iterator[Metric]:
    lengths = GaugeMetricFamily(
        "sarvex_queue_length", "Items waiting in each queue.", labels=["queue"]
    )
    ages = GaugeMetricFamily(
        "sarvex_queue_oldest_age_seconds",
        "How long the oldest item has been waiting or due; 0 for an empty queue.",
        labels=["queue"],
    )
    for name, (rows, column) in QUEUES.items():
        queue = queue_of(rows, column)
        lengths.add_metric([name], queue.count)
        ages.add_metric([name], _age(queue.oldest_at, now))
    yield from (lengths, ages)


def _unknown_operations(now: datetime) -> Iterator[Metric]:
    unknown = GaugeMetricFamily(
        "sarvex_operations_unknown", "Operations whose outcome is unknown.", labels=["type"]
    )
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL enable_seqscan = off")  # see `queue_of`
    counts = dict(Operation.objects.filter(IS_UNKNOWN).values_list("type").annotate(Count("pk")))
    for name in Operation.Type.values:
        unknown.add_metric([name], counts.get(name, 0))
    yield unknown


def _findings(now: datetime) -> Iterator[Metric]:
    found = GaugeMetricFamily(
        "sarvex_findings_open", "Open anomalies that need review.", labels=["kind"]
    )
    counts = dict(Finding.still_open().values_list("kind").annotate(Count("pk")))
    for kind in KINDS:
        found.add_metric([kind], counts.get(kind, 0))
    yield found


def _reconciliations(now: datetime) -> Iterator[Metric]:
    compared = ProviderComparison.objects.filter(for_configured_handler())
    oldest = dict(compared.values_list("handler").annotate(Min("compared_until")))
    lags = GaugeMetricFamily(
        "sarvex_reconciliation_lag_seconds",
        "Reconciliation lag of each handler's merchant that is furthest behind.",
        labels=["handler"],
    )
    for handler in known_handlers():
        lags.add_metric([handler], _age(oldest.get(handler), now))
    yield lags
    yield _gauge(
        "sarvex_provider_comparison_age_seconds",
        "Reconciliation lag of the merchant and provider that are furthest behind.",
        _age(min(oldest.values(), default=None), now),
    )


def _stores(now: datetime) -> Iterator[Metric]:
    unsynced = GaugeMetricFamily(
        "sarvex_store_orders_unsynced",
        "Orders that are not in sync with their store.",
        labels=["state"],
    )
    counts = dict(StoreOrder.unsynced().values_list("state").annotate(Count("pk")))
    for state in StoreOrder.State.values:
        if state != StoreOrder.State.SYNCED:
            unsynced.add_metric([state], counts.get(state, 0))
    yield unsynced
    yield _gauge(
        "sarvex_store_oldest_unsynced_age_seconds",
        "Age of the oldest change that has not been written to its store.",
        _age(queue_of(StoreOrder.unsynced(), "pending_since").oldest_at, now),
    )
    stores = stores_in_use().aggregate(
        failing=Count("pk", filter=IS_FAILING), oldest=Min(Coalesce("reconciled_at", "created_at"))
    )
    yield _gauge("sarvex_stores_failing", "Stores whose calls keep failing.", stores["failing"])
    yield _gauge(
        "sarvex_store_reconciliation_age_seconds",
        "Time since the last complete reconciliation of the store that is furthest behind.",
        _age(stores["oldest"], now),
    )


def _restores(now: datetime) -> Iterator[Metric]:
    yield _gauge(
        "sarvex_merchants_paused",
        "Merchants that take no payments until `after_restore` has run.",
        closed_merchants().count(),
    )


def _audit_log(now: datetime) -> Iterator[Metric]:
    yield _gauge(
        "sarvex_audit_chain_valid",
        "Whether verification has found no change to sealed audit entries.",
        is_chain_intact(),
    )
    yield _gauge(
        "sarvex_audit_verified_age_seconds",
        "Time since the start of the last complete verification of the audit log.",
        _age(last_verified_at(), now),
    )
    yield _gauge(
        "sarvex_audit_unsealed_age_seconds",
        "Age of the oldest unsealed audit entry.",
        _age(unsealed_since(), now),
    )


READERS: tuple[Reader, ...] = (
    _queues,
    _unknown_operations,
    _findings,
    _reconciliations,
    _stores,
    _restores,
    _audit_log,
)


def _gauge(name: str, documentation: str, value: float) -> Metric:
    return GaugeMetricFamily(name, documentation, value=value)


def _age(since: datetime | None, now: datetime) -> float:
    return max((now - since).total_seconds(), 0.0) if since else 0.0
