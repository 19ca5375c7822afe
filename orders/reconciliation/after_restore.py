"""Reopen a merchant after a restore, with the providers that cannot be read yet still paused.

Each step is stored. After a crash the merchant stays closed, and the next run resumes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from datetime import timedelta

from django.conf import settings
from django.db import transaction
from django.db.models import F
from django.db.models.functions import Least
from django.utils import timezone

from audit.record import record
from orders.accounting.shipping_holds import Code
from orders.clock import database_now
from orders.core import audit_entries, locks
from orders.core.noted_holds import announce_later
from orders.core.restore_pause import closed_merchants
from orders.handlers.registry import configured_handlers, known_handlers, schema_of
from orders.models import Merchant, UnreadPeriod
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.reconciliation.check_journal import check_journal
from orders.reconciliation.check_mandates import check_mandates
from orders.reconciliation.lost_period import assume_submitted
from orders.reconciliation.restored_mandates import (
    pause_until_counted,
    review_mandates,
    uncounted_payments,
)
from orders.reconciliation.restored_stores import recheck_stores
from orders.reconciliation.unread_periods import (
    lines_about,
    read_periods,
    resume_if_read,
    wake_deferred_operations,
)


class ClosedAgain(Exception):
    """Commits were lost again, or another run of `after_restore` has started."""


def time_to_wait() -> timedelta:
    """Return how long requests sent before the closing may still take to reach a provider."""
    newest = closed_merchants().order_by("-closed_at").values_list("closed_at", flat=True).first()
    if newest is None:
        return timedelta(0)
    left: timedelta = newest + settings.SARVEX_STALE_AFTER - database_now()
    return max(timedelta(0), left)


def reconcile_merchant(
    merchant: Merchant, *, actor: str, skip: Collection[str] = (), suspend_mandates: bool = False
) -> Iterator[str]:
    """Read a closed merchant's providers except `skip`, and reopen it. Yield the operator's lines.

    Raises:
        ClosedAgain
    """
    _pause_providers(merchant)
    yield from read_periods(merchant.unread_periods.exclude(handler__in=skip).order_by("id"))
    unread = set(merchant.unread_periods.values_list("handler", flat=True))
    # A paused provider's operations wait until it is known to be the right account.
    assume_submitted(merchant, merchant.operations.exclude(handler__in=unread), actor=actor)
    if unread:
        pause_until_counted(merchant, actor=actor)
    findings = [
        *check_mandates(merchant),
        *check_journal(merchant),
        *review_mandates(merchant, suspend=suspend_mandates, actor=actor),
        *uncounted_payments(merchant),
    ]
    yield from lines_about(merchant, findings)
    _open(merchant, actor=actor)
    resume_if_read(merchant)


def _lock(merchant: Merchant) -> Merchant:
    locked = locks.merchant(merchant.id)
    assert locked is not None, "merchants are never deleted"
    if locked.closed_at != merchant.closed_at:
        raise ClosedAgain
    return locked


@transaction.atomic(durable=True)
def _pause_providers(merchant: Merchant) -> None:
    """Give each provider the lost period to read, once for each time that the merchant closed."""
    if (since := _lock(merchant).compared_until) and merchant.closed_at:
        UnreadPeriod.objects.bulk_create(
            UnreadPeriod(merchant=merchant, handler=name, since=since, closed_at=merchant.closed_at)
            for name in _handlers_of(merchant)
        )
        Merchant.objects.filter(id=merchant.id).update(compared_until=None)


def _handlers_of(merchant: Merchant) -> list[str]:
    """Return the handlers through which the merchant may have moved money in the lost period."""
    configured = configured_handlers(merchant.id)
    rows = merchant.provider_credentials.exclude(sealed={}, updated_at__lt=merchant.restored_since)
    stored = set(rows.values_list("handler", flat=True))
    return [
        name
        for name in known_handlers()
        if name in configured
        or schema_of(name) is None  # Sarvex cannot see whether it is configured
        or (name in stored and merchant.operations.filter(handler=name).exists())
    ]


@transaction.atomic(durable=True)
def _open(merchant: Merchant, *, actor: str) -> None:
    """Reopen the merchant, hold its unshipped orders, and make the deferred work due now."""
    locked = _lock(merchant)
    if locked.restored_since is None:
        return  # another run has just opened it
    wake_deferred_operations(locked)
    announce_later(locked.orders.all(), Code.RESTORED)
    recheck_stores(locked)
    Merchant.objects.filter(id=locked.id).update(
        lost_since=Least("lost_since", F("restored_since") + MAX_CLOCK_SKEW),
        lost_until=timezone.now(),  # by the clock that dates orders
        restored_since=None,
    )
    unread = sorted(set(locked.unread_periods.values_list("handler", flat=True)))
    facts = {"since": locked.restored_since.isoformat()}
    entry = audit_entries.change_entry(
        "open_after_restore",
        actor=actor,
        now=database_now(),
        facts=facts | ({"skipped_handlers": unread} if unread else {}),
        merchant_id=merchant.id,
    )
    record([entry])
