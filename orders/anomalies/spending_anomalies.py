"""Spending that no mandate check allowed, and writes that a provider made after a failure."""

from __future__ import annotations

from dataclasses import replace

from django.db.models import Exists, OuterRef, Q, QuerySet

from orders.anomalies.anomaly_kinds import (
    CARD_WRITE_FAILING,
    LATE_PAYOUT,
    LATE_SPENDING,
    LATE_WRITE,
    ORPHAN_PAYOUT,
    UNAPPROVED_CARD_SPENDING,
    Anomaly,
    Page,
)
from orders.anomalies.operation_anomalies import operation_anomaly
from orders.base.inline import Inline
from orders.core.messages.wording import operation_name
from orders.currencies import format_amount
from orders.models import Card, CardAuthorization, Operation, OrphanPayout, Reservation
from orders.models.operations import WITHOUT_AMOUNT
from orders.models.reservations import UNCHECKED

Type = Operation.Type
MAX_FAILURES = 3
UNCONFIRMED = ("pending", "freeze_pending", "unfreeze_pending", "close_pending")


def _contradicted(*types: str) -> QuerySet[Operation]:
    rows = Operation.objects.filter(type__in=types, contradiction_ended_at=None)
    return rows.exclude(contradicted_by=Inline(""))


def _unchecked(condition: Q) -> QuerySet[Operation]:
    """Return the operations whose unchecked money still counts against their mandate."""
    rows = Reservation.objects.filter(UNCHECKED, condition).exclude(held=0, spent=0, late=0)
    # Read first: as a subquery, PostgreSQL may walk all operations by time to find none.
    ids = list(rows.values_list("pk", flat=True))
    return Operation.objects.filter(pk__in=ids).select_related("reservation")


def _find(page: Page, rows: QuerySet[Operation], kind: str) -> list[Operation]:
    return page.of(rows, kind=kind, time="created_at")


def _anomaly(operation: Operation, kind: str, detail: str) -> Anomaly:
    return replace(operation_anomaly(operation, kind, detail), at=operation.created_at)


def unapproved_card_spending(page: Page) -> list[Anomaly]:
    """Return the card payments that Sarvex did not approve, except for tolerated excesses."""
    tolerated = CardAuthorization.objects.filter(
        card=OuterRef("operation__card"),
        reference=OuterRef("operation__reference"),
        is_tolerated=True,
    )
    # Until it is settled, the operation has no reference to match.
    is_settled = Q(operation__type=Type.CARD_SPEND, operation__status__in=Operation.FINAL)
    rows = _unchecked(is_settled & Q(~Exists(tolerated)))
    return [
        _anomaly(operation, UNAPPROVED_CARD_SPENDING, _describe_card_spending(operation))
        for operation in _find(page, rows, UNAPPROVED_CARD_SPENDING)
    ]


def _describe_card_spending(operation: Operation) -> str:
    reservation = operation.reservation
    used = format_amount(reservation.held + reservation.total_spent, operation.currency)
    approval = f"but Sarvex approved only {format_amount(reservation.amount, operation.currency)}"
    if reservation.is_unapproved or reservation.late:
        approval = "without Sarvex's approval"
    return f"Card {operation.card_id} was charged {used} {approval}. It counts against the mandate."


def late_spending(page: Page) -> list[Anomaly]:
    """Return the other money that was counted against a mandate only after it had moved."""
    is_late = Q(is_unapproved=True) | Q(late__gt=0)
    rows = _unchecked(is_late & ~Q(operation__type=Type.CARD_SPEND))
    # A late payout has its own kind.
    rows = rows.exclude(Exists(_contradicted(Type.PAYOUT).filter(root_id=OuterRef("root_id"))))
    return [
        _anomaly(
            operation,
            LATE_SPENDING,
            f"This {operation_name(operation)} moved money after it was recorded as failed, or"
            " after the database had lost it. It counts against the mandate, whatever its limits"
            " and status.",
        )
        for operation in _find(page, rows, LATE_SPENDING)
    ]


def late_payouts(page: Page) -> list[Anomaly]:
    """Return the payouts that the provider made after they had failed, or made a second time."""
    rows = _contradicted(Type.PAYOUT).select_related("payout")
    return [
        _anomaly(
            operation,
            LATE_PAYOUT,
            f"{_describe_contradiction(operation)} {_describe_duplicates(operation)}",
        )
        for operation in _find(page, rows, LATE_PAYOUT)
    ]


def _describe_duplicates(operation: Operation) -> str:
    assert operation.payout is not None, "a constraint requires it"
    if operation.status == Operation.Status.SUCCEEDED:
        return "The beneficiary was paid twice."
    if duplicates := list(
        operation.payout.duplicates().order_by("id").values_list("id", flat=True)
    ):
        return f"The beneficiary may be paid twice: {', '.join(duplicates)} has the same reference."
    return "No other payout has its reference, but the agent may have paid another way."


def failing_card_writes(page: Page) -> list[Anomaly]:
    """Return the cards whose status the provider has repeatedly failed to change."""
    rows = Card.objects.filter(
        next_sync_at__isnull=False, status__in=UNCONFIRMED, failures__gte=MAX_FAILURES
    )
    return [
        Anomaly(
            id=f"{CARD_WRITE_FAILING}:{card.id}",
            kind=CARD_WRITE_FAILING,
            merchant_id=card.merchant_id,
            at=card.created_at,
            detail=(
                f"Card {card.id} should be {card.target}, but changing it at the provider keeps"
                " failing. Sarvex declines its payments and keeps trying."
            ),
            operation_ids=list(card.operations.order_by("-id").values_list("id", flat=True)[:1]),
            mandate_id=card.mandate_id,
        )
        for card in page.of(rows, kind=CARD_WRITE_FAILING, time="created_at")
    ]


def orphan_payouts(page: Page) -> list[Anomaly]:
    """Return the payouts that the provider has and this database has lost."""
    return [
        Anomaly(
            id=f"{ORPHAN_PAYOUT}:{orphan.pk:020d}",
            kind=ORPHAN_PAYOUT,
            merchant_id=orphan.merchant_id,
            at=orphan.found_at,
            detail=(
                f"The provider has a payout of {format_amount(orphan.amount, orphan.currency)} to"
                f" {orphan.destination} as {orphan.provider_reference}, which the database has"
                " lost. No mandate counts it until the agent repeats its request."
            ),
        )
        for orphan in page.of(OrphanPayout.held(), kind=ORPHAN_PAYOUT, time="found_at")
    ]


def late_writes(page: Page) -> list[Anomaly]:
    """Return the card changes and new accounts that the provider made after they had failed."""
    return [
        _anomaly(
            operation,
            LATE_WRITE,
            f"{_describe_contradiction(operation)} Compare {operation.subject_id} with the"
            " provider's dashboard.",
        )
        for operation in _find(page, _contradicted(*WITHOUT_AMOUNT), LATE_WRITE)
    ]


def _describe_contradiction(operation: Operation) -> str:
    description = (
        f"The provider made this {operation_name(operation)} as {operation.contradicted_by}"
    )
    if operation.status == Operation.Status.SUCCEEDED:
        return f"{description}, in addition to {operation.reference}."
    return f"{description} after it was recorded as {operation.status}."
