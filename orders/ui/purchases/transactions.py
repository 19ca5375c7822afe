"""The table of payments, refunds and disputes on a purchase page."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import chain
from operator import attrgetter
from typing import Any, NamedTuple

from django.urls import reverse

from orders.accounting.refund_records import read_account, recorded_lines
from orders.core.error_charges import error_charge_of
from orders.core.messages.dashboards import dashboard_name
from orders.core.messages.operation_messages import (
    MAY_COMPLETE_LATE,
    RELEASED_UNCONFIRMED,
    failure_cause,
    is_released_unconfirmed,
    payment_method_name,
    pending_message,
    private_error,
    public_error,
)
from orders.core.messages.refund_failures import failure_reason
from orders.core.messages.wording import provider_name
from orders.core.purchase_status.labels import BANK_DELAY_NOTICE, NO_MONEY_TAKEN
from orders.core.purchase_status.warnings import top_up_warning
from orders.currencies import format_amount
from orders.handlers.base import AMOUNT_MISMATCH, INSUFFICIENT_FUNDS, NOT_SETTLED, SETTLED_MANUALLY
from orders.handlers.registry import handler_for, known_handlers
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    OrphanCharge,
)
from orders.payments.outcomes.absences import NO_PROOF
from orders.purchases.history_texts import after_settlement, describe_decline, reason_of
from orders.purchases.refund_history import describe_lines, refunded_items
from orders.ui.viewer import Viewer

Status, Type = Operation.Status, Operation.Type
Kind, ExternalStatus = ExternalMovement.Kind, ExternalMovement.Status
UNKNOWN_CHARGE_DETAIL = "It may have been taken. The buyer is not charged again."
UNKNOWN_DETAIL = "The outcome is unknown. Sarvex does not send it again."


class StatusBadge(NamedTuple):
    """A status badge: its label, colour and icon."""

    label: str
    tone: str  # good, warn, bad, busy or idle
    mark: str  # check, half, ring, cross, back or dot


DONE = {
    Type.CHARGE: StatusBadge("Paid", "good", "check"),
    Type.CAPTURE: StatusBadge("Captured", "good", "check"),
    Type.REFUND: StatusBadge("Refunded", "idle", "back"),
    Type.VOID: StatusBadge("Voided", "idle", "cross"),
}
NOT_DONE = {
    Status.ACCEPTED: StatusBadge("Not sent yet", "busy", "ring"),
    Status.SUBMITTING: StatusBadge("In progress", "busy", "half"),
    Status.INDETERMINATE: StatusBadge("Being checked", "warn", "dot"),
    Status.CANCELLED: StatusBadge("Cancelled", "idle", "cross"),
    Status.FAILED: StatusBadge("Declined", "bad", "cross"),
}
NOT_SENT = StatusBadge("Not sent", "idle", "cross")
AUTHORISED = StatusBadge("Authorised", "warn", "ring")
RELEASED = StatusBadge("Released", "idle", "cross")
COMPLETED_LATE = StatusBadge("Completed late", "bad", "dot")
WITHOUT_ORDER = StatusBadge("Paid, no order", "bad", "dot")
PENDING = StatusBadge("Pending", "warn", "back")
DELAYED = StatusBadge("Delayed", "bad", "back")
WAITING = StatusBadge("Waiting", "busy", "half")
FAILED = StatusBadge("Failed", "bad", "cross")
NOT_PAID = StatusBadge("Not paid", "idle", "cross")
UNCONFIRMED = StatusBadge("Not confirmed", "warn", "dot")
PARTLY_CAPTURED = StatusBadge("Partially captured", "good", "half")
CAPTURE_FAILED = StatusBadge("Capture failed", "bad", "cross")
EXPIRED = StatusBadge("Expired", "idle", "cross")
UNDER_REVIEW = StatusBadge("Under review", "warn", "dot")
REFUND_FAILED = StatusBadge("Refund failed", "bad", "back")
DETAILS = {
    UNCONFIRMED: RELEASED_UNCONFIRMED,
    EXPIRED: "The authorisation expired before it was captured.",
}
EXTERNAL_STATES = {
    (Kind.REFUND, ExternalStatus.PENDING): PENDING,
    (Kind.REFUND, ExternalStatus.SUCCEEDED): DONE[Type.REFUND],
    (Kind.REFUND, ExternalStatus.FAILED): REFUND_FAILED,
    (Kind.DISPUTE, ExternalStatus.INQUIRY): StatusBadge("Inquiry", "warn", "dot"),
    (Kind.DISPUTE, ExternalStatus.OPEN): StatusBadge("Disputed", "bad", "dot"),
    (Kind.DISPUTE, ExternalStatus.WON): StatusBadge("Won", "good", "check"),
    (Kind.DISPUTE, ExternalStatus.LOST): StatusBadge("Lost", "bad", "cross"),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Transaction:
    """A completed or attempted transaction, or a dispute.

    `card` is the payment method, and `reference` is the provider's id. The buyer's bank can trace a
    refund by `trace_reference`. `payment` is the provider's id of the related payment. `id` is the
    operation's id, if Sarvex made the transaction.
    """

    at: datetime
    noun: str
    money: str
    state: StatusBadge
    detail: str
    reference: str
    trace_reference: str
    handler: str
    payment: str
    card: str = ""
    id: str = ""
    answer_due_at: datetime | None = None


def transactions_of(checkout: CheckoutSession, order: Order | None) -> list[Transaction]:
    """Return a purchase's transactions, newest first."""
    # A join would read the order, which grows with its refunds, again for each of them.
    operations = sorted(checkout.operations.all(), key=attrgetter("id"))
    orders = {row.id: row for row in checkout.orders.all()}  # last: a charge may have created one
    external = ExternalMovement.objects.filter(order__in=orders)
    lost = OrphanCharge.without_order().filter(
        merchant=checkout.merchant_id, checkout_session_id=checkout.id
    )
    for row in chain[Operation | ExternalMovement](operations, external):
        if row.order_id:
            row.order = orders[row.order_id]
    rows = [
        *(_with_items(operation) for operation in operations),
        *(_second_payment(operation) for operation in operations if _was_paid_twice(operation)),
        *(
            _external_transaction(movement)
            for movement in external
            if movement.operation_id is None
        ),
        *(lost_payment(charge) for charge in lost),
        *(_offline_refunds(order) if order and order.amount_refunded_offline else ()),
    ]
    return sorted(rows, key=lambda row: row.at, reverse=True)


