"""What the state of an order allows, and the refusals that say what it does not."""

from __future__ import annotations

from typing import Any

from idempotency.rows import Rows
from orders.base.verbs import VERBS
from orders.core.api_objects.documents import operation_document
from orders.core.rules.transitions import LEADS_TO, checks, obstacles
from orders.currencies import format_amount
from orders.errors import Invalid, Refusal
from orders.handlers.registry import amounts_of, handler_for
from orders.models import ExternalMovement, Operation, Order

UNDER_WAY = [
    Operation.Status.ACCEPTED,
    Operation.Status.SUBMITTING,
    Operation.Status.INDETERMINATE,
]


class OrderRefusal(Refusal):
    """A verb was refused for what the order is; kept in the trail with what was checked."""

    def __init__(
        self, detail: str, *, order: Order, preconditions: list[dict[str, Any]], **members: Any
    ) -> None:
        super().__init__(detail, order_id=order.id, **members)
        self.order = order
        self.preconditions = preconditions


class InvalidTransition(OrderRefusal):
    """The order cannot go there from where it is; `violations` say why in words."""

    code = "invalid_transition"


class RefundExceedsCaptured(OrderRefusal):
    """More is to be sent back than is left of what was captured."""

    code = "refund_exceeds_captured"


class OperationInProgress(OrderRefusal):
    """Something else is moving the order's money, or its outcome is unknown; `operation` tells."""

    code = "operation_in_progress"


class BeingRefunded(OperationInProgress):
    """The order's entire remaining amount is being refunded, or may have been."""


class AmountRefundedChanged(OrderRefusal):
    """Another amount has been sent back than the caller has seen."""

    code = "amount_changed"


class AmountDisputedChanged(OrderRefusal):
    """The buyer's bank disputes another amount than the caller has seen."""

    code = "amount_changed"


def refuse_other_disputed(order: Order, expected: int | None) -> None:
    """Raise `AmountDisputedChanged` when the caller has seen another amount disputed."""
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


def refuse_while_refunded(order: Order, *, despite_refund: bool) -> None:
    """Raise `BeingRefunded` while all of the money is going back, unless the goods go anyway.

    The refund may be somebody else's, at the provider, or may not have been made at all.
    """
    if despite_refund or not order.is_being_refunded:
        return
    violation = "The order's entire remaining amount is being refunded, or may have been."
    raise BeingRefunded(
        f"{violation} The order was not changed.",
        order=order,
        preconditions=[{"name": "not_being_refunded", "passed": False}],
        violations=[violation],
    )


def refuse_if_charged_back(order: Order) -> None:
    """Raise `InvalidTransition` if a dispute, open or lost, leaves nothing of the payment."""
    if not order.amount_disputed or order.amount_undisputed:
        return
    disputed = format_amount(order.amount_disputed, order.currency)
    violation = f"A dispute of {disputed} covers the entire remaining payment."
    raise InvalidTransition(
        f"The order cannot be shipped. {violation} To ship anyway, set despite_dispute to true.",
        order=order,
        preconditions=[{"name": "undisputed", "passed": False}],
        violations=[violation],
    )


def refuse_if_capture_failed(order: Order) -> None:
    """Raise `InvalidTransition` if the provider has failed the order's capture."""
    if order.capture_failed:
        violation = "The provider failed the capture, so the order is not paid."
        raise InvalidTransition(
            f"The order cannot be shipped. {violation} To ship anyway, set despite_failed_capture"
            " to true.",
            order=order,
            preconditions=[{"name": "capture_not_failed", "passed": False}],
            violations=[violation],
        )


def refuse_unless_allowed(order: Order, verb: str) -> None:
    """Raise `InvalidTransition` unless nothing stands in the way of the verb on the order."""
    violations = obstacles(order, verb)
    if violations:
        raise InvalidTransition(
            f"The order cannot be {VERBS[verb].order}. {violations[0]}",
            order=order,
            preconditions=checks(order, verb),
            violations=violations,
        )


def settling(order: Order) -> Operation | None:
    """Return the capture or void of the order that has not ended, if there is one."""
    return _under_way(order, Operation.Type.CAPTURE, Operation.Type.VOID)


def refuse_while_settling(order: Order) -> None:
    """Raise `OperationInProgress` while a capture or void of the order has not ended."""
    operation = settling(order)
    if operation is not None:
        raise OperationInProgress(
            f"A {operation.type} is in progress for this order. This request was not processed.",
            order=order,
            preconditions=[{"name": "nothing_under_way", "passed": False}],
            violations=[f"A {operation.type} of the order is {operation.status}."],
            operation=operation_document(operation),
        )


