"""Pause every merchant's payments, because the database may have lost commits."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from uuid import uuid4

from django.db import transaction
from django.db.models import F, OuterRef, QuerySet, Subquery, Value
from django.db.models.functions import Least, Now

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.core.order_serials import skip_lost_numbers
from orders.core.revocation_log import Kind
from orders.models import LostPeriod, Merchant, MerchantEventStream, Order, Revocation, StoreOrder
from orders.models.orphan_charges import MAX_CLOCK_SKEW

# More events than one merchant has in a second.
MAX_EVENTS_PER_SECOND = 1_000


@transaction.atomic
def close_merchants(since: datetime, *, actor: str, now: datetime, evidence: str = "") -> int:
    """Close every merchant until it is reconciled from `since` on. Return how many are closed.

    Event and order numbers of the lost period are never reused.
    """
    begins = since - MAX_CLOCK_SKEW
    merchants = Merchant.objects.order_by("id").select_for_update(no_key=True)
    ids = list(merchants.values_list("id", flat=True))
    Merchant.objects.filter(id__in=ids).update(
        # LEAST ignores NULL.
        restored_since=Least("restored_since", Value(begins)),
        compared_until=Least("compared_until", Value(begins)),
        closed_at=Now(),
    )
    LostPeriod.objects.create(since=since, until=now, evidence=evidence)
    Revocation.objects.create(
        id=uuid4(), kind=Kind.LOCK_DOWN, details={}, is_pending=True, is_copied=True
    )
    search_before_creating(ids)
    skip_lost_numbers(ids, since=begins, now=now)
    skipped = _skip_event_numbers(ids, lost=now - begins)
    facts = {"since": since.isoformat(), "event_numbers_skipped": skipped}
    record(
        change_entry("close_after_restore", actor=actor, now=now, facts=facts, merchant_id=each)
        for each in ids
    )
    return len(ids)


def _skip_event_numbers(merchant_ids: list[str], *, lost: timedelta) -> int:
    """Advance event sequence numbers past any lost ones, and return the size of the gap.

    A merchant resumes after the last number that it received, which may be from the lost period.
    """
    skipped = max(int(lost.total_seconds()), 0) * MAX_EVENTS_PER_SECOND
    streams = [MerchantEventStream(merchant_id=merchant_id) for merchant_id in merchant_ids]
    MerchantEventStream.objects.bulk_create(streams, ignore_conflicts=True)
    MerchantEventStream.objects.update(last_sequence=F("last_sequence") + skipped)
    return skipped


def search_before_creating(merchant_ids: Sequence[str]) -> None:
    """Make the sync look in the store for every order whose copy is not known here."""
    created_at = Subquery(Order.objects.filter(pk=OuterRef("pk")).values("created_at"))
    rows = StoreOrder.objects.filter(store__merchant__in=merchant_ids, stored_id="")
    rows.update(may_exist_since=Least("may_exist_since", created_at))


def closed_merchants() -> QuerySet[Merchant]:
    """Return the merchants that wait for `after_restore`."""
    return Merchant.objects.exclude(restored_since=None).order_by("id")
