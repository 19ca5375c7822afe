"""Compare every merchant's payments with its provider's, twice a day, in parts.

How far each comparison has come is written down after every part. Whoever dies loses one part, and
a provider that cannot be read is read from the same place later.
"""

from __future__ import annotations

import time
from datetime import UTC, datetime, timedelta
from typing import Any

import structlog
from django.db import transaction
from django.db.models import Q

from orders.clock import database_now
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import handler_for, known_handlers
from orders.models import Merchant, ProviderComparison
from orders.reconciliation.compare_payment import recheck_reviews
from orders.reconciliation.differences import Comparison
from orders.reconciliation.record_comparison import look_again, record_comparison

log = structlog.get_logger(__name__)

# A provider may forget a key after a day. A charge under it that this database has lost is found
# before that, so that the same request is never sent again.
HALF_A_DAY = timedelta(hours=12)
BEGINS_AFTER = timedelta(hours=3)  # late answers and events are in by then
# What a part should take. One that takes longer is followed by a smaller one.
A_PART = timedelta(seconds=10)
SHORTEST_STEP, LONGEST_STEP = timedelta(hours=1), timedelta(days=1)
LEASE = timedelta(minutes=30)
PAUSE = timedelta(hours=1)  # after a failure
# Nothing is put off for so long: a later time was written by a clock that was ahead.
TOO_FAR = timedelta(days=2)
# For how long a part is compared again because of single payments that could not be. What comes
# after it must be compared before a key is forgotten, too.
PATIENCE = timedelta(hours=20)


def compare_what_is_due(*, actor: str, now: datetime, at_most: timedelta) -> None:
    """Compare part after part of what is over, until none is due or the time is up."""
    _begin_with_new_merchants(now)
    began = time.monotonic()
    while (passed := timedelta(seconds=time.monotonic() - began)) < at_most:
        comparison = _lease_due(now + passed)
        if comparison is None:
            return
        _compare_part(comparison, actor=actor, now=now + passed)


def next_step(step: timedelta, *, took: timedelta) -> timedelta:
    """Return how much time the next part covers, by how long the last one took."""
    if took > A_PART:
        return max(step / 2, SHORTEST_STEP)
    return min(step * 2, LONGEST_STEP) if took < A_PART / 4 else step


def _begin_with_new_merchants(now: datetime) -> None:
    """Have merchants that were never compared begin with this half of the day."""
    begin = _half_day(now)
    for handler in known_handlers():
        new = Merchant.objects.exclude(stripe_secret_key_sealed="").exclude(
            comparisons__handler=handler
        )
        ProviderComparison.objects.bulk_create(
            [
                ProviderComparison(
                    merchant=merchant,
                    handler=handler,
                    compared_until=begin,
                    due_at=begin + HALF_A_DAY + BEGINS_AFTER,
                )
                for merchant in new.iterator()
            ],
            ignore_conflicts=True,
        )


@transaction.atomic(durable=True)
def _lease_due(now: datetime) -> ProviderComparison | None:
    """Take the comparison that has been due for longest; after the lease it is due again."""
    comparison = (
        ProviderComparison.objects.select_for_update(skip_locked=True, of=("self",))
        .select_related("merchant")
        .filter(Q(due_at__lte=now) | Q(due_at__gt=now + TOO_FAR))
        .exclude(merchant__stripe_secret_key_sealed="")
        .order_by("due_at")
        .first()
    )
    if comparison is not None:
        comparison.due_at = now + LEASE
        comparison.save(update_fields=["due_at"])
    return comparison


def _compare_part(comparison: ProviderComparison, *, actor: str, now: datetime) -> None:
    """Compare the next part, and write down how far it has come; or try again later."""
    present, began = _half_day(_time_at(comparison) or now), time.monotonic()
    end = min(comparison.compared_until + comparison.step, present)
    if end <= comparison.compared_until:  # our clock is ahead of the provider's
        _try_later(comparison, now=now)
        return
    merchant, counts, seen_before = comparison.merchant, Comparison(), database_now()
    of_whom: Any = {"merchant": merchant, "handler": comparison.handler, "actor": actor}
    try:
        for _ in record_comparison(
            **of_whom, begin=comparison.compared_until, end=end, counts=counts
        ):
            pass  # it is written down and logged
        if end >= present:
            look_again(**of_whom, seen_before=seen_before)
            recheck_reviews(**of_whom)
    except Exception as error:
        # One merchant's trouble is not the others'.
        if isinstance(error, ProviderUnreadable):
            log.warning("provider_not_reconciled", merchant=merchant.id, error=str(error))
        else:
            log.exception("provider_not_reconciled", merchant=merchant.id)
        _try_later(comparison, now=now)
        return
    if now - end < PATIENCE and counts.not_compared:
        _try_later(comparison, now=now)
        return
    took = timedelta(seconds=time.monotonic() - began)
    comparison.compared_until, comparison.step = end, next_step(comparison.step, took=took)
    comparison.due_at = present + HALF_A_DAY + BEGINS_AFTER if end >= present else now
    comparison.save(update_fields=["compared_until", "step", "due_at"])
    log.info(
        "provider_reconciled",
        merchant=merchant.id,
        until=end.isoformat(),
        read=counts.read,
        ours=counts.ours,
        mended=counts.mended,
        for_a_person=counts.for_a_person,
    )


def _try_later(comparison: ProviderComparison, *, now: datetime) -> None:
    comparison.due_at = now + PAUSE
    comparison.save(update_fields=["due_at"])


def _time_at(comparison: ProviderComparison) -> datetime | None:
    """Return the time at the provider, by which half a day of its payments is over."""
    provider = handler_for(comparison.handler, comparison.merchant)
    if provider.clock.is_worth_asking:
        provider.ask_time()
    return provider.clock.now()


def _half_day(now: datetime) -> datetime:
    """Return when the half of the day (UTC) began that it is now."""
    midnight = now.astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    return midnight + (now - midnight) // HALF_A_DAY * HALF_A_DAY
