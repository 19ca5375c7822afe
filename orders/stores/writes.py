"""Record each store write before sending it, so that it can be recovered after a crash."""

from __future__ import annotations

from datetime import timedelta

from django.conf import settings
from django.db.models.functions import Coalesce, Now

from orders.stores.base import WriteRejected
from orders.stores.leases import Lease
from orders.stores.records import StoredOrder

CREATE, PAY = "create", "pay"


class LeaseLost(Exception):
    """Another process is syncing the order now, or it is no longer synced."""


def time_limit() -> timedelta:
    """Return how long a write may take, including any reads that it needs."""
    limit: timedelta = 2 * settings.SARVEX_PROVIDER_TIMEOUT
    return limit


def record_intent(lease: Lease, name: str, stored: StoredOrder | None) -> None:
    """Commit the intent to write. Raises `LeaseLost` or `WriteRejected`.

    A live merchant's store must not ship test orders. A test order without a copy stops syncing.
    """
    if lease.row.order.livemode is False:
        excluded = lease.own_row.filter(store__merchant__is_live=True)
        if name == CREATE:
            excluded.delete()
        elif name == PAY and excluded.exists():
            raise WriteRejected("Sarvex does not mark a test order as paid. Cancel and refund it.")
    copy = (
        {"stored_id": stored.id}
        if stored
        else {"may_exist_since": Coalesce("may_exist_since", Now())}
    )
    until = Now() + time_limit() + settings.SARVEX_STALE_AFTER
    if not lease.own_row.update(unconfirmed_write=name, unconfirmed_until=until, **copy):
        raise LeaseLost


def record_unconfirmed(lease: Lease) -> None:
    """Restart the waiting period from the time that the request was abandoned."""
    lease.own_row.update(unconfirmed_until=Now() + settings.SARVEX_STALE_AFTER)


def clear_intent(lease: Lease) -> None:
    """Record that the intended write did nothing."""
    lease.own_row.update(
        unconfirmed_write="", unconfirmed_until=None, may_exist_since=lease.row.may_exist_since
    )
