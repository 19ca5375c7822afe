"""Refund an order's capture, and look the refund up."""

from __future__ import annotations

from functools import partial
from http import HTTPStatus

from orders.handlers.base import NO_SUCH_ID, ModificationRequest, Outcome, Result
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.paypal import custom_ids, modifications, outcomes
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import Order, Transaction, parse_transaction
from orders.handlers.paypal.money import to_money

NOT_CAPTURED = Outcome(
    result=Result.DECLINED, code="not_captured", message="PayPal has no capture to refund."
)


def refund(client: Client, request: ModificationRequest) -> Outcome:
    """Refund an amount, unless the order already has this operation's refund."""
    operation_id = request.metadata["sarvex_operation"]
    digits = request.metadata.get("sarvex_request", "")

    def send(order: Order) -> Outcome:
        capture = _capture_to_refund(order)
        if capture is None:
            return NOT_CAPTURED
        response = client.move_money(
            "payments.refund_captured_payment",
            request.handler_key,
            capture_id=capture.id,
            body={
                "amount": to_money(request.amount, request.currency),
                "custom_id": custom_ids.encode(custom_ids.REFUND, request.metadata),
            },
        )
        created = parse_transaction("refund", response.body)
        # A repeated key returns the first refund, whatever this request asked for.
        is_new = response.status == HTTPStatus.CREATED and not created.metadata.operation
        is_own = is_new or created.metadata.operation == operation_id
        if is_own and created.capture_id in ("", capture.id):
            return outcomes.of_transaction(created, created.id)
        return outcomes.of_other_operation(created.metadata, digits)

    existing = partial(_existing, operation_id=operation_id, request_digest=digits)
    return modifications.modify(client, request, existing, send)


def look_up(client: Client, request: LookUpRequest) -> Outcome:
    """Find a refund in its order, by its id if that is known."""

    def existing(order: Order) -> Outcome | None:
        if not request.reference:
            return _existing(
                order, operation_id=request.operation_id, request_digest=request.request_digits
            ) or _unproven_absence(order, request.amount)
        for candidate in order.refunds:
            if candidate.id != request.reference:
                continue
            if candidate.metadata.operation not in ("", request.operation_id):
                return outcomes.of_other_operation(candidate.metadata, "")
            return outcomes.of_transaction(candidate, candidate.id)
        message = "The PayPal order has no refund with this id."
        return Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)

    return modifications.look_up(client, request, "refund", existing)


def _existing(order: Order, *, operation_id: str, request_digest: str) -> Outcome | None:
    for candidate in order.refunds:
        if candidate.metadata.operation == operation_id:
            return outcomes.of_transaction(candidate, candidate.id)
    for candidate in order.refunds:
        if candidate.metadata.is_same_request(request_digest):
            return outcomes.of_other_operation(candidate.metadata, request_digest)
    return None


def _unproven_absence(order: Order, amount: int) -> Outcome | None:
    """An unlabelled refund of the same amount is this one if PayPal has dropped its `custom_id`."""
    unlabelled = [
        item for item in order.refunds if not (item.metadata.operation or item.has_failed)
    ]
    is_doubtful = any(item.amount == amount for item in unlabelled)
    return outcomes.absent("refund", at=None) if is_doubtful else None


def _capture_to_refund(order: Order) -> Transaction | None:
    """Return the capture with the largest balance. Only PayPal's dashboard creates several."""

    def refundable(capture: Transaction) -> int:
        refunds = [item for item in order.refunds if item.capture_id == capture.id]
        return capture.amount - sum(item.amount for item in refunds if not item.has_failed)

    captures = [capture for capture in order.captures if not capture.has_failed]
    return max(captures, key=refundable, default=None)
