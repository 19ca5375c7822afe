"""Assign gapless sequence numbers to each merchant's events, and queue their deliveries.

Transactions can commit out of id order, so events are numbered after they commit, by one sequencer
per merchant at a time. An order's events are written under its lock, so they always commit in id
order.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import Any

import orjson
import structlog
from django.db import DatabaseError, connection, transaction
from django.db.models import BooleanField
from django.db.models.expressions import RawSQL

from idempotency.delivery import COLUMNS
from idempotency.models import OutboxEvent
from idempotency.relay import relay
from idempotency.wake_ups import wake_senders
from orders.base.json_documents import time_text
from orders.models import (
    MerchantEvent,
    MerchantEventStream,
    StoreOrder,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.models.compiled import next_object
from orders.webhooks.platform_events import platform_deliveries

log = structlog.get_logger(__name__)

BATCH = 500  # events per transaction

# Inlined, so that PostgreSQL uses the index `events_to_number`.
FOR_MERCHANTS = RawSQL("topic LIKE 'sync.%%'", (), BooleanField())
_NEXT = f"""
SELECT {COLUMNS} FROM unnest(%(merchants)s::text[]) AS waiting (name) CROSS JOIN LATERAL (
    SELECT * FROM idempotency_outboxevent AS event
    WHERE merchant = waiting.name AND topic LIKE 'sync.%%' AND delivered_at IS NULL
        AND NOT EXISTS (SELECT FROM orders_merchantevent WHERE event_id = event.event_id)
    ORDER BY id LIMIT %(each)s
) AS next ORDER BY id
"""  # noqa: S608 (only our own column names are put in)
# Rounds run twice a second or more, and the ORM would spend most of one on compiling these.
_WAITING = """
SELECT id, EXISTS (SELECT FROM orders_merchanteventstream WHERE merchant_id = merchant.id)
FROM orders_merchant AS merchant WHERE id = ANY(ARRAY(
    SELECT DISTINCT event.merchant FROM idempotency_outboxevent AS event
    WHERE topic LIKE 'sync.%%' AND delivered_at IS NULL
))
"""
_LOCK_STREAMS = """
SELECT merchant_id, last_sequence FROM orders_merchanteventstream
WHERE merchant_id = ANY(%(merchants)s::text[]) FOR UPDATE SKIP LOCKED
"""
_INSERTED = ("merchant_id", "sequence", "event_id", "type", "body", "traceparent")
_WRITE = """
WITH delivered AS (
    UPDATE idempotency_outboxevent SET delivered_at = statement_timestamp()
    WHERE id = ANY(%(ids)s::bigint[])
)
INSERT INTO orders_merchantevent ({0})
SELECT {0} FROM json_populate_recordset(NULL::orders_merchantevent, %(events)s::text::json)
RETURNING event_id, id, created_at
""".format(", ".join(_INSERTED))  # noqa: S608 (only our own column names are put in)
_HAS_READERS = """
SELECT EXISTS (SELECT FROM orders_webhookendpoint WHERE merchant_id = ANY(%(merchants)s::text[])),
    ARRAY(SELECT order_id FROM orders_storeorder WHERE order_id = ANY(%(subjects)s::text[]))
"""


@dataclass(frozen=True, slots=True)
class Round:
    published: int = 0
    has_more: bool = False


def publish_events() -> int:
    """Number a batch of new events, queue their deliveries, and return the number of events.

    Each merchant gets a share of the batch, so that no backlog delays other merchants. Call it
    until it returns 0. Safe to run concurrently.
    """
    return publish_round().published


def publish_round() -> Round:
    """Like `publish_events`, but also say whether a backlog remains."""
    has_stream = dict(_rows(_WAITING))
    if not has_stream:
        return Round()
    merchant_ids = list(has_stream)
    streams = [MerchantEventStream(merchant_id=name) for name in has_stream if not has_stream[name]]
    MerchantEventStream.objects.bulk_create(streams, ignore_conflicts=True)
    try:
        return _publish_next(merchant_ids)
    except DatabaseError:
        rounds = [_publish_or_log(merchant_id) for merchant_id in merchant_ids]
        return Round(
            sum(result.published for result in rounds), any(result.has_more for result in rounds)
        )


def _publish_or_log(merchant_id: str) -> Round:
    """Publish one merchant's next events. Log a failure, so that other merchants can continue."""
    try:
        return _publish_next([merchant_id])
    except DatabaseError:
        log.exception("events_not_numbered", merchant=merchant_id)
        return Round()


