"""Give the periodic tasks the work of one ordinary run."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from itertools import count
from typing import Any

from django.conf import settings
from django.utils import timezone

from audit.models import Verification
from orders.models import BalanceReading, Card, ProviderComparison
from orders.prune import prune
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import SLACK
from orders.reconciliation.record_reconciliation import record_reconciliation
from orders.reconciliation.schedule import RECONCILIATION_PERIOD, period_start
from orders.webhooks.publish import publish_events
from sarvex.celery import app
from sarvex.dev.bench.features.shop import Shop
from sarvex.dev.errors import DevError

ACTOR, PRUNE = "system:bench", "orders.prune"
NEW_PURCHASES = 3  # before each run of a task that follows purchases
_nights = count()


def catch_up(shop: Shop) -> None:
    """Do the background work that seeding skips, except pruning."""
    app.loader.import_default_modules()
    _reconcile_recent(shop)  # finds the card's authorisation
    oldest = shop.merchant.orders.earliest("created_at").created_at  # not at the sandbox
    _reconcile(shop, oldest, oldest + SLACK + timedelta(minutes=1))
    for entry in settings.CELERY_BEAT_SCHEDULE.values():
        if entry["task"] != PRUNE:
            _make_due(shop, entry["task"])
            app.tasks[entry["task"]].run()
    while publish_events():
        pass


def prepare(shop: Shop, name: str) -> Callable[[], Any]:
    if name == "reconciliation":
        return partial(_reconcile_recent, shop)
    if name == PRUNE:
        night = timezone.now() + timedelta(days=next(_nights))
        prune(actor=ACTOR, now=night)
        return partial(prune, actor=ACTOR, now=night + timedelta(days=1))
    for sku in shop.skus[:NEW_PURCHASES]:
        shop.buy([{"sku": sku, "quantity": 1}])
    _make_due(shop, name)
    return app.tasks[name].run


def _make_due(shop: Shop, name: str) -> None:
    now = timezone.now()
    match name:
        case "orders.reconcile_providers":
            begin = period_start(now) - RECONCILIATION_PERIOD
            ProviderComparison.objects.update(compared_until=begin, due_at=now)
        case "orders.read_balances":
            BalanceReading.objects.update(due_at=now)
        case "orders.sync_cards":
            Card.objects.update(next_sync_at=now)
        case "orders.refresh_feeds":
            shop.merchant.feeds.update(due_at=now)
        case "audit.verify_trail":
            Verification.objects.all().delete()


def _reconcile_recent(shop: Shop) -> None:
    """Compare this run's payments with the sandbox's. The task waits until their period ends."""
    counts = _reconcile(shop, shop.opened_at, timezone.now())
    # Discrepancies are expected: the sandbox lacks the seeded purchases of the hour before.
    if counts.not_compared or counts.ours < shop.volume.recent:
        raise DevError(f"the reconciliation ended with {counts}")


def _reconcile(shop: Shop, begin: datetime, end: datetime) -> ReconciliationCounts:
    counts = ReconciliationCounts()
    scope: dict[str, Any] = {"merchant": shop.merchant, "handler": "stripe", "actor": ACTOR}
    list(record_reconciliation(**scope, begin=begin, end=end, counts=counts))
    return counts
