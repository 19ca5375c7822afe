"""Anomalies of operations that are stuck or had an unexpected outcome."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta

from django.conf import settings
from django.db.models import Exists, OuterRef, Q, QuerySet

from orders.anomalies.anomaly_kinds import (
    CHARGE_WITHOUT_ORDER,
    INDETERMINATE,
    MAX_RELATED,
    STUCK_SUBMITTING,
    TWO_CHARGES,
    WAITING_TOO_LONG,
    Anomaly,
    Page,
)
from orders.base.inline import Inline
from orders.core.messages.operation_messages import MAY_COMPLETE_LATE, pending_message
from orders.core.messages.wording import operation_name
from orders.core.pending import IS_UNKNOWN, WAITS_FOR_BANK, WAITS_FOR_BUYER, WAITS_FOR_PROVIDER
from orders.currencies import format_amount
from orders.handlers.base import AMOUNT_MISMATCH, KEY_TAKEN_ELSEWHERE
from orders.models import Operation, Order

SUCCEEDED = Operation.Status.SUCCEEDED
MAX_INDETERMINATE = timedelta(hours=1)
# A worker recovers a stale operation, or cancels an expired hand-off, within seconds.
RECOVERY_GRACE = timedelta(minutes=2)
EXPIRY_GRACE = timedelta(minutes=15)
MAX_PROCESSING = timedelta(days=1)
MAX_REFUND_PENDING = timedelta(days=14)
# PayPal returns a payout that its recipient has not claimed after 30 days.
MAX_UNCLAIMED = timedelta(days=32)


def _checkout_charges() -> QuerySet[Operation]:
    """Return a subquery for the successful charges of the outer operation's checkout."""
    return Operation.objects.filter(
        checkout=OuterRef("checkout"),
        type=Operation.Type.CHARGE,
        status=SUCCEEDED,
        released_at=None,
    )


def _contradicted_charges() -> QuerySet[Operation]:
    """Return the charges with a provider transaction that contradicts their recorded outcome.

    Transactions that were fully returned, or that have an order, need no action and are omitted.
    """
    charges = Operation.objects.filter(
        type=Inline(Operation.Type.CHARGE), contradiction_ended_at=None
    )
    order = Order.objects.filter(
        checkout=OuterRef("checkout"), payment_reference=OuterRef("contradicted_by")
    )
    return charges.exclude(contradicted_by=Inline("")).exclude(Exists(order))


def two_charges(page: Page) -> list[Anomaly]:
    """Return the extra charges of checkouts that another charge has paid for."""
    other = _checkout_charges().exclude(reference=OuterRef("contradicted_by"))
    rows = _contradicted_charges().filter(Exists(other))
    return [
        _two_charges_for(charge) for charge in page.of(rows, kind=TWO_CHARGES, time="settled_at")
    ]


def _two_charges_for(contradicted: Operation) -> Anomaly:
    charges = Operation.objects.filter(
        checkout=contradicted.checkout_id, type=Operation.Type.CHARGE, status=SUCCEEDED
    )
    paid = list(charges.order_by("created_at", "id")[:MAX_RELATED])
    references = [charge.reference for charge in paid if charge.released_at is None]
    payments = " and ".join([*references, contradicted.contradicted_by])
    return operation_anomaly(
        contradicted,
        TWO_CHARGES,
        f"The provider took {payments} for one checkout"
        f" of {format_amount(contradicted.amount, contradicted.currency)}. There is no order for"
        f" {contradicted.contradicted_by}: refund it at the provider.",
        others=[charge for charge in paid if charge.id != contradicted.id],
    )


def charges_without_orders(page: Page) -> list[Anomaly]:
    """Return the charges that were made and have no order."""
    no_other = ~Exists(_checkout_charges())
    contradicted = _contradicted_charges().filter(no_other)
    orphaned = Operation.objects.filter(
        type=Inline(Operation.Type.CHARGE), status=Inline(SUCCEEDED), order__isnull=True
    )
    return [
        operation_anomaly(
            charge,
            CHARGE_WITHOUT_ORDER,
            f"The provider took {format_amount(charge.amount, charge.currency)} as"
            f" {charge.contradicted_by or charge.reference}, and there is no order for it.",
        )
        for rows in (contradicted, orphaned)
        for charge in page.of(rows, kind=CHARGE_WITHOUT_ORDER, time="settled_at")
    ]


