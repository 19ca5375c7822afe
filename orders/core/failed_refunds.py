"""What an order's failed refunds were for, and which later money may repay them."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.db.models import Q

from orders.base.order_items import BOUNCED, ItemRefund, money_of, price_of
from orders.models import ExternalMovement, Operation, Order


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedRefund:
    """`items` are those of its request, and `assigned` the entries that it paid for otherwise."""

    reference: str
    amount: int
    started_at: datetime
    items: ItemRefund | None = None
    assigned: list[ItemRefund]
    has_bounced: bool = False

    @property
    def entries(self) -> list[ItemRefund]:
        return [self.items] if self.items else self.assigned

    @property
    def indexes(self) -> set[int]:
        return {line["index"] for entry in self.entries for line in entry["lines"]}

    @property
    def has_shipping(self) -> bool:
        return any(entry["shipping_amount"] for entry in self.entries)

    @property
    def has_goodwill(self) -> bool:
        return any(money_of(entry) > price_of(entry) for entry in self.assigned)

    @property
    def is_unassigned(self) -> bool:
        return not self.items and sum(map(money_of, self.assigned)) < self.amount


def failed_refunds_of(order: Order) -> list[FailedRefund]:
    """Return Sarvex's failed refunds, newest first, and then those made at the provider."""
    ours = order.operations.filter(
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
            items=row.handler_request.get("items"),
            assigned=_bounced_with(order, row.root_id),
            has_bounced=row.reversed_at is not None,
        )
        for row in ours.order_by("-created_at")
    ] + [
        FailedRefund(
            reference=row.operation_name or row.reference,
            amount=row.amount,
            started_at=row.created_at,
            assigned=_bounced_with(order, row.operation_name or row.reference),
        )
        for row in external
    ]


def unreplaced_failures(order: Order) -> list[FailedRefund]:
    """Return the failed refunds whose items no other refund has."""
    taken = {one.get("replaces") for one in order.item_refunds or () if one["status"] != BOUNCED}
    return [
        failure
        for failure in failed_refunds_of(order)
        if not (failure.items and failure.items.get("replaces", failure.items["id"]) in taken)
    ]


def most_repaid(entry: ItemRefund, failures: list[FailedRefund]) -> int | None:
    """Return how much of a new entry's money may repay the failures, or None if all of it may."""
    if not failures or any(failure.is_unassigned for failure in failures):
        return None
    # The units of a refund that bounced are marked as `repeated` instead.
    released = {n for one in failures if one.items and not one.has_bounced for n in one.indexes}
    same = sum(
        line["amount"] for line in entry["lines"] if line["repeated"] or line["index"] in released
    )
    if any(failure.has_shipping for failure in failures):
        same += entry["shipping_amount"]
    if same or any(failure.has_goodwill for failure in failures):
        same += max(money_of(entry) - price_of(entry), 0)
    return same if same < money_of(entry) else None


def _bounced_with(order: Order, reference: str) -> list[ItemRefund]:
    return [
        entry
        for entry in order.item_refunds or ()
        if entry["status"] == BOUNCED and reference in (entry["refund"], *entry.get("covers", ()))
    ]
