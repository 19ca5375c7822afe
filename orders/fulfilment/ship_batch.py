"""Ship a batch of orders. Each line ships independently and at most once."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial

from idempotency.responses import Claim
from orders.clock import Stopwatch
from orders.errors import ServiceError
from orders.fulfilment.ship_order import ship_order
from orders.models import Order, ShipmentBatch, ShipmentLine

Status = ShipmentLine.Status


def ship_batch(
    batch: ShipmentBatch,
    *,
    claim_of: Callable[[ShipmentLine], Claim],
    time_limit: timedelta,
    now: datetime,
) -> int:
    """Ship the lines that are ready, for about `time_limit`; return how many are left.

    `claim_of` gives each line a stable idempotency key. If the process crashes between shipping a
    line and marking it, resubmitting the batch replays the result.
    """
    ShipmentBatch.objects.filter(id=batch.id, confirmed_at=None).update(confirmed_at=now)
    lines = list(batch.lines.filter(status=Status.READY).select_related("order").order_by("number"))
    stopwatch = Stopwatch.now()
    for position, line in enumerate(lines):
        if stopwatch.ago() > time_limit:
            return len(lines) - position
        _ship(line, claim_of(line), now=now)
    return batch.lines.filter(status=Status.READY).count()


def _is_as_previewed(batch: ShipmentBatch, order: Order) -> bool:
    """Only a parcel or a refund by item, even a failed one, changes what is left to ship."""
    is_whole = not order.parcels and order.item_refunds is None
    return is_whole or order.updated_at <= batch.created_at


def _ship(line: ShipmentLine, claim: Claim, *, now: datetime) -> None:
    status, detail = Status.SHIPPED, ""
    try:
        ship_order(
            claim=claim,
            carrier=line.carrier or None,
            tracking_number=line.tracking_number or None,
            parcels=line.parcels or (),
            is_unchanged=partial(_is_as_previewed, line.batch),
            expected_amount_disputed=0,
            despite_holds=line.holds or (),
            is_by_user=True,
            now=now,
        )
    except ServiceError as error:
        # After a retryable error, the line stays ready.
        status = Status.READY if error.kind.retryable else Status.REFUSED
        detail = error.detail
    ShipmentLine.objects.filter(id=line.id, status=Status.READY).update(
        status=status, detail=detail
    )
