"""Subscribers of `sync.*` topics, as programs written for 0.1.0 register them."""

from datetime import timedelta

import pytest
from django.core.management import call_command
from django.db.models import Q
from django.db.models.functions import Now
from django.utils import timezone

from idempotency.models import OutboxEvent
from idempotency.prune import prune_idempotency
from orders.core.events import ORDER_CREATED
from orders.models import MerchantEvent
from orders.webhooks.publish import publish_events
from orders.webhooks.redeliver_event import redeliver_events

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

received, errors = [], []


def subscriber(event):
    if errors:
        raise errors.pop()
    received.append((event.topic, event.event_id, event.payload["order_id"]))


@pytest.fixture(autouse=True)
def subscribed(settings):
    received.clear()
    subscribers = {ORDER_CREATED: [f"{__name__}.subscriber"]}
    settings.OUTBOX_SUBSCRIBERS = settings.OUTBOX_SUBSCRIBERS | subscribers


def deliver():
    call_command("deliver_outbox", "--once")


@pytest.mark.parametrize("first", [deliver, publish_events])
def test_a_subscriber_and_the_merchant_get_the_same_event_once(acme, first):
    order_id = acme.bought()

    for step in (first, deliver, publish_events, deliver):
        step()

    event = MerchantEvent.objects.get(merchant=acme.id, type=ORDER_CREATED)
    assert received == [(ORDER_CREATED, event.event_id, order_id)]

    redeliver_events(event_ids=[event.event_id], actor="system:tests", now=timezone.now())
    deliver()
    assert len(received) == 2


def test_a_failing_subscriber_is_retried_without_delaying_the_merchant(acme):
    acme.bought()
    errors.append(ConnectionError())

    deliver()
    assert (received, MerchantEvent.objects.filter(merchant=acme.id).count()) == ([], 1)

    prune_idempotency(before=timezone.now() + timedelta(minutes=1), needed=Q(pk__gt=0))
    OutboxEvent.objects.filter(delivered_at=None).update(due_at=Now())
    deliver()
    assert len(received) == 1
