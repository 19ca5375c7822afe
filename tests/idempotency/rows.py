"""Claims, records and events, as tests speak of them."""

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
from idempotency.responses import Answer, Claim
from idempotency.rows import remembered, write

DAY = timedelta(days=1)
MANY = 50  # callers at once
State = IdempotencyRecord.State


def a_claim(**facts: Any) -> Claim:
    """Return a claim of a key that no other test has."""
    return Claim(
        **{
            "merchant": "acme",
            "key": f"key-{secrets.token_hex(8)}",
            "actor": "agent:bot",
            "fingerprint": "f" * 64,
            "route": "complete_checkout",
            "subject": "cs_1",
            "request_id": "req_1",
            **facts,
        }
    )


def an_answer(**facts: Any) -> Answer:
    """Return a final answer that lasts a day."""
    return Answer(
        **{
            "status": 200,
            "body": b'{"object":"order"}',
            "headers": {"Content-Type": "application/json"},
            "final": True,
            "expires_at": timezone.now() + DAY,
            **facts,
        }
    )


def claimed(claim: Claim, *, operation_id: str = "op_1") -> ClaimedKey:
    """Claim a key for good, in a transaction of its own."""
    with transaction.atomic(durable=True):
        return claim_key(claim, operation_id=operation_id)


def locked(record_id: int) -> IdempotencyRecord:
    """Return a key as whoever settles it has it."""
    return remembered(IdempotencyRecord.objects.select_for_update().get(id=record_id))


def release(record_id: int) -> bool:
    """Say that nothing happened under a key; whether that changed anything."""
    return _becomes(claims.released, record_id)


def leave_unresolved(record_id: int) -> bool:
    """Say that nobody works on a key any longer; whether that changed anything."""
    return _becomes(claims.unresolved, record_id)


def _becomes(other: Callable[[IdempotencyRecord], IdempotencyRecord], record_id: int) -> bool:
    with transaction.atomic():
        key = locked(record_id)
        before = key.state
        write([other(key)])
    return key.state != before


def answer_key(record_id: int, answer: Answer, *, result_id: str, window: timedelta) -> Answer:
    """Give a key its final answer."""
    with transaction.atomic():
        key = claims.answered(locked(record_id), answer, result_id, window)
        write([key])
    return replace(answer, final=True, expires_at=key.expires_at)


def answered(claim: Claim, answer: Answer | None = None) -> Answer:
    """Claim a key and give it its answer for a day."""
    standing = claimed(claim)
    return answer_key(standing.record_id, answer or an_answer(), result_id="order_1", window=DAY)


def let_answers_age(by: timedelta, **whose: str) -> None:
    """Make answers older than they are, which a rule forbids everybody."""
    table, rule = IdempotencyRecord._meta.db_table, "stored_answers_stand"
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER {rule}")
        IdempotencyRecord.objects.filter(state=State.ANSWERED, **whose).update(
            first_seen_at=F("first_seen_at") - by,
            answered_at=F("answered_at") - by,
            expires_at=F("expires_at") - by,
        )
        cursor.execute(f"ALTER TABLE {table} ENABLE TRIGGER {rule}")


def a_record(**facts: Any) -> IdempotencyRecord:
    """Write a record; an answered one has an answer unless it says otherwise."""
    now = timezone.now()
    facts.setdefault("state", State.OPEN)
    if facts["state"] == State.ANSWERED:
        facts = {
            "answer_status": 200,
            "answered_at": now,
            "expires_at": now + DAY,
            "answer_body": b"{}",
            **facts,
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
            **facts,
        }
    )
    record.save(force_insert=True)
    return record


def an_event(**facts: Any) -> OutboxEvent:
    """Return an unwritten event to which nobody subscribes, due in a year."""
    return OutboxEvent(
        **{
            "event_id": new_event_id(),
            "topic": "tests.nobody",
            "merchant": "acme",
            "subject": secrets.token_hex(8),
            "sequence": 1,
            "payload": {},
            "due_at": timezone.now() + timedelta(days=365),
            **facts,
        }
    )


def a_written_event(**facts: Any) -> OutboxEvent:
    """Write an event and return it."""
    event = an_event(**facts)
    event.save(force_insert=True)
    return event


def lives_of(claim: Claim) -> list[tuple[int, str]]:
    """Return the generation and state of every record of a key."""
    records = IdempotencyRecord.objects.filter(merchant=claim.merchant, key=claim.key)
    return list(records.order_by("generation").values_list("generation", "state"))


def about(claim: Claim, subject: str, **facts: str) -> Claim:
    """Return another request under the same key: about a subject, with a fingerprint of its own."""
    return replace(claim, subject=subject, fingerprint=subject.ljust(64, "-"), **facts)
