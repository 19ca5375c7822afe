"""Pass merchant events (`sync.*`) on to their subscribers.

A merchant event counts as delivered once it is numbered. If its topic has a subscriber, a second
outbox row then points to it, so that a failing subscriber delays no webhook.
"""

from __future__ import annotations

from collections.abc import Iterable

from django.conf import settings
from django.db.models import QuerySet
from django.db.models.functions import Now

from idempotency.models import OutboxEvent, new_event_id

RELAY = "subscribers.relay"


def has_relayed_topics() -> bool:
    return any(topic.startswith("sync.") for topic in settings.OUTBOX_SUBSCRIBERS)


def relay(events: Iterable[OutboxEvent]) -> None:
    """Queue the events for their subscribers, in the transaction that numbers them."""
    OutboxEvent.objects.bulk_create(
        OutboxEvent(
            event_id=new_event_id(),
            topic=RELAY,
            merchant=event.merchant,
            subject=event.event_id,
            sequence=0,
            payload={"topic": event.topic},
            due_at=Now(),
        )
        for event in events
        if settings.OUTBOX_SUBSCRIBERS.get(event.topic)
    )


def relays() -> QuerySet[OutboxEvent]:
    return OutboxEvent.objects.filter(topic=RELAY)


def for_subscribers(event: OutboxEvent) -> OutboxEvent:
    """Return the event that a relay points to, or any other event itself."""
    if event.topic != RELAY:
        return event
    return OutboxEvent.objects.filter(event_id=event.subject).first() or event