def all_reserved(
    order: Order, earlier: Operation | None, *, verb: str, amount: int | None = None
) -> tuple[int, Rows]:
    """Return the amount of a capture or void: `amount`, or the whole authorisation.

    Raises:
        InvalidTransition: nothing is reserved, or the order is past it.
        OperationInProgress: another capture or void of the order has not ended.
        Invalid: `amount` exceeds the authorisation, or is not valid in the order's currency.
    """
    refuse_unless_allowed(order, verb)
    refuse_while_settling(order)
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
    _refuse_what_cannot_be_sent(amount, order)
    return amount, []


def refuse_other_refunded(
    order: Order, expected: int | None, *, expected_pending: int | None = None
) -> None:
    """Raise `AmountRefundedChanged` when the caller has seen another amount refunded.

    `expected_pending` is what it has seen held by refunds that had not ended; of two people who
    refund at once, each having seen nothing of the other, the second is refused by it. For a
    caller who does not say so, nobody knows what is refunded while such a refund is there:
    `OperationInProgress`.
    """
    if expected is not None and expected_pending is None and order.amount_refund_pending:
        _refuse_while_unknown(order)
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


def refuse_other_refunded_offline(order: Order, expected: int) -> None:
    """Raise `AmountRefundedChanged` when the caller has seen another amount paid another way."""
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


def _refuse_while_unknown(order: Order) -> None:
    operation = _under_way(order, Operation.Type.REFUND)
    money = format_amount(order.amount_refund_pending, order.currency)
    violation = f"{money} is held by an unresolved refund"
    raise OperationInProgress(
        f"{violation}, so the refunded amount is not known yet. This request was not processed.",
        order=order,
        preconditions=[{"name": "amount_as_expected", "passed": False}],
        violations=[f"{violation}."],
        operation=operation_document(operation) if operation else None,
    )


def refuse_if_perhaps_made(order: Order, amount: int) -> None:
    """Raise `InvalidTransition` for a refund that may be one that was lost.

    Refunds from before they named their request are told apart by their amount alone.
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
    """Return what is to be sent back: the amount, or all that is left.

    Raises:
        InvalidTransition: nothing was captured.
        RefundExceedsCaptured: more than is left, counting refunds whose outcome is not known.
        OperationInProgress: all that is left is held by refunds that are under way, or it is not
            known yet whether anything was captured.
        Invalid: no provider moves this amount in the order's currency.
    """
    if not order.amount_captured:
        refuse_while_settling(order)
        refuse_unless_allowed(order, "refund")
    left = order.amount_refundable
    requested = left if amount is None else amount
    if 0 < requested <= left:
        _refuse_what_cannot_be_sent(requested, order)
        return requested
    operation = _under_way(order, Operation.Type.REFUND) if amount is None else None
    if operation is not None:
        raise OperationInProgress(
            "The remaining amount is held by an unresolved refund. This request was not processed.",
            order=order,
            preconditions=[{"name": "nothing_under_way", "passed": False}],
            violations=obstacles(order, "refund"),
            operation=operation_document(operation),
        )
    violations = obstacles(order, "refund") or [_too_much(order, requested)]
    raise RefundExceedsCaptured(
        f"The order cannot be refunded. {violations[0]}",
        order=order,
        preconditions=[*checks(order, "refund"), {"name": "amount_is_left", "passed": False}],
        violations=violations,
        amount_refundable=left,
    )


def _too_much(order: Order, requested_amount: int) -> str:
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


def _refuse_what_cannot_be_sent(amount: int, order: Order) -> None:
    """Raise `Invalid` for an amount that the provider has no way to move in this currency."""
    reason = amounts_of(order.payment_handler).refusal(amount, order.currency)
    if reason is not None:
        raise Invalid(reason, errors={"amount": [reason]})


def destination(verb: str) -> str:
    """Return the status that a verb leads to; refunding leads there once all the money is back."""
    return str(LEADS_TO.get(verb, Order.Status.REFUNDED))


def _under_way(order: Order, *kinds: Operation.Type) -> Operation | None:
    """Return the newest operation of these kinds that has not ended."""
    return (
        order.operations.filter(type__in=kinds, status__in=UNDER_WAY)
        .order_by("-created_at", "-id")
        .first()
    )
