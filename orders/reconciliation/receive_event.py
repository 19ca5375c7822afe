"""Store provider events and apply each one once.

The webhook request makes the first attempt. If the event must wait or the process crashes, the
event stays due and a worker retries it.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from datetime import datetime, timedelta

import structlog

from idempotency.fair_share import FairShare
from orders.anomalies.unconfirmed_events import is_dismissed
from orders.handlers.base import ProviderEventData
from orders.models import Merchant, ProviderEvent
from orders.payments.sync.provider_changes import (
    PaymentUnreadable,
)
from orders.reconciliation import stored_events
from orders.reconciliation.apply_event import EventNotSettledYet, apply_event
from orders.reconciliation.lagging_reads import StaleRead

log = structlog.get_logger(__name__)

DEFERRED = "stored, and takes effect later"
NOT_CONFIRMED = "not confirmed by the provider's API, and closed by staff"
MAX_INLINE = 5
# Every deferred event calls the provider, so all of them count as slow.
_fair_share = FairShare(slow=0.0)


def receive_events(
    *,
    merchant: Merchant,
    handler: str,
    parsed_events: Sequence[ProviderEventData],
    request_id: str = "",
    now: datetime,
    apply_inline: bool = True,
) -> str:
    """Store all verified events of a webhook, apply them, and describe their effects briefly.

    Events can arrive out of order, so the provider's current state decides the outcome. Final
    statuses do not change, and a duplicate event has no effect.

    A worker applies all but the first few, so that the provider gets its response in time. It also
    applies those that must wait, and all of them without `apply_inline`. An exception means that
    an event may not be stored, so the provider should resend it.
    """
    inline = MAX_INLINE if apply_inline else 0
    events = [
        stored_events.store(merchant, handler, event_data, now=now, is_leased=index < inline)
        for index, event_data in enumerate(parsed_events)
    ]
    effects = []
    for index, event in enumerate(events):
        if event.processed_at is not None:
            effects.append("seen before")
        else:
            effects.append(
                _apply_or_defer(event, request_id=request_id) if index < inline else DEFERRED
            )
    return "; ".join(dict.fromkeys(effects)) or "no events"


def recover_due_events(*, time_limit: timedelta) -> int:
    """Apply due events for up to `time_limit`, and return the number attempted.

    Merchants take turns, so that one merchant's backlog or slow provider cannot delay the others.
    """
    until, attempted = time.monotonic() + time_limit.total_seconds(), 0
    while time.monotonic() < until:
        last = _fair_share.slow_merchants()
        event = stored_events.lease_due(excluded=last) or (
            stored_events.lease_due() if last else None
        )
        if event is None:
            break
        with _fair_share.track(event.merchant_id):
            _apply_or_defer(event, request_id="")
        attempted += 1
    return attempted


def _apply_or_defer(event: ProviderEvent, *, request_id: str) -> str:
    try:
        event_data = stored_events.event_data_of(event)
        effect = apply_event(event.merchant, event, event_data, request_id=request_id)
    except (EventNotSettledYet, PaymentUnreadable, StaleRead) as reason:
        if isinstance(reason, StaleRead) and is_dismissed(event):
            log.warning("event_not_confirmed", merchant=event.merchant_id, event_id=event.event_id)
            stored_events.mark_applied(event, effect=NOT_CONFIRMED)
            return NOT_CONFIRMED
        log.info("event_put_off", merchant=event.merchant_id, event_id=event.event_id)
        stored_events.schedule_retry(event, why=str(reason))
        return DEFERRED
    except Exception as error:
        # Retry this event later, without blocking the others.
        log.exception("event_failed", merchant=event.merchant_id, event_id=event.event_id)
        stored_events.schedule_retry(event, why=type(error).__name__)
        return DEFERRED
    stored_events.mark_applied(event, effect=effect)
    return effect