def stuck_indeterminate(page: Page) -> list[Anomaly]:
    """Return the operations whose outcome has been unknown for an hour."""
    # If status checks cannot resolve an operation, report it immediately.
    needs_review = Q(submitted_at__lt=page.now - MAX_INDETERMINATE) | Q(
        error_code=KEY_TAKEN_ELSEWHERE
    )
    rows = Operation.objects.filter(needs_review, IS_UNKNOWN)
    return [
        operation_anomaly(operation, INDETERMINATE, _describe_unknown_outcome(operation))
        for operation in page.of(rows, kind=INDETERMINATE, time="submitted_at")
    ]


def _describe_unknown_outcome(operation: Operation) -> str:
    if operation.error_code == AMOUNT_MISMATCH:
        return operation.error_message
    effect = "moved money" if operation.amount else "took effect"
    detail = f"It is not known whether this {operation_name(operation)} {effect}."
    return f"{detail} {MAY_COMPLETE_LATE}" if operation.may_complete_late else detail


def stuck_submitting(page: Page) -> list[Anomaly]:
    """Return the operations that neither their sender nor a worker has settled."""
    rows = Operation.objects.filter(
        status=Inline(Operation.Status.SUBMITTING),
        submitted_at__lt=page.now - settings.SARVEX_STALE_AFTER - RECOVERY_GRACE,
    )
    return [
        operation_anomaly(
            operation,
            STUCK_SUBMITTING,
            f"{_describe(operation)} has no recorded outcome and may have"
            f" {'moved money' if operation.amount else 'taken effect'}. Check its status, or"
            " resolve it manually.",
        )
        for operation in page.of(rows, kind=STUCK_SUBMITTING, time="submitted_at")
    ]


def waiting_too_long(page: Page) -> list[Anomaly]:
    """Return the pending operations that should have ended by now."""
    is_old = Q(submitted_at__lt=page.now - MAX_PROCESSING)
    is_expired = Q(action_expires_at__lt=page.now - EXPIRY_GRACE)
    is_claimable = Q(pending_reason="unclaimed", submitted_at__gte=page.now - MAX_UNCLAIMED)
    rows = Operation.objects.filter(
        WAITS_FOR_BUYER & (is_expired | is_old & Q(action_expires_at=None))
        | WAITS_FOR_PROVIDER & is_old & ~is_claimable
        | WAITS_FOR_BANK & Q(submitted_at__lt=page.now - MAX_REFUND_PENDING)
    )
    return [
        operation_anomaly(
            operation,
            WAITING_TOO_LONG,
            f"{_describe(operation)} is still {pending_message(operation.waiting_for)} and should"
            " have ended by now. Check its status, then ask the provider.",
        )
        for operation in page.of(rows, kind=WAITING_TOO_LONG, time="submitted_at")
    ]


def _describe(operation: Operation) -> str:
    return f"This {operation_name(operation)}"


def operation_anomaly(
    operation: Operation, kind: str, detail: str, *, others: Sequence[Operation] = ()
) -> Anomaly:
    """Return an anomaly for an operation and its related operations."""
    operations = [*others, operation]
    at = operation.settled_at or operation.submitted_at
    return Anomaly(
        id=f"{kind}:{operation.id}",
        kind=kind,
        merchant_id=operation.merchant_id,
        key=operation.idempotency_key,
        at=at or operation.created_at,
        detail=detail,
        order_ids=list(dict.fromkeys(each.order_id for each in operations if each.order_id)),
        operation_ids=[each.id for each in operations],
        checkout_ids=[operation.checkout_id] if operation.checkout_id else [],
        mandate_id=operation.mandate_id,
    )
