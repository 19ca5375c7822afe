"""Preconditions for actions on an order, and their errors."""

from __future__ import annotations

from typing import Any

from idempotency.rows import Rows
from orders.base.operation_types import ACTION_LABELS
from orders.core.api_objects.operation_documents import operation_document
from orders.core.rules.transitions import TARGET_STATUSES, action_violations, checks
from orders.currencies import format_amount
from orders.errors import Invalid, ServiceError
from orders.handlers.registry import amounts_of, handler_for
from orders.models import ExternalMovement, Operation, Order

UNRESOLVED_STATUSES = [
    Operation.Status.ACCEPTED,
    Operation.Status.SUBMITTING,
    Operation.Status.INDETERMINATE,
]
WAITING_DISPUTE = "The provider has reported a dispute whose details are not available yet."


class OrderStateError(ServiceError):
    """The order's state forbids an action. The audit log records it with the preconditions."""

    def __init__(
        self, detail: str, *, order: Order, preconditions: list[dict[str, Any]], **fields: Any
    ) -> None:
        super().__init__(detail, order_id=order.id, **fields)
        self.order = order
        self.preconditions = preconditions


class InvalidTransition(OrderStateError):
    """The order's status does not allow this action; `violations` lists the reasons."""

    code = "invalid_transition"

    @classmethod
    def of(cls, order: Order, precondition: str, violation: str) -> InvalidTransition:
        """Return the error for one failed precondition."""
        preconditions = [{"name": precondition, "passed": False}]
        return cls(violation, order=order, preconditions=preconditions, violations=[violation])


class RefundExceedsCaptured(OrderStateError):
    """The refund exceeds the remaining captured amount."""

    code = "refund_exceeds_captured"


class OperationInProgress(OrderStateError):
    """Another operation on the order is in progress or has an unknown outcome; see `operation`."""

    code = "operation_in_progress"


class BeingRefunded(OperationInProgress):
    """The order's entire remaining amount is being refunded, or may have been."""


class AmountRefundedChanged(OrderStateError):
    """The refunded amount differs from the amount that the caller expects."""

    code = "amount_changed"


class AmountDisputedChanged(OrderStateError):
    """The disputed amount differs from the amount that the caller expects."""

    code = "amount_changed"


def check_expected_disputed(order: Order, expected: int | None) -> None:
    """Raise `AmountDisputedChanged` if the caller expects a different disputed amount."""
    if expected is None or expected == order.amount_disputed:
        return
    money, other = (
        format_amount(amount, order.currency) for amount in (order.amount_disputed, expected)
    )
    raise AmountDisputedChanged(
        f"The order's disputed amount is {money}, not {other}. The order was not changed.",
        order=order,
        preconditions=[{"name": "dispute_as_expected", "passed": False}],
        violations=[f"The order's disputed amount is {money}, not {other}."],
    )


def require_allowed(order: Order, action: str) -> None:
    """Raise `InvalidTransition` if the order fails a precondition of the action `action`."""
    violations = action_violations(order, action)
    if violations:
        raise InvalidTransition(
            f"The order cannot be {ACTION_LABELS[action].order}. {violations[0]}",
            order=order,
            preconditions=checks(order, action),
            violations=violations,
        )


def pending_capture_or_void(order: Order) -> Operation | None:
    """Return the order's unresolved capture or void, if any."""
    return _unresolved_operation(order, Operation.Type.CAPTURE, Operation.Type.VOID)


def reject_while_settling(order: Order) -> None:
    """Raise `OperationInProgress` if the order has an unresolved capture or void."""
    operation = pending_capture_or_void(order)
    if operation is not None:
        raise OperationInProgress(
            f"A {operation.type} is in progress for this order. This request was not processed.",
            order=order,
            preconditions=[{"name": "nothing_under_way", "passed": False}],
            violations=[f"A {operation.type} of the order is {operation.status}."],
            operation=operation_document(operation),
        )


def amount_to_capture_or_void(
    order: Order, earlier: Operation | None, *, action: str, amount: int | None = None
) -> tuple[int, Rows]:
    """Return the amount of a capture or void: `amount`, or the whole authorisation.

    Raises:
        InvalidTransition: there is no active authorisation, or the status is not `created`.
        OperationInProgress: the order has an unresolved capture or void.
        Invalid: `amount` exceeds the authorisation, or is not valid in the order's currency.
    """
    require_allowed(order, action)
    reject_while_settling(order)
    if amount is None:
        return order.amount_total, []
    if not 1 <= amount <= order.amount_total:
        authorised = format_amount(order.amount_total, order.currency)
        message = f"The amount must be more than zero and at most the {authorised} authorised."
        raise Invalid(message, errors={"amount": [message]})
    handler = handler_for(order.payment_handler, order.merchant)
    if amount < order.amount_total and not handler.supports_partial_capture:
        message = f"The {order.payment_handler} handler can only capture the whole amount."
        raise Invalid(message, errors={"amount": [message]})
    _require_supported_amount(amount, order)
    return amount, []


def check_expected_refunded(
    order: Order, expected: int | None, *, expected_pending: int | None = None
) -> None:
    """Raise `AmountRefundedChanged` if the caller expects a different refunded amount.

    `expected_pending` is the amount that the caller expects unresolved refunds to hold. If two
    users refund concurrently, unaware of each other, it rejects the second. A caller that passes
    only `expected` gets `OperationInProgress` while a refund is unresolved, because the refunded
    amount is not known yet.
    """
    if expected is not None and expected_pending is None and order.amount_refund_pending:
        _raise_refund_in_progress(order)
    if expected is not None and expected != order.amount_refunded:
        stated, actual, description = expected, order.amount_refunded, "has been refunded"
    elif expected_pending is not None and expected_pending != order.amount_refund_pending:
        stated, actual = expected_pending, order.amount_refund_pending
        description = "is held by unresolved refunds"
    else:
        return
    money, other = (format_amount(amount, order.currency) for amount in (actual, stated))
    raise AmountRefundedChanged(
        f"{money} {description}, not {other}. Nothing was refunded by this request.",
        order=order,
        preconditions=[{"name": "amount_as_expected", "passed": False}],
        violations=[f"{money} {description}, not {other}."],
        amount_refunded=order.amount_refunded,
        expected_amount_refunded=expected,
    )


