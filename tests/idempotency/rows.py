"""Factories for idempotency claims, records and outbox events."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import Any

from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from idempotency import claims
from idempotency.claims import ClaimedKey, claim_key
from idempotency.models import IdempotencyRecord, OutboxEvent, new_event_id
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes, write

DAY = timedelta(days=1)
CONCURRENCY = 50  # concurrent callers
State = IdempotencyRecord.State


def a_claim(**fields: Any) -> Claim:
    """Return a claim with a unique key."""
    return Claim(
        **{
            "merchant": "acme",
            "key": f"key-{secrets.token_hex(8)}",
            "actor": "agent:bot",
            "fingerprint": "f" * 64,
            "route": "complete_checkout",
            "subject": "cs_1",
            "request_id": "req_1",
            **fields,
        }
    )


def a_response(**fields: Any) -> ActionResponse:
    """Return a final response that expires in a day."""
    return ActionResponse(
        **{
            "status": 200,
            "body": b'{"object":"order"}',
            "headers": {"Content-Type": "application/json"},
            "final": True,
            "expires_at": timezone.now() + DAY,
            **fields,
        }
    )


def claimed(claim: Claim, *, operation_id: str = "op_1") -> ClaimedKey:
    """Claim a key and commit."""
    with transaction.atomic(durable=True):
        return claim_key(claim, operation_id=operation_id)


def locked(record_id: int) -> IdempotencyRecord:
    """Lock and return a record, ready for `write`."""
    return track_changes(IdempotencyRecord.objects.select_for_update().get(id=record_id))


def release(record_id: int) -> bool:
    """Release a key, and return whether its state changed."""
    return _transition(claims.mark_released, record_id)


def leave_unresolved(record_id: int) -> bool:
    """Mark a key as unresolved, and return whether its state changed."""
    return _transition(claims.mark_unresolved, record_id)


def _transition(change: Callable[[IdempotencyRecord], IdempotencyRecord], record_id: int) -> bool:
    with transaction.atomic():
        key = locked(record_id)
        before = key.state
        write([change(key)])
    return key.state != before


def store_response(
    record_id: int, response: ActionResponse, *, result_id: str, window: timedelta
) -> ActionResponse:
    """Store a key's final response."""
    with transaction.atomic():
        key = claims.set_response(locked(record_id), response, result_id, window)
        write([key])
    return replace(response, final=True, expires_at=key.expires_at)


def claim_and_store(claim: Claim, response: ActionResponse | None = None) -> ActionResponse:
    """Claim a key and store a response that expires in a day."""
    key = claimed(claim)
    return store_response(key.record_id, response or a_response(), result_id="order_1", window=DAY)


def backdate_responses(by: timedelta, **filters: str) -> None:
    """Backdate stored responses, bypassing the trigger that makes them immutable."""
    table, rule = IdempotencyRecord._meta.db_table, "stored_answers_stand"
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER {rule}")
        IdempotencyRecord.objects.filter(state=State.ANSWERED, **filters).update(
            first_seen_at=F("first_seen_at") - by,
            answered_at=F("answered_at") - by,
            expires_at=F("expires_at") - by,
        )
        cursor.execute(f"ALTER TABLE {table} ENABLE TRIGGER {rule}")


def a_record(**fields: Any) -> IdempotencyRecord:
    """Save a record. In the `ANSWERED` state it gets a default response."""
    now = timezone.now()
    fields.setdefault("state", State.OPEN)
    if fields["state"] == State.ANSWERED:
        fields = {
            "answer_status": 200,
            "answered_at": now,
            "expires_at": now + DAY,
            "answer_body": b"{}",
            **fields,
        }
    record = IdempotencyRecord(
        **{
            "merchant": "acme",
            "key": f"key-{secrets.token_hex(8)}",
            "generation": 0,
            "fingerprint": "f" * 64,
            "actor": "agent:bot",
            "route": "complete_checkout",
            "subject": "cs_1",
            "request_id": "req_1",
            "first_seen_at": now,
            **fields,
        }
    )
    record.save(force_insert=True)
    return record


def an_event(**fields: Any) -> OutboxEvent:
    """Return an unsaved event that has no subscriber and is due in a year."""
    return OutboxEvent(
        **{
            "event_id": new_event_id(),
            "topic": "tests.nobody",
            "merchant": "acme",
            "subject": secrets.token_hex(8),
            "sequence": 1,
            "payload": {},
            "due_at": timezone.now() + timedelta(days=365),
            **fields,
        }
    )


def a_saved_event(**fields: Any) -> OutboxEvent:
    event = an_event(**fields)
    event.save(force_insert=True)
    return event


def generations_of(claim: Claim) -> list[tuple[int, str]]:
    """Return the generation and state of every record of a key."""
    records = IdempotencyRecord.objects.filter(merchant=claim.merchant, key=claim.key)
    return list(records.order_by("generation").values_list("generation", "state"))


def with_subject(claim: Claim, subject: str, **fields: str) -> Claim:
    """Return a claim with the same key, but a different subject and fingerprint."""
    return replace(claim, subject=subject, fingerprint=subject.ljust(64, "-"), **fields)
