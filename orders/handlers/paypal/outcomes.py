"""The outcomes that PayPal's objects imply."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from orders.base.decline_codes import FINAL_ADVICE, GENERIC_CODE
from orders.handlers.base import (
    KEY_TAKEN,
    NO_SUCH_ID,
    OTHER_PAYMENT,
    PROVIDER,
    REFUND_PENDING,
    Outcome,
    Result,
    misconfigured,
)
from orders.handlers.paypal import errors
from orders.handlers.paypal.custom_ids import Metadata
from orders.handlers.paypal.documents import (
    AUTHORIZED,
    CAPTURED,
    PENDING,
    RELEASED,
    Order,
    Transaction,
)
from orders.handlers.paypal.errors import PayPalError

# `processor_response.response_code` of a declined card.
PROCESSOR_DECLINES = {
    "00N7": "incorrect_cvc",
    "0500": "do_not_honor",
    "5110": "incorrect_cvc",
    "5120": "insufficient_funds",
    "5180": "restricted_card",
    "5400": "expired_card",
    "9500": "fraudulent",
    "9520": "stolen_card",
}


def of_transaction(transaction: Transaction, reference: str) -> Outcome:
    """Return the outcome of the request that created a transaction. A 201 can hold any status."""
    status, is_refund = transaction.status, transaction.kind == "refund"
    succeeded = AUTHORIZED if transaction.kind == "authorization" else CAPTURED
    if status in succeeded:
        captured = transaction.amount if transaction.kind == "capture" else 0
        outcome = Outcome(result=Result.SUCCEEDED, captured_amount=captured)
    elif status == PENDING:
        outcome = Outcome(
            result=Result.UNKNOWN,
            code=REFUND_PENDING if is_refund else "payment_pending",
            message=f"PayPal has not completed the {'refund' if is_refund else 'payment'} yet.",
            waiting_for=PROVIDER,
            pending_reason=transaction.reason if is_refund else "",
        )
    elif transaction.has_failed and is_refund:
        message = "PayPal could not complete the refund."
        outcome = Outcome(result=Result.DECLINED, code="refund_failed", message=message)
    elif transaction.has_failed:
        outcome = errors.declined(PROCESSOR_DECLINES.get(transaction.processor_code, GENERIC_CODE))
        outcome = replace(outcome, forbids_retry=transaction.advice_code in FINAL_ADVICE)
    elif status in RELEASED:
        message = "The authorisation was released before it was captured."
        outcome = Outcome(result=Result.DECLINED, code="payment_canceled", message=message)
    else:
        message = "PayPal reported an unfamiliar status."
        outcome = Outcome(result=Result.UNKNOWN, code="unknown_status", message=message)
    return replace(
        outcome,
        reference=reference,
        amount=transaction.amount,
        currency=transaction.currency,
        trace_reference=transaction.trace_reference,
        response=transaction.evidence,
    )


def of_charge(order: Order, attempt: Transaction) -> Outcome:
    """Return the outcome of one attempt to charge an order."""
    if attempt.status in RELEASED and not all(capture.has_failed for capture in order.captures):
        attempt = replace(attempt, status="PARTIALLY_CAPTURED")  # only the rest was released
    outcome = replace(of_transaction(attempt, order.id), payment_method=order.payment_method)
    if outcome.result is Result.SUCCEEDED:
        return replace(outcome, captured_amount=order.captured_amount)
    return outcome


def of_other_operation(metadata: Metadata, request_digest: str) -> Outcome:
    """Return the outcome for an object that a different operation created."""
    if metadata.is_same_request(request_digest):
        message = "PayPal has the same request under a different operation id."
        return Outcome(result=Result.UNKNOWN, code=KEY_TAKEN, message=message)
    message = "PayPal returned an object that belongs to another request."
    return Outcome(result=Result.UNKNOWN, code=OTHER_PAYMENT, message=message)


def absent(operation_type: str, *, at: datetime | None) -> Outcome:
    """Return an empty look-up. Without `at`, it proves nothing and staff must decide."""
    message = f"PayPal has no record of the {operation_type}."
    return Outcome(result=Result.NOT_SENT, code="absent", message=message, absent_at=at)


def look_up_failed(error: PayPalError) -> Outcome:
    """Return the outcome of a look-up that could not read the order."""
    if error.is_not_found:
        message = "PayPal cannot find the order with the merchant's current credentials."
        return Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)
    return errors.unknown(error)


def preliminary_read_failed(error: PayPalError) -> Outcome:
    """Return the outcome of a capture, void or refund whose order could not be read."""
    if error.is_not_found:
        return misconfigured(
            "PayPal cannot find the order or its capture. The credentials may belong to another"
            " account, or the app may lack the Transaction search feature."
        )
    return errors.not_sent(error)
