"""Refunds, captures and voids made at the provider, as rows of the operations export."""

from __future__ import annotations

import heapq
from collections.abc import Iterator
from datetime import datetime
from operator import attrgetter
from typing import Any

from django.db.models import Exists, F, OuterRef, Q, QuerySet, Subquery
from django.db.models.functions import Coalesce

from orders.base.inline import Inline
from orders.models import ExternalMovement, Operation, Order

Status, Type, External = Operation.Status, Operation.Type, ExternalMovement.Status
REFUND_STATUSES: dict[str, str] = {
    External.PENDING: Status.INDETERMINATE,
    External.SUCCEEDED: Status.SUCCEEDED,
    External.FAILED: Status.FAILED,
}


def provider_operations(*filters: Q, **lookups: Any) -> Iterator[Operation]:
    """Yield external transactions as unsaved operations without an id, newest first.

    The arguments filter on `merchant`, `livemode` and `at`, the time of the movement.
    """
    conditions = Q(*filters, **lookups)
    kinds = (_refunds(conditions), _captures(conditions), _voids(conditions))
    return heapq.merge(*kinds, key=attrgetter("created_at"), reverse=True)


def _refunds(conditions: Q) -> Iterator[Operation]:
    refunds = ExternalMovement.objects.filter(kind=ExternalMovement.Kind.REFUND, operation=None)
    dated = refunds.annotate(
        at=Coalesce("made_at", "created_at"),
        checkout=F("order__checkout"),
        livemode=F("order__livemode"),
    )
    for refund in dated.filter(conditions).order_by("-at"):
        is_pending = refund.status == External.PENDING
        yield Operation(
            merchant_id=refund.merchant_id,
            type=Type.REFUND,
            status=REFUND_STATUSES[refund.status],
            amount=refund.amount,
            currency=refund.currency,
            order_id=refund.order_id,
            checkout_id=refund.checkout,
            handler=refund.handler,
            livemode=refund.livemode,
            reference=refund.reference,
            trace_reference=refund.trace_reference,
            waiting_for=Operation.WaitingFor.PROVIDER if is_pending else "",
            pending_reason=refund.pending_reason,
            created_at=refund.at,
            settled_at=None if is_pending else refund.updated_at,
            reversed_at=refund.updated_at if refund.status == External.FAILED else None,
        )


def _captures(conditions: Q) -> Iterator[Operation]:
    orders = Order.objects.filter(captured_at__isnull=False).annotate(at=F("captured_at"))
    return _of_orders(orders.filter(conditions), Type.CAPTURE, "amount_captured")


def _voids(conditions: Q) -> Iterator[Operation]:
    """Yield voids and expired authorisations: providers report both as cancelled."""
    released = Operation.objects.filter(order=OuterRef("pk"), released_at__isnull=False)
    orders = Order.objects.filter(payment_status=Inline(Order.Payment.VOIDED))
    dated = orders.annotate(at=Coalesce(Subquery(released.values("released_at")[:1]), "updated_at"))
    return _of_orders(dated.filter(conditions), Type.VOID, "amount_total")


def _of_orders(orders: QuerySet[Any], kind: str, amount: str) -> Iterator[Operation]:
    internal = Operation.objects.filter(order=OuterRef("pk"), type=kind, status=Status.SUCCEEDED)
    columns = {
        "merchant_id": "merchant_id",
        "amount": amount,
        "currency": "currency",
        "order_id": "id",
        "checkout_id": "checkout_id",
        "handler": "payment_handler",
        "livemode": "livemode",
        "reference": "payment_reference",
    }
    at: datetime
    rows = orders.exclude(Exists(internal)).order_by("-at").values_list("at", *columns.values())
    for at, *values in rows:
        fields = dict(zip(columns, values, strict=True))
        yield Operation(type=kind, status=Status.SUCCEEDED, created_at=at, settled_at=at, **fields)
