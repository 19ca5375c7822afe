"""The outbox event for a payment whose mode contradicts its credentials."""

from __future__ import annotations

from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import write_time
from orders.models import Operation


def wrong_mode(charge: Operation) -> OutboxEvent:
    event_id = new_event_id()
    return OutboxEvent(
        event_id=event_id,
        topic="payment.wrong_mode",
        merchant=charge.merchant_id,
        subject=event_id,
        sequence=1,
        payload={"operation_id": charge.id},
        due_at=write_time(),
    )