def transaction_rows(
    movements: Iterable[Transaction], viewer: Viewer, merchant: Merchant
) -> list[dict[str, Any]]:
    """Return the table rows, each with a link to the provider's dashboard."""
    movements = list(movements)
    used = {movement.handler for movement in movements}.intersection(known_handlers())
    handlers = {name: handler_for(name, merchant) for name in used}
    return [
        {
            "movement": movement,
            "at": viewer.clock.brief(movement.at),
            "url": handlers[movement.handler].provider_url(movement.payment)
            if movement.payment and movement.handler in handlers
            else "",
            "provider": provider_name(movement.handler),
            "dashboard": dashboard_name(movement.handler),
            "answer_due": movement.answer_due_at and viewer.clock.brief(movement.answer_due_at),
            # The page where staff check or manually resolve the operation.
            "operation_url": reverse("admin:orders_operation_change", args=[movement.id])
            if viewer.is_staff and movement.id
            else "",
        }
        for movement in movements
    ]


def _operation_transaction(operation: Operation) -> Transaction:
    state, order = _state_of(operation), operation.order
    in_error = operation.status != Status.SUCCEEDED and error_charge_of(operation)
    return Transaction(
        at=operation.submitted_at or operation.created_at,
        noun="Payment" if operation.type == Type.CHARGE else operation.type.capitalize(),
        money=in_error.money if in_error else format_amount(operation.amount, operation.currency),
        state=state,
        detail=f"{in_error.summary}." if in_error else _detail_of(operation, state),
        reference=operation.reference
        if _was_paid_twice(operation)
        else operation.contradicted_by or operation.reference,
        trace_reference=operation.trace_reference,
        handler=operation.handler,
        payment=order.payment_reference if order else operation.reference,
        card=payment_method_name(operation.payment_method),
        id=operation.id,
    )


def _with_items(operation: Operation) -> Transaction:
    movement = _operation_transaction(operation)
    items = refunded_items(operation, is_done=operation.status == Status.SUCCEEDED)
    return replace(movement, detail=f"{items} {movement.detail}".strip())


def _was_paid_twice(operation: Operation) -> bool:
    is_paid = operation.type == Type.CHARGE and operation.status == Status.SUCCEEDED
    return is_paid and bool(operation.contradicted_by)


def _second_payment(charge: Operation) -> Transaction:
    return replace(
        _operation_transaction(charge),
        state=DONE[Type.REFUND] if charge.contradiction_ended_at else WITHOUT_ORDER,
        detail=f"{provider_name(charge.handler)} made a second payment for the same request.",
        reference=charge.contradicted_by,
        payment=charge.contradicted_by,
        card="",
    )


def _state_of(operation: Operation) -> StatusBadge:
    if operation.status != Status.SUCCEEDED:
        return unsuccessful_state(operation)
    if operation.reversed_at is not None:
        return REFUND_FAILED
    if operation.type == Type.CHARGE and operation.released_at is not None:
        return EXPIRED if operation.reversal_reason == Operation.EXPIRED else RELEASED
    order = operation.order
    if operation.type in (Type.CHARGE, Type.CAPTURE) and order and order.capture_failed:
        return CAPTURE_FAILED
    if operation.type == Type.CHARGE and order and order.payment_status == order.Payment.AUTHORIZED:
        return AUTHORISED
    if operation.type == Type.CHARGE and order and 0 < order.amount_captured < operation.amount:
        return PARTLY_CAPTURED
    return DONE[Type(operation.type)]


