"""The locked rows of the purchases that an erasure changes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from itertools import batched
from typing import Any

from django.db.models import Model, QuerySet

from idempotency.models import IdempotencyRecord
from idempotency.statements import update_rows
from orders.models import CheckoutSession, Operation, Order
from orders.search.merchant_scope import is_among

BATCH_SIZE = 1000  # rows that one statement changes


@dataclass(frozen=True, slots=True, kw_only=True)
class Purchases:
    """Checkouts with their operations and orders, each oldest first.

    `budget_ids` are the buyer's own mandates, whose documents describe the saved method.
    """

    merchant_id: str
    checkouts: list[CheckoutSession]
    operations: list[Operation]
    orders: list[Order]
    budget_ids: tuple[str, ...] = ()

    @property
    def checkout_ids(self) -> list[str]:
        return [checkout.id for checkout in self.checkouts]

    @property
    def order_ids(self) -> list[str]:
        return [order.id for order in self.orders]

    @property
    def ids(self) -> list[str]:
        operation_ids = [row.id for row in self.operations]
        return [*self.checkout_ids, *self.order_ids, *operation_ids, *self.budget_ids]

    def charges_by(self, field: str) -> defaultdict[str, list[Operation]]:
        """Return the charges by their `order_id` or `checkout_id`."""
        charges = defaultdict(list)
        for operation in self.operations:
            if operation.type == Operation.Type.CHARGE:
                charges[getattr(operation, field)].append(operation)
        return charges

    def only(self, checkout_ids: set[str]) -> Purchases:
        return Purchases(
            merchant_id=self.merchant_id,
            checkouts=[row for row in self.checkouts if row.id in checkout_ids],
            operations=[row for row in self.operations if row.checkout_id in checkout_ids],
            orders=[row for row in self.orders if row.checkout_id in checkout_ids],
        )

    def owners(self) -> dict[str, str]:
        """Return each checkout's email address: its newest order's, or else its own."""
        emails = {row.id: row.buyer.get("email", "") for row in self.checkouts}
        return emails | {row.checkout_id: row.buyer.get("email", "") for row in self.orders}


def lock_purchases(merchant_id: str, checkout_ids: set[str]) -> Purchases:
    """Lock in the order of `orders.core.locks`: keys, checkouts, operations, orders."""
    operations = Operation.objects.filter(is_among("checkout", checkout_ids))
    keys = IdempotencyRecord.objects.filter(id__in=operations.values("record"))
    locked(keys.only("id"))
    checkouts = locked(CheckoutSession.objects.filter(is_among("id", checkout_ids)))
    locked_operations = locked(operations)
    orders = locked(Order.objects.filter(is_among("checkout", checkout_ids)))
    checkout_of = {checkout.id: checkout for checkout in checkouts}
    for operation in locked_operations:
        operation.checkout = checkout_of[operation.subject_id]
    for order in orders:
        order.checkout = checkout_of[order.checkout_id]
    return Purchases(
        merchant_id=merchant_id,
        checkouts=checkouts,
        operations=locked_operations,
        orders=sorted(orders, key=lambda order: order.created_at),
    )


def locked[Row: Model](rows: QuerySet[Row]) -> list[Row]:
    return list(rows.select_for_update(of=("self",), no_key=True).order_by("pk"))


def rewrite[Row: Model](
    rows: Iterable[Row],
    fields_for: Callable[[Row], dict[str, Any]],
    terms_for: Callable[[Row], str | None] = lambda _: None,
) -> int:
    """Give each row and its object the fields that differ; return how many rows changed.

    `terms_for` gives the changed object's new search terms, which alone do not count as a change.
    They go into the same statement, because each new row version is added to every index.
    """
    changes: dict[tuple[type[Model], tuple[str, ...]], list[dict[str, Any]]] = defaultdict(list)
    for row in rows:
        fields = {
            name: value for name, value in fields_for(row).items() if value != getattr(row, name)
        }
        vars(row).update(fields)
        if terms := terms_for(row):
            fields["search"] = terms
        if fields:
            changes[type(row), tuple(fields)].append(fields | {str(row._meta.pk.column): row.pk})
    count = 0
    for (model, names), changed in changes.items():
        for batch in batched(changed, BATCH_SIZE, strict=False):
            saved = update_rows(model, batch)
            count += 0 if names == ("search",) else saved
    return count
