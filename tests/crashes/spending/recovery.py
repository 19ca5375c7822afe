"""Advance time and run the worker until recovery is complete."""

from __future__ import annotations

import time
from datetime import timedelta

from django.db.models.functions import Now

from idempotency.models import OutboxEvent
from orders.models import Card, CardAuthorization, Operation, ProviderEvent
from orders.webhooks.publish import publish_events
from tests.crashes.steps import let_time_pass
from tests.support.runner.timeouts import TEST_TIMEOUT

SETTLED = (Card.Status.ACTIVE, Card.Status.FROZEN, Card.Status.CLOSED, Card.Status.FAILED)


def age(stack, shop, *, cards=True):
    """Let the leases of a dead process expire, and make the periodic card reads due or not."""
    let_time_pass(stack, shop)
    scheduled = CardAuthorization.objects.filter(card__merchant=shop.id).exclude(next_sync_at=None)
    scheduled.update(next_sync_at=Now() if cards else Now() + timedelta(hours=1))


def run_worker_until_idle(stack, shop):
    """Run the worker without its backoffs until nothing is left to do, then pause it again."""
    operations = Operation.objects.filter(merchant=shop.id).exclude(status__in=Operation.FINAL)
    events = ProviderEvent.objects.filter(merchant=shop.id, processed_at=None)
    cards = Card.objects.filter(merchant=shop.id).exclude(status__in=SETTLED)
    outbox = OutboxEvent.objects.filter(merchant=shop.id, delivered_at=None)
    reads = CardAuthorization.objects.filter(card__merchant=shop.id, next_sync_at__lte=Now())
    work = (operations, events, cards, outbox, reads)
    deadline = time.monotonic() + TEST_TIMEOUT
    while True:
        stack.pause_worker()
        publish_events()  # no process of this stack sends webhooks
        if not any(rows.exists() for rows in work):
            return
        assert time.monotonic() < deadline, f"not idle: {[list(rows.values()) for rows in work]}"
        operations.filter(status="indeterminate").update(next_look_at=Now())
        events.update(due_at=Now())
        cards.update(next_sync_at=Now())
        outbox.update(due_at=Now())
        stack.resume_worker()
        time.sleep(0.1)
