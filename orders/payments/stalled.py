"""Hand an accepted operation to another worker when the first has not begun sending it."""

from __future__ import annotations

from django.conf import settings
from django.db.models.functions import Now

from idempotency.models import OutboxEvent
from orders.base.inline import Inline
from orders.core.events import ORDER_INTENT
from orders.models import Operation


def release_stalled_operations() -> int:
    """End the leases that have not led to a submission within `SARVEX_STALE_AFTER`; count them.

    A worker that loses its database connection cannot release its lease, and the buyer would wait
    until the lease expires. This is safe if the worker is merely slow: only one worker will find
    the operation `accepted`.
    """
    accepted = Operation.objects.filter(status=Inline(Operation.Status.ACCEPTED))
    events = OutboxEvent.objects.filter(
        subject__in=accepted.values("id"),
        topic=ORDER_INTENT,
        lease_until__lt=Now() + (settings.SARVEX_OUTBOX_LEASE - settings.SARVEX_STALE_AFTER),
    )
    return events.update(lease_until=None, due_at=Now())
