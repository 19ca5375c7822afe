"""Erase the buyer from stored responses, events and webhook deliveries."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import orjson

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.base.rendering_keys import Rendering
from orders.erasure.purchases import Purchases, locked, rewrite
from orders.erasure.redaction import Redactor
from orders.models import (
    MerchantEvent,
    MerchantEventStream,
    RefundRequest,
    WebhookAttempt,
    WebhookDelivery,
)
from orders.search.merchant_scope import is_among

# Far more than the clocks of the web servers and the database can differ.
CLOCK_MARGIN = timedelta(days=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class Copies:
    """The locked rows that repeat the documents of some purchases."""

    records: list[IdempotencyRecord]
    outbox: list[OutboxEvent]
    events: list[MerchantEvent]
    deliveries: list[WebhookDelivery]

    def responses(self) -> list[Any]:
        """Return the stored responses, which also have a cart's earlier names and addresses."""
        return [orjson.loads(_body(record) or b"null") for record in self.records]


def lock_copies(purchases: Purchases) -> Copies:
    records = locked(IdempotencyRecord.objects.filter(id__in=_record_ids(purchases)))
    outbox = OutboxEvent.objects.filter(is_among("subject", purchases.ids))
    if outbox.filter(topic__startswith="sync.", delivered_at=None).exists():
        # The sequencer may be copying a payload that it has read. This lock waits for it.
        stream = MerchantEventStream(merchant_id=purchases.merchant_id)
        MerchantEventStream.objects.bulk_create([stream], ignore_conflicts=True)
        locked(MerchantEventStream.objects.filter(merchant=purchases.merchant_id))
    queued = locked(outbox)
    events = [
        *MerchantEvent.objects.filter(is_among("event_id", [row.event_id for row in queued])),
        *_events_without_outbox_row(purchases),
    ]
    events = list({event.id: event for event in events}.values())
    deliveries = locked(WebhookDelivery.objects.filter(event__in=events))
    return Copies(records=records, outbox=queued, events=events, deliveries=deliveries)


def erase_copies(copies: Copies, redactor: Redactor) -> Iterator[tuple[str, int]]:
    """Yield each kind of row with the number that changed."""

    def response(record: IdempotencyRecord) -> dict[str, Any]:
        return {"answer_body": redactor.body(_body(record))} if record.answer_body else {}

    def payload(event: OutboxEvent) -> dict[str, Any]:
        return {"payload": redactor.document(event.payload)}

    def body(row: MerchantEvent | WebhookDelivery) -> dict[str, Any]:
        return {"body": redactor.body(row.body.encode()).decode()}

    def reply(attempt: WebhookAttempt) -> dict[str, Any]:
        return {"response_body": redactor.note(attempt.response_body)}

    yield "stored responses", rewrite(copies.records, response)
    yield "outbox events", rewrite(copies.outbox, payload)
    yield "merchant events", rewrite(copies.events, body)
    yield "webhook deliveries", rewrite(copies.deliveries, body)
    attempts = WebhookAttempt.objects.filter(delivery__in=copies.deliveries)
    yield "webhook responses", rewrite(attempts, reply)


def _body(record: IdempotencyRecord) -> bytes:
    return bytes(record.answer_body or b"")


def _record_ids(purchases: Purchases) -> list[int]:
    if not purchases.checkouts:
        return []
    records = IdempotencyRecord.objects.filter(merchant=purchases.merchant_id)
    requests = RefundRequest.objects.filter(is_among("order", purchases.order_ids))
    subjects = [*purchases.ids, *requests.values_list("id", flat=True)]
    keys = dict(records.filter(is_among("subject", subjects)).values_list("id", "key"))
    names = [kind.key_for(key) for key in keys.values() for kind in Rendering]
    renderings = records.filter(is_among("key", names))
    # A creation has no subject, and `result_id` no index: this reads the merchant's creations.
    first_created_at = min(checkout.created_at for checkout in purchases.checkouts)
    creations = records.filter(
        is_among("result_id", purchases.checkout_ids),
        subject="",
        expires_at__gte=first_created_at - CLOCK_MARGIN,
    )
    return [
        *keys,
        *(operation.record_id for operation in purchases.operations),
        *renderings.values_list("id", flat=True),
        *creations.values_list("id", flat=True),
    ]


def _events_without_outbox_row(purchases: Purchases) -> list[MerchantEvent]:
    """Return the events that outlive their outbox rows under a retention of less than 30 days."""
    if not purchases.checkouts:
        return []
    events = MerchantEvent.objects.filter(merchant=purchases.merchant_id)
    delivered = OutboxEvent.objects.filter(delivered_at__isnull=False).order_by("id")
    # Pruning goes by the time of delivery, so every pruned row was delivered before this one.
    if oldest_kept := delivered.values_list("delivered_at", flat=True).first():
        events = events.filter(created_at__lte=oldest_kept)
    ids = [*purchases.checkout_ids, *purchases.order_ids, *purchases.budget_ids]
    return list(events.filter(body__regex="|".join(ids)))
