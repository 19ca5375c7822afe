"""Find the limit that applied to earlier spending. Prefetch `limit_changes` for many calls."""

from __future__ import annotations

from datetime import date, datetime

from orders.core.spending.mandate_usage import periods
from orders.models import LimitChange, Mandate


def limit_at(mandate: Mandate, limit_type: str, moment: datetime) -> int | None:
    """Return the limit that was in force at that time."""
    current: int | None = getattr(mandate, limit_type)
    changes = _changes(mandate, limit_type)
    return next((change.before for change in changes if change.created_at > moment), current)


def exceeded_limit(
    mandate: Mandate, limit_type: str, *, used: int, start: date | None
) -> int | None:
    """Return the last limit of the period from `start` if `used` overspends it, or else None.

    Usage that was allowed before the limit was lowered is not overspending. `start` is None for a
    limit on the mandate's whole life.
    """
    changes = _changes(mandate, limit_type)
    limit: int | None = changes[0].before if changes else getattr(mandate, limit_type)
    allowed = 0
    for change in changes:
        changed_in = periods(change.created_at, mandate.time_zone)[limit_type][0] if start else None
        if start and changed_in and changed_in > start:
            break
        if changed_in == start:
            allowed = change.used if limit is None else min(change.used, max(limit, allowed))
        limit = change.after
    return limit if limit is not None and used > max(limit, allowed) else None


def _changes(mandate: Mandate, limit_type: str) -> list[LimitChange]:
    changes = (change for change in mandate.limit_changes.all() if change.type == limit_type)
    return sorted(changes, key=lambda change: change.id)