def check_expected_refunded_offline(order: Order, expected: int) -> None:
    """Raise `AmountRefundedChanged` if the caller expects a different offline refund total."""
    actual = order.amount_refunded_offline
    if expected == actual:
        return
    money, other = (format_amount(amount, order.currency) for amount in (actual, expected))
    violation = f"{money} has been paid to the buyer another way, not {other}."
    raise AmountRefundedChanged(
        f"{violation} Nothing was refunded by this request. If more is owed, send the current"
        " amount as expected_amount_refunded_offline.",
        order=order,
        preconditions=[{"name": "amount_as_expected", "passed": False}],
        violations=[violation],
        amount_refunded=order.amount_refunded,
        amount_refunded_offline=actual,
        expected_amount_refunded_offline=expected,
    )


def _raise_refund_in_progress(order: Order) -> None:
    operation = _unresolved_operation(order, Operation.Type.REFUND)
    money = format_amount(order.amount_refund_pending, order.currency)
    violation = f"{money} is held by an unresolved refund"
    raise OperationInProgress(
        f"{violation}, so the refunded amount is not known yet. This request was not processed.",
        order=order,
        preconditions=[{"name": "amount_as_expected", "passed": False}],
        violations=[f"{violation}."],
        operation=operation_document(operation) if operation else None,
    )


def reject_possible_duplicate(order: Order, amount: int) -> None:
    """Raise `InvalidTransition` if this refund may repeat one that the database has lost.

    Older refunds carry no request digest, so they can be matched only by amount.
    """
    movement = ExternalMovement.lost_refunds(order).filter(request_digits="", amount=amount).first()
    if movement is None:
        return
    violation = (
        f"The provider has already refunded this amount as {movement.reference}, but the original"
        " request was lost from the database."
    )
    raise InvalidTransition(
        f"{violation} To issue an additional refund, use the provider's dashboard.",
        order=order,
        preconditions=[{"name": "not_refunded_before", "passed": False}],
        violations=[violation],
    )


def amount_to_refund(order: Order, amount: int | None) -> int:
    """Return the amount to refund: `amount`, or the whole refundable amount if it is None.

    Raises:
        InvalidTransition: nothing was captured.
        RefundExceedsCaptured: the amount is too large, counting refunds with an unknown outcome.
        OperationInProgress: unresolved refunds hold the whole remaining amount, or a capture or
            void is unresolved.
        Invalid: the provider does not support this amount in the order's currency.
    """
    if not order.amount_captured:
        reject_while_settling(order)
        require_allowed(order, "refund")
    refundable = order.amount_refundable
    requested = refundable if amount is None else amount
    if 0 < requested <= refundable:
        _require_supported_amount(requested, order)
        return requested
    operation = _unresolved_operation(order, Operation.Type.REFUND) if amount is None else None
    if operation is not None:
        raise OperationInProgress(
            "The remaining amount is held by an unresolved refund. This request was not processed.",
            order=order,
            preconditions=[{"name": "nothing_under_way", "passed": False}],
            violations=action_violations(order, "refund"),
            operation=operation_document(operation),
        )
    violations = action_violations(order, "refund") or [_excess_refund_message(order, requested)]
    raise RefundExceedsCaptured(
        f"The order cannot be refunded. {violations[0]}",
        order=order,
        preconditions=[*checks(order, "refund"), {"name": "amount_is_left", "passed": False}],
        violations=violations,
        amount_refundable=refundable,
    )


def _excess_refund_message(order: Order, requested_amount: int) -> str:
    amounts = (
        requested_amount,
        order.amount_refundable,
        order.amount_captured,
        order.amount_refunded,
        order.amount_refund_pending,
    )
    requested, refundable, captured, refunded, held = (
        format_amount(amount, order.currency) for amount in amounts
    )
    disputed = format_amount(order.amount_disputed, order.currency)
    dispute = f", {disputed} disputed" if order.amount_disputed else ""
    paid = format_amount(order.amount_refunded_offline, order.currency)
    offline = f", {paid} paid another way" if order.amount_refunded_offline else ""
    return (
        f"{requested} exceeds the refundable amount of {refundable}: {captured} captured,"
        f" {refunded} refunded, {held} held by unresolved refunds{dispute}{offline}."
    )


def _require_supported_amount(amount: int, order: Order) -> None:
    """Raise `Invalid` if the provider does not support this amount in the order's currency."""
    reason = amounts_of(order.payment_handler).limit_error(amount, order.currency)
    if reason is not None:
        raise Invalid(reason, errors={"amount": [reason]})


def target_status_of(action: str) -> str:
    """Return an action's target status. Only a full refund reaches `refunded`."""
    return str(TARGET_STATUSES.get(action, Order.Status.REFUNDED))


def _unresolved_operation(order: Order, *types: Operation.Type) -> Operation | None:
    """Return the order's newest unresolved operation of these types."""
    return (
        order.operations.filter(type__in=types, status__in=UNRESOLVED_STATUSES)
        .order_by("-created_at", "-id")
        .first()
    )
