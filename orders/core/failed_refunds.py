"""The items of an order's failed refunds, and the later payments that may replace them."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from datetime import datetime

from django.db.models import Q

from orders.accounting.order_units import units_of
from orders.base.order_items import BOUNCED, ItemRefund, money_of, money_off, price_of
from orders.core.rules.item_rules import ItemChoice
from orders.models import ExternalMovement, Operation, Order


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedRefund:
    """`items` are those of its request, and `bounced` the order's entries that it had paid for."""

    reference: str
    amount: int
    started_at: datetime
    failed_at: datetime  # when it became known; `UncoveredRefunds` backdates a missing refund
    items: ItemRefund | None = None
    bounced: list[ItemRefund]

    @property
    def entries(self) -> list[ItemRefund]:
        return [self.items] if self.items else self.bounced

    @property
    def indexes(self) -> set[int]:
        return {line["index"] for entry in self.entries for line in entry["lines"]}

    @property
    def money_off(self) -> Counter[int]:
        return sum((Counter(money_off(entry)) for entry in self.entries), Counter())

    @property
    def has_shipping(self) -> bool:
        return any(entry["shipping_amount"] for entry in self.entries)

    @property
    def has_goodwill(self) -> bool:
        return any(map(_goodwill_of, self.entries))

    @property
    def is_unassigned(self) -> bool:
        return not self.items and sum(map(money_of, self.bounced)) < self.amount

    @property
    def replacement(self) -> ItemChoice | None:
        """The items that a new refund of the same amount takes, if they are known."""
        if not self.items and list(map(money_of, self.bounced)) != [self.amount]:
            return None
        choice = ItemChoice.of(self.entries[0], has_bounced=bool(self.bounced))
        if choice.is_goodwill:  # it named nothing
            return None
        return choice if self.items else replace(choice, covers={})

    def is_replaced(self, order: Order) -> bool:
        """Whether other refunds have taken its items. They may have been for less."""
        entries = (entry for entry in order.item_refunds or () if entry["status"] != BOUNCED)
        if self.replacement and self.replacement.replaces in {e.get("replaces") for e in entries}:
            return True
        lines = [line for line in units_of(order) if line.index in self.indexes]
        left = (line.bounced if self.bounced else line.refundable for line in lines)
        return bool(lines) and max(left) <= 0


def failed_refunds_of(order: Order) -> list[FailedRefund]:
    """Return Sarvex's failed refunds, newest first, and then those made at the provider."""
    operations = order.operations.filter(
        Q(status=Operation.Status.FAILED) | Q(reversed_at__isnull=False),
        type=Operation.Type.REFUND,
    )
    external = order.external_movements.filter(
        kind=ExternalMovement.Kind.REFUND, status=ExternalMovement.Status.FAILED, operation=None
    )
    return [
        FailedRefund(
            reference=row.root_id,
            amount=row.amount,
            started_at=row.created_at,
            failed_at=row.reversed_at or row.settled_at or row.created_at,
            items=row.handler_request.get("items"),
            bounced=_bounced_with(order, row.root_id),
        )
        for row in operations.order_by("-created_at")
    ] + [
        FailedRefund(
            reference=row.operation_name or row.reference,
            amount=row.amount,
            started_at=row.created_at,
            failed_at=row.updated_at,
            bounced=_bounced_with(order, row.operation_name or row.reference),
        )
        for row in external
    ]


def unreplaced_failures(order: Order) -> list[FailedRefund]:
    return [failure for failure in failed_refunds_of(order) if not failure.is_replaced(order)]


def max_repaid(order: Order, entry: ItemRefund, *, retry_of: str = "") -> int | None:
    """Return how much of an entry's money may repay failed refunds, or None if all of it may.

    The entry must not be on the order yet. Its own earlier attempts do not count.
    """
    failures = [failure for failure in _open_failures(order) if failure.reference != retry_of]
    if not failures or any(failure.is_unassigned for failure in failures):
        return None
    unreplaced = [failure for failure in failures if not failure.is_replaced(order)]
    # The units of a refund that bounced are marked as `repeated` instead.
    released = {index for failure in unreplaced if not failure.bounced for index in failure.indexes}
    repaid = sum(
        line["amount"] for line in entry["lines"] if line["repeated"] or line["index"] in released
    )
    # A line's last unit pays all that is left of it, and so any money off that failed.
    units = units_of(order)
    last = [line for line in entry["lines"] if line["quantity"] >= units[line["index"]].refundable]
    repaid += sum(failure.money_off[line["index"]] for failure in unreplaced for line in last)
    if any(failure.has_shipping for failure in failures):
        repaid += entry["shipping_amount"]
    # A replacement's shortfall has no units, so only goodwill can repay it.
    takes_goodwill = repaid or unreplaced != failures or any(f.has_goodwill for f in failures)
    if takes_goodwill:
        repaid += _goodwill_of(entry)
    if takes_goodwill or any(failure.money_off for failure in failures):
        lines = {i for each in unreplaced or failures for i in (*each.indexes, *each.money_off)}
        repaid += sum(amount for index, amount in money_off(entry).items() if index in lines)
    return repaid if repaid < money_of(entry) else None


def _goodwill_of(entry: ItemRefund) -> int:
    return max(money_of(entry) - price_of(entry) - sum(money_off(entry).values()), 0)


def _open_failures(order: Order) -> list[FailedRefund]:
    """Omit the failures that were waived, or sent again under their own key."""
    if not (failures := failed_refunds_of(order)):
        return []
    sent = order.operations.filter(status=Operation.Status.SUCCEEDED, reversed_at=None)
    resent = set(sent.values_list("root_id", flat=True))
    waivers = order.refund_waivers.values_list("created_at", flat=True)
    return [
        failure
        for failure in failures
        if failure.reference not in resent and all(at < failure.failed_at for at in waivers)
    ]


def _bounced_with(order: Order, reference: str) -> list[ItemRefund]:
    return [
        entry
        for entry in order.item_refunds or ()
        if entry["status"] == BOUNCED and reference in (entry["refund"], *entry.get("covers", ()))
    ]
