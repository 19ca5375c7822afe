"""Read orders' refunds for their accounts, and record what each was for."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace

from django.db.models import Q
from django.db.models.fields.json import KT

from orders.accounting.order_account import Account, account_of, amount_unassigned, unassigned_of
from orders.accounting.split_refunds import RefundLine, SplitRefund, lines_in, offline_id
from orders.accounting.tax_by_rate import tax_by_rate
from orders.models import ExternalMovement, OfflineRefund, Operation, Order

Status = Operation.Status
# The fields that `account_of` reads.
ACCOUNT_FIELDS = (
    "currency", "amount_total", "amount_captured", "amount_refunded", "amount_refund_pending",
    "amount_refunded_offline", "created_at", "captured_at", "updated_at", "line_items",
    "item_refunds", "refund_records", "parcels", "carrier", "tracking_number", "status",
    "checkout__currency", "checkout__amount_total", "checkout__line_items", "checkout__pricing",
    "checkout__tax_amount", "checkout__discount_amount", "checkout__shipping_amount",
)  # fmt: skip


def read_account(order: Order) -> Account:
    """Only an order with a completed or pending refund costs queries."""
    return account_of(order, refunds_of(order))


def read_unassigned(order: Order) -> list[SplitRefund]:
    """Return `Account.unassigned`, without the cost of describing every refund."""
    return unassigned_of(order, refunds_of(order)) if amount_unassigned(order) else []


def record_refunds(order: Order, new: SplitRefund | None = None) -> Account:
    """Store the description of each refund that has none, or has been assigned since.

    `new` is a refund whose outcome is not saved yet. The order must be locked, and written.
    """
    refunds = [each for each in refunds_of(order, or_pending=False) if not new or each.id != new.id]
    keep_earlier_refunds(order, refunds)
    return _record(order, [*refunds, new] if new else refunds)


def keep_earlier_refunds(order: Order, refunds: list[SplitRefund] | None = None) -> None:
    """Record the refunds of an earlier release, before a change that would move their tax."""
    if order.refund_records is None:
        _record(order, refunds_of(order, or_pending=False) if refunds is None else refunds)


def recorded_lines(order: Order, refund_id: str) -> tuple[RefundLine, ...]:
    """Return a refund's stored lines, if it has any. Makes no query."""
    return lines_in((order.refund_records or {}).get(refund_id, {"lines": ()}))


def offline_refund(row: OfflineRefund, position: int) -> SplitRefund:
    """A new row has no id yet."""
    return SplitRefund(
        id=offline_id(position),
        reference=offline_id(position),
        provider_id=str(row.id),
        amount=row.amount,
        at=row.created_at,
        is_offline=True,
        items_id=row.items_id,
    )


def has_refunds(order: Order, *, or_pending: bool = True) -> bool:
    pending = or_pending and order.amount_refund_pending
    return any((order.amount_refunded, order.amount_refunded_offline, pending))


def refunds_of(order: Order, *, or_pending: bool = True) -> list[SplitRefund]:
    """Return `read_refunds` for an order that `has_refunds`, and otherwise make no query."""
    return read_refunds([order])[order.id] if has_refunds(order, or_pending=or_pending) else []


def _record(order: Order, refunds: list[SplitRefund]) -> Account:
    account, records = account_of(order, refunds), dict(order.refund_records or {})
    rates = tax_by_rate(order.checkout, account).refunds
    for refund in (each for each in account.history if not each.is_pending):
        rows = [[*rate, *taxed] for rate, taxed in rates[refund.id].items()]
        records[refund.id] = replace(refund, rates=rows).dump()
    order.refund_records = records
    return account


def read_refunds(orders: Collection[Order]) -> dict[str, list[SplitRefund]]:
    """Return the refunds that have moved money or still can, by order id."""
    currencies = {order.id: order.currency for order in orders}
    refunds: dict[str, list[SplitRefund]] = defaultdict(list)
    paid_offline = [order.id for order in orders if order.amount_refunded_offline]
    for offline in OfflineRefund.objects.filter(order__in=paid_offline).order_by("id"):
        earlier = refunds[offline.order_id]
        earlier.append(offline_refund(offline, len(earlier) + 1))
    operations = Operation.objects.filter(
        Q(status=Status.SUCCEEDED) | ~Q(status__in=Operation.FINAL),
        order__in=currencies,
        type=Operation.Type.REFUND,
    ).annotate(
        message=KT("handler_request__message"),
        items_id=KT("handler_request__items__id"),
        request=KT("handler_request__refund_request"),
    )
    columns = ("id", "order_id", "root_id", "reference", "amount", "status")
    times = ("settled_at", "created_at", "reversed_at")
    for row in operations.values_list(
        *columns, *times, "message", "items_id", "request", named=True
    ):
        refunds[row.order_id].append(
            SplitRefund(
                id=row.id,
                reference=row.root_id,  # a refund keeps it when it is recovered
                provider_id=row.reference,
                amount=row.amount,
                at=row.settled_at or row.created_at,
                message=row.message or "",
                counts=row.status == Status.SUCCEEDED and row.reversed_at is None,
                is_pending=row.status != Status.SUCCEEDED,
                items_id=row.items_id or "",
                request_id=row.request or "",
            )
        )
    external = ExternalMovement.objects.filter(
        order__in=currencies, kind=ExternalMovement.Kind.REFUND, operation=None, amount__gt=0
    )
    for movement in external:
        if movement.currency == currencies[movement.order_id]:
            refunds[movement.order_id].append(
                SplitRefund(
                    id=str(movement.id),
                    reference=movement.operation_name or movement.reference,
                    provider_id=movement.reference,
                    amount=movement.amount,
                    at=movement.created_at,
                    counts=movement.counts,
                    is_pending=movement.status == ExternalMovement.Status.PENDING,
                    is_lost=bool(movement.operation_name),
                )
            )
    return refunds
