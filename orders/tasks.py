"""Periodic Celery tasks. They read their work from the database and are never retried."""

from __future__ import annotations

from contextlib import suppress
from datetime import timedelta

import structlog
from celery import shared_task
from celery.exceptions import Ignore
from django.utils import timezone
from redis.exceptions import LockError

from idempotency.redis_client import redis_client
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.buyers import saved_methods
from orders.cards.sync import sync_due
from orders.clock import Stopwatch
from orders.core.revocation_log import copy_entries
from orders.fulfilment.announce_holds import announce_holds
from orders.journal.book import book
from orders.merchants.go_live import update_modes
from orders.order_requests.close_requests import close_obsolete
from orders.payments import look_up
from orders.payments.stalled import release_stalled_operations
from orders.prune import PruneCounts, prune
from orders.reconciliation.provider_schedule import reconcile_due_providers
from orders.reconciliation.read_balances import read_due_balances
from orders.reconciliation.receive_event import recover_due_events
from orders.reconciliation.store_schedule import LOCK, reconcile_due_stores
from orders.reconciliation.unread_periods import read_due_periods
from orders.recovery.alerts import alert_staff
from orders.recovery.rebuild import DUE
from orders.recovery.run import Recovery
from orders.reports.attempt_rollups import roll_up_due
from orders.reports.rollups import roll_up
from orders.revocations.replay import apply_pending
from orders.search.index_orders import index_orders
from orders.search.unindexed import is_index_behind
from orders.stores.feeds.publish import BUILD_TIMEOUT, refresh_due_feed

log = structlog.get_logger(__name__)

ACTOR = "system:reconcile"
# The time limit per run, which frees the worker for other tasks. Beat soon schedules the next run.
TIME_LIMIT = timedelta(seconds=10)
# On the urgent queue, where payments wait behind the task.
URGENT_TIME_LIMIT = timedelta(seconds=1)


@shared_task(name="orders.reconcile_operations", ignore_result=True)
def reconcile_operations() -> None:
    """Look up due operations, then apply the provider events that were waiting for them.

    Concurrent runs do not repeat each other's look-ups.
    """
    release_stalled_operations()
    for _ in look_up.look_up_due(actor=ACTOR, time_limit=TIME_LIMIT):
        pass
    recover_due_events(time_limit=TIME_LIMIT)


@shared_task(name="orders.sync_cards", ignore_result=True)
def sync_cards() -> None:
    """Read the cards and card authorisations that are due, and retry unsent freezes."""
    sync_due(time_limit=TIME_LIMIT)


@shared_task(name="orders.sync_saved_methods", ignore_result=True)
def sync_saved_methods() -> None:
    """Find the methods that buyers have saved, and remove those of ended consents."""
    saved_methods.sync_due(time_limit=TIME_LIMIT)


@shared_task(name="orders.reconcile_providers", ignore_result=True)
def reconcile_providers() -> None:
    """Reconcile the batches that are due; `orders.reconciliation.schedule` decides when."""
    reconcile_due_providers(actor=ACTOR, now=timezone.now(), time_limit=TIME_LIMIT)


@shared_task(name="orders.reconcile_stores", ignore_result=True)
def reconcile_stores() -> None:
    """Reconcile the stores that are due; `orders.reconciliation.store_schedule` decides when."""
    reconcile_due_stores(time_limit=TIME_LIMIT)


@shared_task(name="orders.refresh_feeds", ignore_result=True)
def refresh_feeds() -> None:
    """Share the lock of store reconciliation, so that slow stores occupy only one worker."""
    lock = redis_client().lock(LOCK, timeout=(TIME_LIMIT + BUILD_TIMEOUT).seconds, blocking=False)
    with suppress(LockError), lock:
        stopwatch = Stopwatch.now()
        while stopwatch.ago() < TIME_LIMIT and refresh_due_feed():
            pass


@shared_task(name="orders.read_balances", ignore_result=True)
def read_balances() -> None:
    """Import the due batches of balance transactions, and update the daily rollups."""
    for merchant in read_due_balances(time_limit=TIME_LIMIT):
        roll_up(merchant, now=timezone.now())


@shared_task(name="orders.book_orders", ignore_result=True)
def book_orders() -> None:
    """Append the orders' new movements to the journal."""
    if remaining := book(time_limit=TIME_LIMIT):
        log.info("filling_journal", remaining=remaining)


@shared_task(name="orders.roll_up_attempts", ignore_result=True)
def roll_up_attempts() -> None:
    """Count the payment attempts and retries of past days for the dashboard."""
    roll_up_due(now=timezone.now(), time_limit=TIME_LIMIT)


@shared_task(name="orders.close_requests", ignore_result=True)
def close_requests() -> None:
    close_obsolete(now=timezone.now())


@shared_task(name="orders.copy_revocations", ignore_result=True)
def copy_revocations() -> None:
    """Add other processes' revocations to this host's log. An alert fires if that keeps failing."""
    if not copy_entries():
        raise Ignore("the revocation log cannot be written")


@shared_task(name="orders.finish_restore", ignore_result=True)
def finish_restore() -> None:
    """Report a pause, read paused providers, recover their orders, and repeat waiting erasures."""
    alert_staff()
    lock = redis_client().lock("sarvex:finish-restore", timeout=600, blocking=False)
    with suppress(LockError), lock:  # an overlap is safe, but would occupy more workers
        for message in [*read_due_periods(), *Recovery().run(DUE), *apply_pending()[1]]:
            log.warning("finishing_restore", detail=message)


@shared_task(name="orders.announce_holds", ignore_result=True)
def announce_changed_holds() -> None:
    """Send an event for each order whose shipping holds have changed unannounced."""
    announce_holds(time_limit=TIME_LIMIT)


@shared_task(name="orders.watch_anomalies", ignore_result=True)
def record_anomalies() -> None:
    """Bring the merchants' modes up to date, then record current and ended anomalies.

    If any check fails, the task does not count as successful. An alert fires if that persists.
    """
    update_modes()
    if missed := watch_anomalies():
        raise Ignore(f"anomaly checks failed: {missed}")


@shared_task(name="orders.index_orders", ignore_result=True)
def index_new_orders() -> None:
    """Write the search terms of new orders and unpaid checkouts."""
    if count := index_orders(time_limit=TIME_LIMIT):
        log.info("orders_indexed", count=count)


@shared_task(name="orders.catch_up_index", ignore_result=True)
def catch_up_index() -> None:
    """Index from the urgent queue if searches are incomplete, as when the long one is busy."""
    if is_index_behind(None) and (count := index_orders(time_limit=URGENT_TIME_LIMIT)):
        log.info("orders_indexed", count=count)


@shared_task(name="orders.prune", ignore_result=True)
def prune_expired(*, legacy_guest_carts: bool = False) -> PruneCounts:
    """Delete records past their retention period. Log and return the counts."""
    pruned = prune(actor="system:prune", now=timezone.now(), legacy_guest_carts=legacy_guest_carts)
    log.info(
        "pruned",
        lines=pruned.audit_entries,
        merchant_events=pruned.merchant_events,
        arrivals=pruned.idempotency.logged_requests,
        events=pruned.idempotency.events,
        keys=pruned.idempotency.keys,
        answers=pruned.idempotency.responses,
        guest_carts=pruned.guest_carts,
        sessions=pruned.sessions,
    )
    return pruned
