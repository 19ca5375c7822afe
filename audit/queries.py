"""Queries for the audit log's attempts and their entries."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from django.db.models import CharField, Exists, ExpressionWrapper, OuterRef, QuerySet, Subquery

from audit.models import MutationAttempt

Phase = MutationAttempt.Phase
MARGIN = timedelta(days=1)


def attempts(*, merchant_id: str | None) -> QuerySet[MutationAttempt]:
    """Return each attempt's newest entry, oldest attempt first. None selects all merchants.

    The query is one indexed anti-join, so a page's cost depends only on its size. The annotation
    `initial_preconditions` holds the preconditions of the `attempted` entry, if any, because the
    newest entry does not repeat them.
    """
    outer_phase = ExpressionWrapper(OuterRef("phase"), output_field=CharField())
    newer = (
        MutationAttempt.objects.annotate(outer_phase=outer_phase)
        .filter(mutation_id=OuterRef("mutation_id"))
        .exclude(phase=Phase.ATTEMPTED)
        .exclude(phase=OuterRef("phase"))
        .exclude(outer_phase=Phase.COMPLETED)
    )
    entries = MutationAttempt.objects.filter(
        mutation_id=OuterRef("mutation_id"), phase=Phase.ATTEMPTED
    )
    rows = MutationAttempt.objects.filter(~Exists(newer))
    if merchant_id is not None:
        rows = rows.filter(merchant_id=merchant_id)
    return rows.annotate(
        initial_preconditions=Subquery(entries.values("preconditions")[:1])
    ).order_by("mutation_id")


def attempts_between(
    merchant_ids: Iterable[str], *, begin: datetime, end: datetime
) -> QuerySet[MutationAttempt]:
    """Return these merchants' attempts with `begin <= attempted_at < end`, oldest first.

    Mutation ids are indexed and sort by time, so the query filters on them too, with a day's margin
    for clock skew between servers.
    """
    rows = attempts(merchant_id=None).filter(merchant_id__in=merchant_ids)
    bounds = {"gte": _id_prefix(begin - MARGIN), "lt": _id_prefix(end + MARGIN)}
    in_range = rows.filter(
        **{f"mutation_id__{lookup}": prefix for lookup, prefix in bounds.items()}
    )
    return in_range.filter(attempted_at__gte=begin, attempted_at__lt=end)


def _id_prefix(when: datetime) -> str:
    """Return the prefix of the mutation ids generated at this time."""
    return f"mut_{max(int(when.timestamp() * 1000), 0):012x}"


def entries_for_order(order_id: str, *, limit: int) -> list[MutationAttempt]:
    """Return an order's entries, for every phase of every attempt, oldest first."""
    return list(
        MutationAttempt.objects.filter(order_id=order_id)
        .exclude(order_id="")
        .order_by("mutation_id", "id")[:limit]
    )


def entries_for_checkout(
    merchant_id: str, checkout_id: str, *, begin: datetime, end: datetime, limit: int
) -> list[MutationAttempt]:
    """Return a checkout's entries in a period. Keep it short: the checkout id has no index."""
    return list(
        MutationAttempt.objects.filter(
            merchant_id=merchant_id,
            mutation_id__range=(_id_prefix(begin), _id_prefix(end)),
            checkout_session_id=checkout_id,
        ).order_by("mutation_id", "id")[:limit]
    )


def entries_for_keys(merchant_id: str, keys: Iterable[str], *, limit: int) -> list[MutationAttempt]:
    """Return a merchant's entries for these idempotency keys, oldest first."""
    return list(
        MutationAttempt.objects.filter(merchant_id=merchant_id, idempotency_key__in=sorted(keys))
        .exclude(idempotency_key="")
        .order_by("mutation_id", "id")[:limit]
    )


def entries_for_attempt(
    mutation_id: str, *, merchants: Sequence[str] | None
) -> list[MutationAttempt]:
    """Return an attempt's entries at these merchants (None: all), oldest first."""
    return list(_entries_of(merchants).filter(mutation_id=mutation_id).order_by("id"))


def entries_for_request(
    request_id: str, *, merchants: Sequence[str] | None, limit: int
) -> list[MutationAttempt]:
    """Return a request's entries at these merchants (None: all), oldest first."""
    entries = _entries_of(merchants).filter(request_id=request_id).exclude(request_id="")
    return list(entries.order_by("id")[:limit])


def _entries_of(merchants: Sequence[str] | None) -> QuerySet[MutationAttempt]:
    entries = MutationAttempt.objects.all()
    return entries if merchants is None else entries.filter(merchant_id__in=merchants)
