"""Mandates that are over one of their limits, in any period."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import Any, NamedTuple

from django.db.models import BigIntegerField, F, OuterRef, QuerySet, Subquery
from django.db.models.functions import Coalesce, Greatest

from idempotency.statements import fetch_all
from orders.anomalies.anomaly_kinds import MANDATE_OVER_LIMIT, MAX_RELATED, Anomaly, Page
from orders.base.mandate_terms import PERIODIC_LIMITS
from orders.core.spending.limit_history import exceeded_limit, limit_at
from orders.core.spending.mandate_usage import PER_PURCHASE, PURCHASES, TOTAL
from orders.currencies import format_amount
from orders.models import Finding, Mandate, Reservation
from orders.models.reservations import UNCHECKED

_PERIOD_ROWS = ", ".join(
    f"('{name}', m.{name}, date_trunc('{period.unit}', d.day::timestamp)::date, d.held + d.spent)"
    for name, period in PERIODIC_LIMITS.items()
)
# The periods above the lowest limit that their mandate ever had.
_EXCESSES = f"""
SELECT m.id, used.type, used.start, sum(used.amount)::bigint
FROM orders_mandate m JOIN orders_mandateday d ON d.mandate_id = m.id,
LATERAL (VALUES
    {_PERIOD_ROWS},
    ('max_total', m.max_total, NULL, d.held + d.spent),
    ('max_purchases', m.max_purchases, NULL, d.purchases)
) AS used (type, maximum, start, amount)
WHERE %(all)s OR m.id = ANY(%(ids)s)
GROUP BY m.id, used.type, used.start, used.maximum
HAVING sum(used.amount) > least(used.maximum, (
    SELECT min(before) FROM orders_limitchange c WHERE c.mandate_id = m.id AND c.type = used.type
))
ORDER BY used.start DESC, used.type
"""  # noqa: S608 (declared names only)
PERIODS = {
    PER_PURCHASE: "in one payment",
    **{name: f"in the {period.unit} from {{start}}" for name, period in PERIODIC_LIMITS.items()},
    "max_per_day": "on {start}",
    TOTAL: "in total",
}
MAX_LISTED = 6


class Excess(NamedTuple):
    """The use of one limit in the period from `start`, in minor units or as a count."""

    type: str
    start: date | None
    used: int
    limit: int = 0


def overspent_mandates(page: Page) -> list[Anomaly]:
    """Return the mandates whose held and spent money exceeds the limit that applied to it.

    A request checks those with unchecked money or a finding. The periodic run checks all, because
    released money can also come back, as when a refund fails.
    """
    unchecked = Reservation.objects.filter(UNCHECKED)
    excesses = _excesses(page)
    latest = unchecked.filter(mandate=OuterRef("pk")).order_by("-created_at").values("created_at")
    rows: QuerySet[Any] = Mandate.objects.filter(pk__in=list(excesses)).annotate(
        exceeded_at=Coalesce(Subquery(latest[:1]), "created_at")
    )
    return [
        Anomaly(
            id=f"{MANDATE_OVER_LIMIT}:{mandate.id}",
            kind=MANDATE_OVER_LIMIT,
            merchant_id=mandate.merchant_id,
            at=mandate.exceeded_at,
            detail=_describe(mandate, excesses[mandate.id]),
            operation_ids=list(
                unchecked.filter(mandate=mandate)
                .order_by("-operation_id")
                .values_list("pk", flat=True)[:MAX_RELATED]
            ),
            mandate_id=mandate.id,
        )
        for mandate in page.of(rows, kind=MANDATE_OVER_LIMIT, time="exceeded_at")
    ]


def _excesses(page: Page) -> dict[str, list[Excess]]:
    unchecked = Reservation.objects.filter(UNCHECKED)
    findings = Finding.still_open().filter(kind=MANDATE_OVER_LIMIT)
    if page.merchant_id is not None:
        unchecked = unchecked.filter(mandate__merchant=page.merchant_id)
        findings = findings.filter(merchant=page.merchant_id)
    payments = (
        unchecked.annotate(
            used=Greatest(F("held") + F("spent"), "late", output_field=BigIntegerField())
        )
        .values_list("mandate", "created_at", "used")
        .order_by("-used")
    )
    candidates = {*findings.values_list("subject", flat=True), *(row[0] for row in payments)}
    if not candidates and not page.rescan:
        return {}
    sums = fetch_all(_EXCESSES, {"all": page.rescan, "ids": sorted(candidates)})
    ids = candidates | {row[0] for row in sums}
    mandates = Mandate.objects.prefetch_related("limit_changes").in_bulk(ids)
    excesses: dict[str, list[Excess]] = defaultdict(list)
    for mandate_id, created_at, used in payments:
        limit = limit_at(mandates[mandate_id], PER_PURCHASE, created_at)
        if limit is not None and used > limit:  # only the largest is reported
            excesses.setdefault(mandate_id, [Excess(PER_PURCHASE, None, used, limit)])
    for mandate_id, limit_type, start, used in sums:
        if limit := exceeded_limit(mandates[mandate_id], limit_type, used=used, start=start):
            excesses[mandate_id].append(Excess(limit_type, start, used, limit))
    return excesses


def _describe(mandate: Mandate, excesses: list[Excess]) -> str:
    parts = [_describe_excess(mandate, excess) for excess in excesses[:MAX_LISTED]]
    if more := len(excesses) - len(parts):
        parts.append(f"and {more} earlier periods")
    return f"The mandate of agent {mandate.agent} is over its limit: {'; '.join(parts)}."


def _describe_excess(mandate: Mandate, excess: Excess) -> str:
    if excess.type == PURCHASES:
        return f"{excess.used} payments (limit {excess.limit})"
    used, limit = (
        format_amount(amount, mandate.currency) for amount in (excess.used, excess.limit)
    )
    return f"{used} {PERIODS[excess.type].format(start=excess.start)} (limit {limit})"
