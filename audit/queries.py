"""Read the audit log: one row for each attempt, as its newest line has it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from django.db.models import CharField, Exists, ExpressionWrapper, OuterRef, QuerySet, Subquery

from audit.models import MutationAttempt

Phase = MutationAttempt.Phase
MARGIN = timedelta(days=1)


def attempts(*, merchant_id: str | None) -> QuerySet[MutationAttempt]:
    """Return the newest line of every attempt at one merchant or, with None, at all of them.

    The oldest attempt comes first.

    One anti-join on the index of an attempt's lines, so that a page costs as much as its rows.
    `checked_when_asked` holds the preconditions of an attempt that was written down before it
    was sent, which its newest line does not repeat.
    """
    of_line = ExpressionWrapper(OuterRef("phase"), output_field=CharField())
    newer = (
        MutationAttempt.objects.annotate(of_line=of_line)
        .filter(mutation_id=OuterRef("mutation_id"))
        .exclude(phase=Phase.ATTEMPTED)
        .exclude(phase=OuterRef("phase"))
        .exclude(of_line=Phase.COMPLETED)
    )
    lines = MutationAttempt.objects.filter(
        mutation_id=OuterRef("mutation_id"), phase=Phase.ATTEMPTED
    )
    rows = MutationAttempt.objects.filter(~Exists(newer))
    if merchant_id is not None:
        rows = rows.filter(merchant_id=merchant_id)
    return rows.annotate(checked_when_asked=Subquery(lines.values("preconditions")[:1])).order_by(
        "mutation_id"
    )


def attempts_between(
    merchant_ids: Iterable[str], *, begin: datetime, end: datetime
) -> QuerySet[MutationAttempt]:
    """Return the attempts at some merchants from `begin` to before `end`, oldest first.

    Their names sort by time, and have an index; a day is left for servers whose clocks differ.
    """
    rows = attempts(merchant_id=None).filter(merchant_id__in=merchant_ids)
    names = {"gte": _name_at(begin - MARGIN), "lt": _name_at(end + MARGIN)}
    named = rows.filter(**{f"mutation_id__{side}": name for side, name in names.items()})
    return named.filter(attempted_at__gte=begin, attempted_at__lt=end)


def _name_at(moment: datetime) -> str:
    """Return how the names of that time begin."""
    return f"mut_{max(int(moment.timestamp() * 1000), 0):012x}"


def lines_of_order(order_id: str, *, at_most: int) -> list[MutationAttempt]:
    """Return the lines about an order, every phase of every attempt, oldest first."""
    return list(
        MutationAttempt.objects.filter(order_id=order_id)
        .exclude(order_id="")
        .order_by("mutation_id", "id")[:at_most]
    )


def lines_of_checkout(
    merchant_id: str, checkout_id: str, *, begin: datetime, end: datetime, at_most: int
) -> list[MutationAttempt]:
    """Return the lines about a checkout from a short period: its id has no index."""
    return list(
        MutationAttempt.objects.filter(
            merchant_id=merchant_id,
            mutation_id__range=(_name_at(begin), _name_at(end)),
            checkout_session_id=checkout_id,
        ).order_by("mutation_id", "id")[:at_most]
    )


def lines_of_keys(merchant_id: str, keys: Iterable[str], *, at_most: int) -> list[MutationAttempt]:
    """Return the lines that were written under some keys of a merchant, oldest first."""
    return list(
        MutationAttempt.objects.filter(merchant_id=merchant_id, idempotency_key__in=sorted(keys))
        .exclude(idempotency_key="")
        .order_by("mutation_id", "id")[:at_most]
    )


def lines_of_attempt(mutation_id: str, *, merchants: Sequence[str] | None) -> list[MutationAttempt]:
    """Return an attempt's lines, oldest first, at these merchants or, with None, at any."""
    return list(_lines_at(merchants).filter(mutation_id=mutation_id).order_by("id"))


def lines_of_request(
    request_id: str, *, merchants: Sequence[str] | None, at_most: int
) -> list[MutationAttempt]:
    """Return the lines that one request wrote at these merchants (None: any), oldest first."""
    lines = _lines_at(merchants).filter(request_id=request_id).exclude(request_id="")
    return list(lines.order_by("id")[:at_most])


def _lines_at(merchants: Sequence[str] | None) -> QuerySet[MutationAttempt]:
    lines = MutationAttempt.objects.all()
    return lines if merchants is None else lines.filter(merchant_id__in=merchants)
