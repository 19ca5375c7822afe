"""Carry the limits that a merchant added to a budget over to the one that follows it."""

from __future__ import annotations

from datetime import datetime

from orders.base.mandate_terms import LIMITS
from orders.buyers.budgets import MONTHLY
from orders.buyers.succession import Succession
from orders.core.spending.budget_pauses import MERCHANT, last_changed_by
from orders.core.spending.mandate_usage import PURCHASES, TOTAL, read_usage
from orders.mandates.change_limits import current_limits
from orders.models import Mandate


def inherited_limits(
    succession: Succession, replaced: Mandate | None, *, now: datetime
) -> dict[str, int]:
    """Return the lowest of each limit. A lifetime limit carries over its remainder, even 0.

    A merchant cannot raise a budget's limits, so its own revocation ends them.
    """
    current = succession.current
    sources = [*succession.continued(replaced), *succession.reclaimed(replaced)[:1]]
    lowest: dict[str, int] = {}
    own_use = _lifetime_use(current, now=now) if current else {}
    for source in filter(None, [current, *sources]):
        added = {name: value for name, value in current_limits(source).items() if value is not None}
        added.pop(MONTHLY, None)
        if not added or last_changed_by("revoke_mandate", source) == MERCHANT:
            continue
        used = own_use if source is current else _lifetime_use(source, now=now)
        for name, value in added.items():
            remaining = max(value - used.get(name, 0), 0)
            limit = value if source is current else remaining + own_use.get(name, 0)
            lowest[name] = min(limit, lowest.get(name, limit))
    return lowest


def used_up_limits(inherited: dict[str, int]) -> list[str]:
    """A limit cannot be 0, so the next budget starts paused instead."""
    return [name for name in LIMITS if inherited.get(name) == 0]


def _lifetime_use(budget: Mandate, *, now: datetime) -> dict[str, int]:
    usage = read_usage(budget.id, now=now)
    return {TOTAL: sum(usage.total), PURCHASES: usage.purchases}
