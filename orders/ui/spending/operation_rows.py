"""Table rows for reservations and for the operations of a card, beneficiary or payout."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from django.db.models import QuerySet

from orders.accounting.line_items import line_name
from orders.base.operation_types import ACTION_LABELS
from orders.core.messages.operation_messages import pending_message, private_error, public_error
from orders.currencies import format_amount
from orders.models import Mandate, Operation, Reservation
from orders.ui.purchases.transactions import StatusBadge, unsuccessful_state
from orders.ui.spending.labels import card_name, reason_text
from orders.ui.states import State

Status = Operation.Status
RESERVATION_STATES = {
    Reservation.State.HELD: State("Held", "warn", "ring"),
    Reservation.State.SPENT: State("Spent", "good", "check"),
    Reservation.State.RELEASED: State("Released", "idle", "back"),
}
DONE = State("Done", "good", "check")
UNFINISHED = {
    Status.ACCEPTED: "Queued, not sent yet.",
    Status.SUBMITTING: "Submitted to the provider.",
    Status.INDETERMINATE: "The outcome is unknown and is being checked. It is not sent again.",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class OperationRow:
    """One row of `operations.html`. Its title links to `subject_id`, if that is set."""

    operation_id: str
    at: datetime
    title: str
    subject_id: str = ""
    detail: str
    state: State | StatusBadge
    amount: str


def reservations_of(mandate: Mandate) -> QuerySet[Reservation]:
    """Return a mandate's reservations, with everything that `reservation_row` reads."""
    return mandate.reservations.select_related(
        "operation__checkout", "operation__card", "operation__payout__beneficiary"
    )


def reservation_row(reservation: Reservation) -> OperationRow:
    """Describe a reservation with its held and spent amount, or else its released amount."""
    operation = reservation.operation
    used = reservation.held + reservation.total_spent
    return OperationRow(
        operation_id=operation.id,
        at=reservation.created_at,
        title=_title(operation),
        subject_id=operation.subject_id,
        detail=" ".join(_reservation_notes(reservation)).strip(),
        state=RESERVATION_STATES[Reservation.State(reservation.state)],
        amount=format_amount(used or reservation.amount, operation.currency),
    )


def _reservation_notes(reservation: Reservation) -> Iterable[str]:
    operation, held, spent = reservation.operation, reservation.held, reservation.total_spent

    def money(amount: int) -> str:
        return format_amount(amount, operation.currency)

    if reservation.late:
        yield f"{money(reservation.late)} moved after the payment had ended."
    else:
        yield status_detail(operation)
    if reservation.is_unapproved:
        yield "Sarvex did not approve this spending."
    if held and spent:
        yield f"{money(spent)} spent and {money(held)} held."
    elif held and operation.status == Status.SUCCEEDED:
        yield "Authorised, not captured yet."
    if held + spent not in (0, reservation.amount):
        yield f"{money(reservation.amount)} was reserved at first."


def operation_row(operation: Operation, *, is_linked: bool = False) -> OperationRow:
    """Describe an operation, by default on the page of its own subject."""
    is_account = operation.type == Operation.Type.ONBOARDING
    title = "Create the account" if is_account else ACTION_LABELS[operation.type].entry
    is_done = operation.status == Status.SUCCEEDED
    return OperationRow(
        operation_id=operation.id,
        at=operation.created_at,
        title=_title(operation) if is_linked else title,
        subject_id=operation.subject_id if is_linked else "",
        detail=status_detail(operation),
        state=DONE if is_done else unsuccessful_state(operation),
        amount=format_amount(operation.amount, operation.currency) if operation.amount else "",
    )


def status_detail(operation: Operation) -> str:
    """Explain why an operation has not succeeded; "" if it has."""
    if operation.status == Status.SUCCEEDED:
        return ""
    if operation.is_waiting:
        reason = reason_text(operation.pending_reason)
        message = pending_message(operation.waiting_for).capitalize()
        return f"{message}: {reason}." if reason else f"{message}."
    if operation.type == Operation.Type.CARD_SPEND and not operation.is_final:
        return "Approved by Sarvex. The provider has not confirmed it yet."
    error = f"{public_error(operation)} {private_error(operation)}".strip()
    return UNFINISHED.get(Status(operation.status), error)


def _title(operation: Operation) -> str:
    if operation.payout:
        return f"Payout to {operation.payout.beneficiary.name}: {operation.payout.reference}"
    if operation.checkout:
        first, *others = map(line_name, operation.checkout.line_items)
        return f"Purchase: {first} and {len(others)} more" if others else f"Purchase: {first}"
    title = ACTION_LABELS[operation.type].entry
    return f"{title}: {card_name(operation.card)}" if operation.card else title
