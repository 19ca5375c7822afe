"""Decide which budget a new consent replaces, and which spending and pauses carry over."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from django.utils.functional import cached_property

from orders.core.spending.budget_pauses import LIFTED_BY_MERCHANT, pauses_of
from orders.models import Connection, Mandate

# In `Consent.replaces`: the other assistants keep their budgets.
KEEP_OTHERS = "none"


@dataclass(frozen=True)
class Succession:
    """`owned` is every budget that the connection's buyer has ever had, oldest first."""

    connection: Connection
    owned: list[Mandate]
    currency: str

    @property
    def budgets(self) -> list[Mandate]:
        """The buyer's budgets in this currency, newest first."""
        return [budget for budget in reversed(self.owned) if budget.currency == self.currency]

    @property
    def current(self) -> Mandate | None:
        return next((budget for budget in self._own if not budget.is_revoked), None)

    @property
    def others(self) -> list[Mandate]:
        """The budgets that the buyer's other assistants have now."""
        return [row for row in self.budgets if not row.is_revoked and row not in self._own]

    def replaced(self, choice: str) -> Mandate | None:
        """Return the other budget that ends. `choice` is as in `Consent.replaces`.

        The default is the newest, preferably of an assistant with the same host. It is never one
        that the buyer has kept beside this assistant's before.
        """
        if choice:  # the chosen budget may have a successor by now
            return next((budget for budget in self.others if choice in _lineage([budget])), None)
        if self.current:
            return None
        candidates = [budget for budget in self.others if not self._is_separate(budget)]
        preferred = [budget for budget in candidates if self._has_same_host(budget)]
        return next(iter(preferred or candidates), None)

    def continued(self, replaced: Mandate | None) -> list[Mandate]:
        """Return the direct predecessors of the connection's budget."""
        ended = self._ended
        if own := [row for row in ended if row in self._earlier]:
            ended = own
        elif self.current:
            ended = []
        elif self._own:
            ended = [row for row in ended if not self._is_separate(row)]
        return [*ended, *filter(None, [replaced])]

    def reclaimed(self, replaced: Mandate | None) -> list[Mandate]:
        """Return this assistant's earlier budgets that count towards another assistant's."""
        kept = [] if self.current else [other for other in self.others if other != replaced]
        return [
            row
            for row in self.budgets
            for other in kept
            if row.id in other.predecessors
            and (
                self._has_same_client(row)
                or (self._has_same_host(row) and not self._has_same_host(other))
            )
        ]

    def predecessors(self, replaced: Mandate | None) -> list[str]:
        """Return the ids of the budgets whose spending counts towards the connection's."""
        ids = _lineage(self.continued(replaced)) | {row.id for row in self.reclaimed(replaced)}
        return sorted(ids.union(self.current.predecessors if self.current else ()))

    def paused_by_merchant(self, replaced: Mandate | None) -> list[Mandate]:
        """Return the budgets whose pause by the merchant applies to the connection's too.

        A new budget inherits from all, or else adding the assistant again would end the pause.
        """
        sources = list(filter(None, [self.current, replaced])) if self.current else self.owned
        return [budget for budget in sources if pauses_of(budget) & LIFTED_BY_MERCHANT]

    @property
    def _own(self) -> list[Mandate]:
        return [budget for budget in self.budgets if budget.agent == self.connection.agent]

    @cached_property
    def _earlier(self) -> list[Mandate]:
        """This assistant's budgets. A new client is known only by the host of an ended one."""
        same_client = [row for row in self.budgets if self._has_same_client(row)]
        return same_client or [row for row in self._ended if self._has_same_host(row)]

    @property
    def _ended(self) -> list[Mandate]:
        """The revoked budgets without a successor."""
        followed = {mandate_id for row in self.budgets for mandate_id in row.predecessors}
        return [row for row in self.budgets if row.is_revoked and row.id not in followed]

    @cached_property
    def _connections(self) -> dict[str, Connection]:
        return {row.agent: row for row in self.connection.buyer.connections.all()}

    def _has_same_client(self, budget: Mandate) -> bool:
        return self._connections[budget.agent].client_id == self.connection.client_id

    def _has_same_host(self, budget: Mandate) -> bool:
        return self._connections[budget.agent].client_host == self.connection.client_host

    def _is_separate(self, budget: Mandate) -> bool:
        """Whether the buyer has kept this budget beside the assistant's last one."""
        lineage = _lineage([budget])
        if not self._earlier or self._earlier[0].id in lineage:
            return False
        last = self._earlier[0]
        began_at = min(row.created_at for row in self.budgets if row.id in lineage)
        overlapped = began_at < last.updated_at and not self._has_same_host(budget)
        return self._has_same_client(last) or overlapped


def _lineage(budgets: Iterable[Mandate]) -> set[str]:
    return {mandate_id for budget in budgets for mandate_id in (budget.id, *budget.predecessors)}
