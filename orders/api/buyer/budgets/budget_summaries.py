"""A buyer's existing budgets, for the pages that can lead to another."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from zoneinfo import ZoneInfo

from orders.base.locales import local_date
from orders.clock import database_now
from orders.core.spending.mandate_usage import read_usages
from orders.currencies import local_amount
from orders.models import Buyer, Mandate


@dataclass(frozen=True, slots=True, kw_only=True)
class BudgetSummary:
    """`granted_on` tells two assistants of one name apart. `used` is this month's."""

    id: str
    assistant: str
    granted_on: str
    limit: str
    used: str
    is_paused: bool


def summaries_of(buyer: Buyer, budgets: Sequence[Mandate]) -> list[BudgetSummary]:
    if not budgets:
        return []
    labels = {connection.agent: connection.label for connection in buyer.connections.all()}
    usages = read_usages((budget.id for budget in budgets), now=database_now())
    return [
        BudgetSummary(
            id=budget.id,
            assistant=labels[budget.agent],
            granted_on=local_date(budget.created_at.astimezone(ZoneInfo(budget.time_zone))),
            limit=local_amount(budget.max_per_month or 0, budget.currency),
            used=local_amount(sum(usages[budget.id].month), budget.currency),
            is_paused=budget.status == Mandate.Status.SUSPENDED,
        )
        for budget in budgets
    ]
