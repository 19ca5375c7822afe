"""Take order numbers from the merchant's database sequence, which never blocks a purchase.

A trigger creates the sequence with its merchant. A charge takes its number when it is accepted, so
a declined one leaves a gap.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any

from idempotency.statements import FunctionCall, fetch_row
from orders.models import Order

MIN_SKIPPED = 1000


class _NextSerial(FunctionCall):
    function = "next_order_serial"


def serial_on_write(merchant_id: str) -> Any:
    """Return a column placeholder that the row's write replaces with the next number."""
    return _NextSerial(merchant_id)


def next_serial(merchant_id: str) -> int:
    (serial,) = fetch_row("SELECT next_order_serial($1)", [merchant_id])
    return int(serial)


def skip_lost_numbers(merchant_ids: list[str], *, since: datetime, now: datetime) -> None:
    """After a restore, skip the numbers that may have been issued to buyers in the lost period.

    Their count is unknown, so it is estimated generously from the period before.
    """
    before = Order.objects.filter(created_at__range=(since - (now - since), since))
    for merchant_id in merchant_ids:
        count = MIN_SKIPPED + 3 * before.filter(merchant_id=merchant_id).count()
        skip = "SELECT max(next_order_serial($1)) FROM generate_series(1, $2::bigint)"
        fetch_row(skip, [merchant_id, str(count)])
