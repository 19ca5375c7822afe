"""Write the outbox events of checkout completions at a fixed rate, without the requests.

Merchants take turns. One machine cannot serve that rate while it also runs the workers and the load
generator, so this measures the outbox in isolation.
"""

from __future__ import annotations

import time
from datetime import timedelta

from django.conf import settings
from django.db import transaction

from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import write, write_time
from orders.models import Merchant

TOPIC = "sync.order.created"
MERCHANT = "announcer"
# Padded to the size of an order document.
PAYLOAD = {
    "object": "order",
    "line_items": [{"name": "Black tee", "quantity": 2}],
    "pad": "x" * 900,
}


def announce(rate: float, seconds: float, merchant_ids: list[str]) -> float:
    """Write evenly spaced transactions, and return the rate that was reached."""
    if not merchant_ids:
        Merchant.objects.get_or_create(id=MERCHANT, defaults={"name": MERCHANT, "currency": "usd"})
        merchant_ids = [MERCHANT]
    count = int(rate * seconds)
    started_at = time.perf_counter()
    for number in range(count):
        time.sleep(max(started_at + number / rate - time.perf_counter(), 0))
        _write_events(merchant_ids[number % len(merchant_ids)])
    return count / (time.perf_counter() - started_at)


def _write_events(merchant_id: str) -> None:
    """Write one completion's events: a delayed recovery event and an immediate order event."""
    subject = new_event_id()
    recovery_delay: timedelta = settings.SARVEX_STALE_AFTER
    with transaction.atomic():
        write(
            [
                _event(
                    "serving.checkout.order_intent",
                    merchant_id,
                    f"op-{subject}",
                    due_in=recovery_delay,
                ),
                _event(TOPIC, merchant_id, subject, due_in=timedelta(0)),
            ]
        )


def _event(topic: str, merchant_id: str, subject: str, *, due_in: timedelta) -> OutboxEvent:
    return OutboxEvent(
        event_id=new_event_id(),
        topic=topic,
        merchant=merchant_id,
        subject=subject,
        sequence=1,
        payload=PAYLOAD,
        due_at=write_time(due_in),
    )
