"""Find and count orders by displayed state, with a fast path for rare states."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import reduce
from operator import or_
from typing import Any

from django.db.models import F, Q, QuerySet

from orders.base.inline import Inline
from orders.core.mode_filters import IS_COUNTED
from orders.core.purchase_status.flags import StatusFlag
from orders.models import (
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    OrphanCharge,
    RefundRequest,
)
from orders.models.compiled import count_of, ids_parameter, rows_of
from orders.purchases.purchase_conditions import (
    MAY_HAVE_CHANGED,
    ORDER_FLAGS,
    failed_refunds,
)
from orders.purchases.purchase_facts import has_state
from orders.search.merchant_scope import IsAnyOf, Merchants, is_among

# Above this many matches, scan from the newest order instead of collecting ids.
MAX_COLLECTED_IDS = 5_000
Ids = QuerySet[Any, Any]


def of_merchants(rows: QuerySet[Any], merchants: Sequence[str] | None) -> QuerySet[Any]:
    return rows if merchants is None else rows.filter(merchant__in=merchants)


def _movements(status: str) -> Ids:
    return ExternalMovement.objects.filter(status=Inline(status)).values_list("order_id")


def _operations(*statuses: str) -> list[Ids]:
    """Return one query for each status: they have indexes of their own."""
    rows = Operation.objects.exclude(order=None)
    return [rows.filter(status=Inline(status)).values_list("order_id") for status in statuses]


def _failed_refunds() -> list[Ids]:
    """Return the orders whose refunds may have failed."""
    has_unrefunded_balance = Q(
        status=Inline(Order.Status.REFUNDED),
        amount_captured__gt=F("amount_refunded") + F("amount_refund_pending"),
    )
    return [
        failed_refunds().values_list("order_id"),
        _movements(ExternalMovement.Status.FAILED),
        Order.objects.filter(has_unrefunded_balance).values_list("pk"),
    ]


def _charged_twice() -> list[Ids]:
    contradicted = Operation.objects.filter(
        ~Q(contradicted_by=Inline("")), contradiction_ended_at=None, checkout__isnull=False
    )
    checkouts: list[Ids] = [
        contradicted.values_list("checkout"),
        OrphanCharge.held().values_list("checkout_session_id"),
    ]
    return [Order.objects.filter(checkout__in=ids).values_list("pk") for ids in checkouts]


def _pending_refunds() -> list[Ids]:
    statuses = (
        Operation.Status.INDETERMINATE,
        Operation.Status.ACCEPTED,
        Operation.Status.SUBMITTING,
    )
    return [*_operations(*statuses), _movements(ExternalMovement.Status.PENDING)]


def _to_confirm() -> list[Ids]:
    """Return paid and free orders separately: with OR, PostgreSQL reads every authorised order."""
    created = Order.objects.filter(status=Inline(Order.Status.CREATED)).values_list("pk")
    return [created.filter(amount_captured__gt=Inline(0)), created.filter(amount_total=Inline(0))]


def restoring_merchants() -> list[str]:
    """Return the merchants that are still being reconciled after a restore."""
    rows = Merchant.objects.filter(closed_at__isnull=False)
    return list(rows.values_list("pk", flat=True))


def _restoring() -> list[Ids]:
    merchants = restoring_merchants()
    return [
        Order.objects.filter(merchant__in=merchants, status=status).values_list("pk")
        for status in MAY_HAVE_CHANGED
    ]


# Candidates for rare states, read from partial indexes. PostgreSQL would otherwise scan all orders.
RARE: dict[StatusFlag, Callable[[], list[Ids]]] = {
    StatusFlag.CHARGED_TWICE: _charged_twice,
    StatusFlag.DISPUTED: lambda: [_movements(ExternalMovement.Status.OPEN)],
    StatusFlag.INQUIRY: lambda: [_movements(ExternalMovement.Status.INQUIRY)],
    StatusFlag.BEING_CHECKED: lambda: _operations(Operation.Status.INDETERMINATE),
    StatusFlag.WAITING_FOR_PROVIDER: lambda: _operations(Operation.Status.INDETERMINATE),
    StatusFlag.FRAUD_WARNING: lambda: [
        Order.objects.filter(ORDER_FLAGS[StatusFlag.FRAUD_WARNING]).values_list("pk")
    ],
    StatusFlag.UNDER_WAY: lambda: _operations(
        Operation.Status.ACCEPTED, Operation.Status.SUBMITTING
    ),
    StatusFlag.DIFFERS_AT_PROVIDER: lambda: [
        Order.objects.filter(~Q(provider_differs=Inline(""))).values_list("pk")
    ],
    StatusFlag.REFUND_FAILED: _failed_refunds,
    StatusFlag.REFUND_PENDING: _pending_refunds,
    StatusFlag.RESTORING: _restoring,
    StatusFlag.OUT_OF_STOCK: _to_confirm,
    StatusFlag.TO_CONFIRM: _to_confirm,
    StatusFlag.REFUND_TO_APPROVE: lambda: [
        RefundRequest.objects.filter(status=Inline(RefundRequest.Status.WAITING)).values_list(
            "order_id"
        )
    ],
}


def orders_in(
    rows: QuerySet[Order],
    flags: Iterable[StatusFlag],
    *,
    merchants: Sequence[str] | None,
    for_shipping: bool = False,
) -> QuerySet[Order]:
    """Return the orders among `rows` that are shown in one of these states.

    `merchants` names the owners of `rows`, or is None for all. It never widens `rows`.
    `for_shipping` disregards a failed refund of part of the payment.
    """
    flags = [flag for flag in flags if flag in ORDER_FLAGS]
    if not flags:
        return rows.none()
    ids = rare_ids(flags, merchants)
    if ids is not None:
        if not ids:
            return rows.none()
        rows = rows.filter(is_among("pk", ids))
    return rows.filter(_is_in(flags, for_shipping))


def _is_in(flags: Iterable[StatusFlag], for_shipping: bool) -> Q:
    return reduce(or_, [has_state(flag, for_shipping=for_shipping) for flag in flags])


def rare_ids(flags: Sequence[StatusFlag], merchants: Merchants) -> list[str] | None:
    """Return the orders that may be in these states, or None if there could be too many."""
    if not all(flag in RARE for flag in flags):
        return None
    if StatusFlag.RESTORING in flags:  # its query names the merchants that are being restored now
        rows = list(_candidates(merchants, *flags))
    else:
        rows = rows_of(_candidates, merchants, *flags)
    ids = {pk for (pk,) in rows}
    return list(ids) if len(ids) <= MAX_COLLECTED_IDS else None


def _candidates(merchants: Merchants, *flags: StatusFlag) -> Ids:
    first, *others = [
        of_merchants(candidates, merchants).order_by()[: MAX_COLLECTED_IDS + 1]
        for find in dict.fromkeys(RARE[flag] for flag in flags)
        for candidates in find()
    ]
    return first.union(*others, all=True) if others else first


def count_orders_in(
    flag: StatusFlag,
    *others: StatusFlag,
    merchants: Sequence[str] | None,
    limit: int,
    for_shipping: bool = False,
) -> int:
    """Count the orders shown in one of these states, up to a limit."""
    flags = [each for each in (flag, *others) if each in ORDER_FLAGS]
    ids = rare_ids(flags, merchants) if flags else []
    if ids is None:
        return count_of(_shown_in, merchants, for_shipping, *flags, limit=limit)
    return count_of(_shown_among, None, *flags, limit=limit, ids=ids) if ids else 0


def _shown_in(merchants: Merchants, for_shipping: bool, *flags: StatusFlag) -> Ids:
    return (
        of_merchants(Order.objects.filter(IS_COUNTED, _is_in(flags, for_shipping)), merchants)
        .order_by()
        .values("pk")
    )


def _shown_among(merchants: Merchants, *flags: StatusFlag) -> Ids:
    return _shown_in(merchants, False, *flags).filter(IsAnyOf(F("pk"), ids_parameter("ids")))