def unsuccessful_state(operation: Operation) -> StatusBadge:
    """Return the state of an operation that has not succeeded."""
    if charge := error_charge_of(operation):
        return StatusBadge(charge.label, "idle" if charge.is_returned else "bad", "back")
    if operation.contradicted_by:
        return COMPLETED_LATE
    if operation.is_waiting and operation.type == Type.REFUND:
        return DELAYED if operation.pending_reason == INSUFFICIENT_FUNDS else PENDING
    if operation.is_waiting:
        return WAITING
    if is_released_unconfirmed(operation):
        return UNCONFIRMED
    if operation.type == Type.CHARGE and operation.error_code == SETTLED_MANUALLY:
        return NOT_PAID
    if operation.status == Status.FAILED and failure_cause(operation):
        return FAILED
    if operation.type == Type.REFUND and operation.decline_code:
        return REFUND_FAILED
    return NOT_SENT if operation.error_code == "not_sent" else NOT_DONE[operation.status]


def _detail_of(operation: Operation, state: StatusBadge) -> str:
    is_charge = operation.type == Type.CHARGE
    if operation.status == Status.INDETERMINATE and operation.error_code == NO_PROOF:
        return (
            f"Sarvex has not found it, but {provider_name(operation.handler)}'s records can be"
            f" incomplete. Check it in the {dashboard_name(operation.handler)}, then resolve it."
            " It is not sent again."
        )
    if state in (PENDING, DELAYED):
        return " ".join(filter(None, [_refund_timing(operation), reason_of(operation)]))
    if state is WAITING:
        return f"{pending_message(operation.waiting_for).capitalize()}."
    if state in DETAILS:
        return DETAILS[state]
    if state is COMPLETED_LATE:
        return f"{provider_name(operation.handler)} completed it after Sarvex had closed it."
    if state is NOT_SENT and operation.pending_reason == NOT_SETTLED:
        return after_settlement(operation.handler)
    if state is REFUND_FAILED:
        return failure_reason(operation)
    if state == NOT_DONE[Status.INDETERMINATE] and operation.error_code != AMOUNT_MISMATCH:
        detail = UNKNOWN_CHARGE_DETAIL if is_charge else UNKNOWN_DETAIL
        return f"{MAY_COMPLETE_LATE} {detail}" if operation.may_complete_late else detail
    if operation.status == Status.FAILED and is_charge:
        has_code = operation.decline_code not in ("", SETTLED_MANUALLY)
        code = f"Decline code: {operation.decline_code}." if has_code else ""
        reason = describe_decline(public_error(operation))
        return f"{reason} {NO_MONEY_TAKEN} {private_error(operation) or code}".strip()
    return operation.error_message or reason_of(operation)


def _refund_timing(refund: Operation | ExternalMovement) -> str:
    if refund.pending_reason != INSUFFICIENT_FUNDS:
        return BANK_DELAY_NOTICE
    return top_up_warning(
        provider_name(refund.handler), format_amount(refund.amount, refund.currency)
    )


def _external_transaction(movement: ExternalMovement) -> Transaction:
    state = EXTERNAL_STATES[Kind(movement.kind), ExternalStatus(movement.status)]
    reason = movement.reason.replace("_", " ")
    if movement.kind == Kind.REFUND:
        items = describe_lines(movement.order, recorded_lines(movement.order, str(movement.id)))
        detail = f"{items} Made in the {dashboard_name(movement.handler)}.".lstrip()
        if state is REFUND_FAILED:
            detail = f"{detail} {failure_reason(movement)}"
        if state is PENDING:
            detail = f"{detail} {_refund_timing(movement)}"
            state = DELAYED if movement.pending_reason == INSUFFICIENT_FUNDS else state
    else:
        detail = f"Reason: {reason}." if reason else ""
        state = UNDER_REVIEW if movement.is_undecided and movement.is_under_review else state
    return Transaction(
        at=movement.created_at,
        noun=movement.kind.capitalize(),
        money=format_amount(movement.amount, movement.currency),
        state=state,
        detail=detail,
        reference=movement.reference,
        trace_reference=movement.trace_reference,
        handler=movement.handler,
        payment=movement.order.payment_reference,
        answer_due_at=movement.response_due_at,
    )


def _offline_refunds(order: Order) -> Iterator[Transaction]:
    for refund in read_account(order).offline_refunds:
        yield Transaction(
            at=refund.at,
            noun="Refund",
            money=format_amount(refund.amount, order.currency),
            state=DONE[Type.REFUND],
            detail=f"{describe_lines(order, refund.lines)} Paid another way.".lstrip(),
            reference="",
            trace_reference="",
            handler=order.payment_handler,
            payment="",
        )


def lost_payment(charge: OrphanCharge) -> Transaction:
    """Return the row for an orphan charge."""
    return Transaction(
        at=charge.made_at,
        noun="Payment",
        money=format_amount(charge.amount, charge.currency),
        state=RELEASED if charge.released_at else WITHOUT_ORDER,
        detail=f"{provider_name(charge.handler)} has this payment, but Sarvex has no record of it.",
        reference=charge.reference,
        trace_reference="",
        handler=charge.handler,
        payment=charge.reference,
    )
