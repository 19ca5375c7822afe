"""Capture and void an order's authorisation, and look both up."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from http import HTTPStatus

from orders.handlers.base import (
    ALREADY_CAPTURED,
    AUTHORIZATION_GONE,
    ModificationRequest,
    Outcome,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.paypal import errors, old_orders, outcomes
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.custom_ids import Metadata
from orders.handlers.paypal.documents import (
    CAPTURED,
    RELEASED,
    Order,
    authorization_id_of,
    parse_transaction,
)
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import text
from orders.handlers.paypal.money import to_money

EXPIRED = "AUTHORIZATION_EXPIRED"
GONE = Outcome(
    result=Result.DECLINED,
    code=AUTHORIZATION_GONE,
    message="The authorisation expired or was released, so it cannot be captured.",
)
# Returns the outcome that an order already shows, or None if the request has had no effect.
Existing = Callable[[Order], Outcome | None]


def modify(
    client: Client,
    request: ModificationRequest,
    existing: Existing,
    send: Callable[[Order], Outcome],
) -> Outcome:
    """Read the order, send the request unless the order settles it, and check a rejection."""
    with send_deadline(request.begin_within):
        try:
            order = old_orders.read(client, request.payment)
        except PayPalError as error:
            return outcomes.preliminary_read_failed(error)
        try:
            return existing(order) or send(order)
        except PayPalError as error:
            if not error.needs_check:
                return error.outcome
            rejection = error.outcome
    try:
        return existing(old_orders.read(client, request.payment)) or rejection
    except PayPalError as error:
        return errors.unknown(error)


def look_up(
    client: Client, request: LookUpRequest, operation_type: str, existing: Existing
) -> Outcome:
    """Look up a capture, void or refund in its order."""
    try:
        order = old_orders.read(client, request.payment, look_up=request)
    except PayPalError as error:
        return outcomes.look_up_failed(error)
    return existing(order) or outcomes.absent(operation_type, at=order.read_at)


def capture(client: Client, request: ModificationRequest) -> Outcome:
    """Capture an amount. `final_capture` releases the rest."""

    def send(order: Order) -> Outcome:
        assert order.charge is not None, "otherwise `_existing_capture` has an outcome"
        try:
            response = client.move_money(
                "payments.capture_authorized_payment",
                request.handler_key,
                authorization_id=order.charge.id,
                body={"amount": to_money(request.amount, request.currency), "final_capture": True},
            )
        except PayPalError as error:
            if error.issue == EXPIRED:
                error.outcome = GONE
            raise
        parent = authorization_id_of(response.body)
        if parent != order.charge.id and (parent or response.status != HTTPStatus.CREATED):
            return outcomes.of_other_operation(Metadata(), "")
        return outcomes.of_transaction(parse_transaction("capture", response.body), order.id)

    return modify(client, request, partial(_existing_capture, amount=request.amount), send)


def look_up_capture(client: Client, request: LookUpRequest) -> Outcome:
    """Find a capture by its amount: PayPal stores no metadata with it."""

    def existing(order: Order) -> Outcome | None:
        # A failed capture may be an earlier operation's, unless this one was seen pending.
        if request.reference and order.captures and all(c.has_failed for c in order.captures):
            return outcomes.of_transaction(order.captures[-1], order.id)
        return _existing_capture(order, amount=request.amount)

    return look_up(client, request, "capture", existing)


def void(client: Client, request: ModificationRequest) -> Outcome:
    """Release an authorisation."""

    def send(order: Order) -> Outcome:
        assert order.charge is not None, "otherwise `_existing_void` has an outcome"
        try:
            response = client.move_money(
                "payments.void_payment", request.handler_key, authorization_id=order.charge.id
            )
        except PayPalError as error:
            if error.issue == EXPIRED:
                error.outcome = _voided(order)
            raise
        if text(response.body, "id") == order.charge.id:
            if text(response.body, "status") in RELEASED:
                return _voided(order)
        elif response.body:
            return outcomes.of_other_operation(Metadata(), "")
        # An empty response can also be the replay of another authorisation's void.
        unconfirmed = errors.unreadable()
        unconfirmed.needs_check = True
        raise unconfirmed

    return modify(client, request, _existing_void, send)


def look_up_void(client: Client, request: LookUpRequest) -> Outcome:
    """Find out whether the authorisation has been released."""
    return look_up(client, request, "void", _existing_void)


def _existing_capture(order: Order, *, amount: int) -> Outcome | None:
    captures = [capture for capture in order.captures if not capture.has_failed]
    if not captures:
        is_open = order.charge is not None and order.charge.status not in RELEASED
        return None if is_open else replace(GONE, reference=order.id)
    if [capture.amount for capture in captures] == [amount]:
        return outcomes.of_transaction(captures[0], order.id)
    return _already_captured(order, "A different amount has already been captured.")


def _existing_void(order: Order) -> Outcome | None:
    if not all(capture.has_failed for capture in order.captures):
        return _already_captured(order, "The payment has already been captured. Refund it instead.")
    if not order.attempts:
        return errors.unreadable().outcome
    return _voided(order) if order.charge is None or order.charge.status in RELEASED else None


def _voided(order: Order) -> Outcome:
    authorization = order.charge or order.attempts[-1]
    return Outcome(
        result=Result.SUCCEEDED,
        reference=order.id,
        amount=authorization.amount,
        currency=authorization.currency,
        response={**authorization.evidence, "status": "VOIDED"},
    )


def _already_captured(order: Order, message: str) -> Outcome:
    if not all(capture.has_failed or capture.status in CAPTURED for capture in order.captures):
        message = "Another capture of this payment is pending at PayPal."
        return Outcome(result=Result.UNKNOWN, code="capture_pending", message=message)
    return Outcome(
        result=Result.DECLINED,
        code=ALREADY_CAPTURED,
        decline_code=ALREADY_CAPTURED,
        message=message,
        reference=order.id,
        amount=order.attempts[-1].amount,
        captured_amount=order.captured_amount,
        currency=order.attempts[-1].currency,
    )
