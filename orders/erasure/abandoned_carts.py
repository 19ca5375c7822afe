"""Delete guests' carts that expired long ago and that nobody tried to pay for."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import datetime, timedelta

from django.db import transaction
from django.db.models import Exists, Expression, ForeignObjectRel, OuterRef, Q, QuerySet

from idempotency.models import IdempotencyRecord
from orders.base.actor_names import GUESTS
from orders.erasure.search_terms import delete_unused_names
from orders.models import CheckoutSession, OrphanCharge, UnreadPeriod

# Long enough for reconciliation to find a payment whose attempt was lost in a failover.
RETENTION = timedelta(days=30)
BATCH_SIZE = 1000  # checkouts that one statement reads

Status = CheckoutSession.Status


def prune_guest_carts(*, include_legacy: bool, now: datetime) -> int:
    """Return how many were deleted. Earlier releases promised to keep their (legacy) carts."""
    carts = CheckoutSession.objects.filter(
        status__in=[Status.OPEN, Status.CANCELED, Status.EXPIRED],
        expires_at__lt=now - RETENTION,
        pricing__agent__endswith=GUESTS,
        merchant__restored_since=None,  # or its payments are not all known yet
    )
    if not include_legacy:
        carts = carts.filter(pricing__is_prunable=True)
    unused, deleted = carts.filter(*_is_unused(now)), 0
    for id_range in _id_ranges():
        if ids := list(carts.filter(id_range).values_list("id", flat=True)):
            deleted += _delete(unused.filter(id__in=ids))
    return deleted


def may_be_pruned(checkout_id: str, *, now: datetime) -> bool:
    """Whether a missing checkout is old enough. Its UUIDv7 begins with its time in milliseconds."""
    match = re.fullmatch(r"cs_([0-9a-f]{12})7[0-9a-f]{19}", checkout_id)
    return match is not None and int(match[1], 16) / 1000 < (now - RETENTION).timestamp()


def _is_unused(now: datetime) -> Iterator[Expression]:
    """Any row that refers to a cart keeps it, such as an operation, a consent or a comment."""
    for relation in CheckoutSession._meta.get_fields(include_hidden=True):
        if isinstance(relation, ForeignObjectRel):
            rows = relation.field.model._base_manager
            yield ~Exists(rows.filter(**{relation.field.name: OuterRef("pk")}))
    yield ~Exists(OrphanCharge.objects.filter(checkout_session_id=OuterRef("pk")))
    # A provider that is still unread after a restore may have a payment for it.
    unread = UnreadPeriod.objects.filter(merchant=OuterRef("merchant"))
    yield ~Exists(unread.filter(closed_at__gte=OuterRef("created_at")))
    keys = IdempotencyRecord.objects.filter(merchant=OuterRef("merchant"), subject=OuterRef("pk"))
    yield ~Exists(keys.exclude(expires_at__lt=now))


def _id_ranges() -> Iterator[Q]:
    """Walk the primary key, because an index for this daily job would slow every purchase."""
    ids, after = CheckoutSession.objects.order_by("id").values_list("id", flat=True), ""
    while last := ids.filter(id__gt=after)[BATCH_SIZE - 1 :].first():
        yield Q(id__gt=after, id__lte=last)
        after = last
    yield Q(id__gt=after)


@transaction.atomic(durable=True)
def _delete(unused: QuerySet[CheckoutSession]) -> int:
    """A payment locks its cart first. So the cart is skipped, or the payment finds no cart."""
    locked = unused.select_for_update(of=("self",), skip_locked=True).values_list("id", flat=True)
    # Check again: the locking statement cannot see an attempt that committed while it ran.
    rows = list(unused.filter(id__in=list(locked)).values_list("id", "merchant", "buyer"))
    if not rows:
        return 0
    ids, merchants, buyers = zip(*rows, strict=True)
    # Stored responses repeat the address, and an erasure finds them only through their cart.
    IdempotencyRecord.objects.filter(merchant__in=set(merchants), subject__in=ids).delete()
    CheckoutSession.objects.filter(id__in=ids).only("id").delete()
    delete_unused_names(buyer.get("name") or "" for buyer in buyers)
    return len(ids)
