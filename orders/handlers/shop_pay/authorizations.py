"""Capture or void an authorisation. Neither takes an idempotency key, so both read first."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from orders.handlers.base import (
    ALREADY_CAPTURED,
    AUTHORIZATION_GONE,
    PROVIDER,
    ModificationRequest,
    Outcome,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.shop_pay import documents, receipts
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import UNREADABLE, ShopifyError, parsing
from orders.handlers.shop_pay.records import AMOUNTS, FAILED, PENDING, Order, Receipt, Transaction

# Returns the outcome that an order's state implies, or None if the request can still be made.
Decide = Callable[[Receipt, Order], Outcome | None]


def capture(client: Client, request: ModificationRequest) -> Outcome:
    """Capture an amount and release the rest."""

    def send(order: Order, authorization: Transaction) -> Any:
        fields = {
            "id": order.id,
            "parentTransactionId": authorization.id,
            "amount": AMOUNTS.to_text(request.amount, request.currency),
            "currency": request.currency.upper(),
            # Other authorisations release the rest anyway, and do not take this field.
            **({"finalCapture": True} if authorization.multi_capturable else {}),
        }
        return client.admin(documents.CAPTURE, input=fields)

    return _modify(client, request, "CAPTURE", send, partial(_capture_outcome, request.amount))


def void(client: Client, request: ModificationRequest) -> Outcome:
    """Release an authorisation."""

    def send(order: Order, authorization: Transaction) -> Any:
        return client.admin(documents.VOID, id=authorization.id)

    return _modify(client, request, "VOID", send, _void_outcome)


def look_up_capture(client: Client, request: LookUpRequest) -> Outcome:
    """Find a capture among the order's transactions."""
    outcome = _read(client, request.payment, partial(_capture_outcome, request.amount))
    return outcome or client.absence("The payment has not been captured.")


def look_up_void(client: Client, request: LookUpRequest) -> Outcome:
    """Find a void among the order's transactions."""
    outcome = _read(client, request.payment, _void_outcome)
    return outcome or client.absence("The payment is still authorised.")


def _modify(
    client: Client,
    request: ModificationRequest,
    kind: str,
    send: Callable[[Order, Transaction], Any],
    decide: Decide,
) -> Outcome:
    with send_deadline(request.begin_within):
        try:
            receipt, order = receipts.read_paid(client, request.payment)
        except ShopifyError as error:
            return error.not_sent
        if outcome := decide(receipt, order):
            return outcome
        if order.authorization is None:
            message = "Shopify shows no authorisation for this payment."
            return Outcome(result=Result.NOT_SENT, code="not_authorized", message=message)
        try:
            with parsing():
                payload = send(order, order.authorization)
                messages = [error["message"][:200] for error in payload["userErrors"]]
                node = payload["transaction"]
                transaction = None if node is None else Transaction.parse(node)
        except ShopifyError as error:
            return error.outcome
        if transaction and transaction.status != FAILED:
            if (transaction.kind, transaction.parent) != (kind, order.authorization.id):
                return UNREADABLE
            return _accepted(receipt, transaction)
        if not (transaction or messages):
            return UNREADABLE
        # The payment may have been captured or released since it was read.
        return _read(client, request.payment, decide) or _rejected(receipt, transaction, messages)


def _read(client: Client, payment: str, decide: Decide) -> Outcome | None:
    try:
        return decide(*receipts.read_paid(client, payment))
    except ShopifyError as error:
        return error.unknown


def _capture_outcome(amount: int, receipt: Receipt, order: Order) -> Outcome | None:
    if order.find(PENDING, "CAPTURE"):
        return _pending(receipt)
    if order.captures and order.captured_amount == amount:
        return _outcome(receipt, Result.SUCCEEDED, amount=amount, captured_amount=amount)
    if order.captures:
        return _already_captured(receipt, order)
    if order.status == "voided":
        message = "The authorisation was released or has expired."
        return _outcome(receipt, Result.DECLINED, code=AUTHORIZATION_GONE, message=message)
    return None


def _void_outcome(receipt: Receipt, order: Order) -> Outcome | None:
    if order.captures:
        return _already_captured(receipt, order)
    if order.find(PENDING, "VOID", "CAPTURE"):
        return _pending(receipt)
    return _outcome(receipt, Result.SUCCEEDED) if order.status == "voided" else None


def _accepted(receipt: Receipt, transaction: Transaction) -> Outcome:
    if transaction.status == PENDING:
        return _pending(receipt)
    if transaction.kind == "VOID":  # its own amount is zero
        return _outcome(receipt, Result.SUCCEEDED)
    amount, currency = transaction.amount, transaction.currency
    return _outcome(
        receipt, Result.SUCCEEDED, amount=amount, captured_amount=amount, currency=currency
    )


def _rejected(receipt: Receipt, transaction: Transaction | None, messages: list[str]) -> Outcome:
    code = transaction.error_code if transaction else ""
    return _outcome(
        receipt,
        Result.DECLINED,
        code=AUTHORIZATION_GONE if code == "authorization_expired" else code or "rejected",
        message=" ".join(["Shopify rejected the request.", *messages[:1]]),
    )


def _already_captured(receipt: Receipt, order: Order) -> Outcome:
    return _outcome(
        receipt,
        Result.DECLINED,
        code=ALREADY_CAPTURED,
        captured_amount=order.captured_amount,
        message="The payment has already been captured.",
    )


def _pending(receipt: Receipt) -> Outcome:
    return _outcome(
        receipt,
        Result.UNKNOWN,
        waiting_for=PROVIDER,
        code="transaction_pending",
        message="Shopify is processing a capture or void of this payment.",
    )


def _outcome(receipt: Receipt, result: Result, **fields: Any) -> Outcome:
    outcome = Outcome(
        result=result, reference=receipt.token, amount=receipt.amount, currency=receipt.currency
    )
    return replace(outcome, **fields)
