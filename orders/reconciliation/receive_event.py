"""Receive a provider's event: store it, and let it settle what it is about, once.

The request that brings an event tries first. What has to wait is due, whoever dies meanwhile, and a
worker tries again.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from datetime import datetime, timedelta

import structlog

from idempotency.fair_share import Turns
from orders.anomalies.unconfirmed_events import is_dismissed
from orders.handlers.base import ProviderEventData
from orders.models import Merchant, ProviderEvent
from orders.payments.sync.provider_changes import (
    ProviderSilent,
)
from orders.reconciliation import stored_events
from orders.reconciliation.apply_event import EventNotSettledYet, apply_event
from orders.reconciliation.lagging_reads import ReadLags

log = structlog.get_logger(__name__)

LATER = "stored, and takes effect later"
NOT_CONFIRMED = "not confirmed by the provider's API, and closed by staff"
MAX_INLINE = 5
# Every event that had to wait asks the provider.
_turns = Turns(slow=0.0)


def receive_event(
    *,
    merchant: Merchant,
    handler: str,
    notice: ProviderEventData,
    request_id: str = "",
    now: datetime,
    has_room: bool = True,
) -> str:
    """Store a verified event, let it take effect, and return in a few words what it did.

    What an event says is not believed by its order of arrival: what it is about is looked up at
    the provider, and what the provider says now is settled. What has ended stays as it is. An
    event that was worked on before does nothing.

    Without `has_room`, and whenever it cannot take effect yet, it is left to a worker. An error
    means that it may not be stored, and that the provider should send it again.
    """
    return receive_events(
        merchant=merchant,
        handler=handler,
        notices=[notice],
        request_id=request_id,
        now=now,
        has_room=has_room,
    )


def receive_events(
    *,
    merchant: Merchant,
    handler: str,
    notices: Sequence[ProviderEventData],
    request_id: str = "",
    now: datetime,
    has_room: bool = True,
) -> str:
    """Do `receive_event` for one webhook's events, storing all before any is applied.

    A worker applies all but the first few, so that the provider gets its response in time.
    """
    inline = MAX_INLINE if has_room else 0
    events = [
        stored_events.store(merchant, handler, notice, now=now, is_leased=index < inline)
        for index, notice in enumerate(notices)
    ]
    effects = []
    for index, event in enumerate(events):
        if event.processed_at is not None:
            effects.append("seen before")
        else:
            effects.append(_take_up(event, request_id=request_id) if index < inline else LATER)
    return "; ".join(dict.fromkeys(effects)) or "no events"


def take_up_due_events(*, at_most: timedelta) -> int:
    """Let stored events take effect that are due for it; return how many were tried.

    Stops when none is left or the time is up. Merchants take turns, so that neither a flood of one
    merchant's events nor its slow provider holds up the others'.
    """
    until, tried = time.monotonic() + at_most.total_seconds(), 0
    while time.monotonic() < until:
        last = _turns.last()
        event = stored_events.lease_due(excluded=last) or (
            stored_events.lease_due() if last else None
        )
        if event is None:
            break
        with _turns.of(event.merchant_id):
            _take_up(event, request_id="")
        tried += 1
    return tried


def _take_up(event: ProviderEvent, *, request_id: str) -> str:
    """Let an event take effect, or put it off."""
    try:
        notice = stored_events.notice_of(event)
        effect = apply_event(event.merchant, event, notice, request_id=request_id)
    except (EventNotSettledYet, ProviderSilent, ReadLags) as reason:
        if isinstance(reason, ReadLags) and is_dismissed(event):
            log.warning("event_not_confirmed", merchant=event.merchant_id, event_id=event.event_id)
            stored_events.end(event, effect=NOT_CONFIRMED)
            return NOT_CONFIRMED
        log.info("event_put_off", merchant=event.merchant_id, event_id=event.event_id)
        stored_events.put_off(event, why=str(reason))
        return LATER
    except Exception as error:
        # Whatever went wrong is this event's own: it stays due, and the others go on.
        log.exception("event_failed", merchant=event.merchant_id, event_id=event.event_id)
        stored_events.put_off(event, why=type(error).__name__)
        return LATER
    stored_events.end(event, effect=effect)
    return effect