@transaction.atomic(durable=True)
def _publish_next(merchant_ids: list[str]) -> Round:
    """Publish the next events, skipping merchants that another sequencer has locked."""
    last = dict(_rows(_LOCK_STREAMS, merchants=merchant_ids))
    if not last:
        return Round()
    # Read after locking, so that the previous sequencer's writes are visible.
    per_merchant = max(BATCH // len(last), 1)
    rows = _rows(_NEXT, merchants=list(last), each=per_merchant)
    waiting = [next_object(OutboxEvent, iter(row)) for row in rows]
    if not waiting:
        return Round()
    events = []
    for event in waiting:
        last[event.merchant] += 1
        events.append(_numbered(event, last[event.merchant]))
    _write(events, delivered=waiting)
    subjects = [event.subject for event in waiting]
    [(has_endpoints, in_stores)] = _rows(_HAS_READERS, merchants=list(last), subjects=subjects)
    if has_endpoints:
        WebhookDelivery.objects.bulk_create(_deliveries(events, subjects))
        wake_senders()
    relay(waiting)
    if in_stores:
        StoreOrder.follow_changes(in_stores)
    return Round(len(events), per_merchant in Counter(event.merchant for event in waiting).values())


def _write(events: list[MerchantEvent], *, delivered: list[OutboxEvent]) -> None:
    values = [{name: getattr(event, name) for name in _INSERTED} for event in events]
    by_id = {event.event_id: event for event in events}
    ids = [event.id for event in delivered]
    for event_id, pk, created_at in _rows(_WRITE, events=orjson.dumps(values).decode(), ids=ids):
        by_id[event_id].id, by_id[event_id].created_at = pk, created_at


def _rows(sql: str, **parameters: Any) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return cursor.fetchall()


def _numbered(event: OutboxEvent, sequence: int) -> MerchantEvent:
    """Build the merchant's event. `body` is the exact payload to sign.

    `order_sequence` is the event's position among its order's events, if it has an order.
    """
    is_about_order = event.subject == event.payload.get("order_id")
    numbers = {
        "order_sequence": event.sequence if is_about_order else None,
        "sequence": sequence,
    }
    body = {
        "type": event.topic,
        "timestamp": time_text(event.created_at),
        "data": {**event.payload, **numbers},
    }
    return MerchantEvent(
        merchant_id=event.merchant,
        sequence=sequence,
        event_id=event.event_id,
        type=event.topic,
        body=orjson.dumps(body).decode(),
        traceparent=event.traceparent,
    )


def _deliveries(events: list[MerchantEvent], subjects: list[str]) -> list[WebhookDelivery]:
    """Return a delivery for each event and subscribed endpoint.

    Disabled endpoints are included, so that they catch up when they are enabled again.
    """
    endpoints: dict[str, list[WebhookEndpoint]] = defaultdict(list)
    platform_endpoints: list[WebhookEndpoint] = []
    merchant_ids = {event.merchant_id for event in events}
    for endpoint in WebhookEndpoint.objects.filter(merchant__in=merchant_ids, deleted_at=None):
        (platform_endpoints if endpoint.platform else endpoints[endpoint.merchant_id]).append(
            endpoint
        )
    deliveries = [
        WebhookDelivery(merchant_id=event.merchant_id, endpoint=endpoint, event=event)
        for event in events
        for endpoint in endpoints[event.merchant_id]
        if not endpoint.event_types or event.type in endpoint.event_types
    ]
    return deliveries + platform_deliveries(
        list(zip(events, subjects, strict=True)), platform_endpoints
    )
