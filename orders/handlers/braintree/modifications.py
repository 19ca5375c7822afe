"""Capture, void and refund, and their look-ups.

Each reads the transaction first. `reverseTransaction` returns all of the money in any state, so
only that read keeps a void from undoing a capture, and a partial refund from becoming a full one.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from orders.handlers.base import NO_SUCH_ID, ModificationRequest, Outcome, Result
from orders.handlers.braintree import errors, order_ids, queries
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.errors import MALFORMED, READ_ERRORS, Failure
from orders.handlers.braintree.outcomes import (
    OTHER_TRANSACTION,
    absent,
    capture_outcome,
    refund_outcome,
    void_outcome,
)
from orders.handlers.braintree.transactions import (
    AMOUNTS,
    PENDING,
    SETTLED,
    Transaction,
    refund_of,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest

NOT_CAPTURED = errors.declined("not_captured", "Braintree holds no captured money to refund.")
NO_SUCH_REFUND = errors.unknown(NO_SUCH_ID, "The payment has no refund with this id at Braintree.")


def capture(client: Client, request: ModificationRequest) -> Outcome:
    """Submit an authorisation for settlement. Braintree releases the rest."""
    try:
        fields = {"transaction": {"amount": AMOUNTS.to_text(request.amount, request.currency)}}
    except MALFORMED as error:
        return errors.before_sending(error)
    outcome_of = partial(capture_outcome, amount=request.amount)
    return _end_authorization(client, request, queries.CAPTURE, fields, outcome_of)


def void(client: Client, request: ModificationRequest) -> Outcome:
    """Void an authorisation, unless it has been captured."""
    return _end_authorization(client, request, queries.REVERSE, {}, void_outcome)


def refund(client: Client, request: ModificationRequest) -> Outcome:
    """Refund a settled transaction, or void an unsettled one that is refunded in full."""
    metadata = order_ids.from_request(request.metadata)
    with send_deadline(request.begin_within):
        try:
            amount = AMOUNTS.to_text(request.amount, request.currency)
            transaction = client.transaction(request.payment)
            fields = {"transactionId": transaction.node["id"]}
            known = _find_refund(transaction, metadata.operation, metadata.request, request.amount)
        except READ_ERRORS as error:
            return errors.before_sending(error)
        if outcome := known or _why_not_refundable(transaction, request.amount):
            return outcome
        try:
            if transaction.status not in SETTLED:
                return _reversed(client.mutate(queries.REVERSE, fields), request)
            order_id = order_ids.pack(order_ids.REFUND, request.metadata)
            fields["refund"] = {"amount": amount, "orderId": order_id}
            created = refund_of(client.mutate(queries.REFUND, fields, key=request.handler_key))
        except Failure as failure:
            return failure.outcome
        except MALFORMED:
            return errors.INCOMPLETE
    return (
        refund_outcome(created) if created.operation_id == metadata.operation else OTHER_TRANSACTION
    )


def look_up_capture(client: Client, request: LookUpRequest) -> Outcome:
    """Read the transaction: one that is still authorised was not captured."""
    transaction = client.transaction(request.payment)
    if transaction.status == "AUTHORIZED":
        return absent("capture", client.began_at)
    return capture_outcome(transaction, request.amount)


def look_up_void(client: Client, request: LookUpRequest) -> Outcome:
    """Read the transaction: one that is still authorised was not voided."""
    transaction = client.transaction(request.payment)
    if transaction.status == "AUTHORIZED":
        return absent("void", client.began_at)
    return void_outcome(transaction)


def look_up_refund(client: Client, request: LookUpRequest) -> Outcome:
    """Find the refund among the transaction's own, which needs no search."""
    transaction = client.transaction(request.payment)
    if not request.reference:
        known = _find_refund(
            transaction, request.operation_id, request.request_digits, request.amount
        )
        return known or absent("refund", client.began_at)
    for candidate in transaction.refunds:
        if candidate.reference == request.reference:
            is_own = candidate.operation_id in ("", request.operation_id)
            return refund_outcome(candidate) if is_own else OTHER_TRANSACTION
    return NO_SUCH_REFUND


def _end_authorization(
    client: Client,
    request: ModificationRequest,
    document: str,
    fields: Node,
    outcome_of: Callable[[Transaction], Outcome],
) -> Outcome:
    """Send a capture or void. It needs no key, since a transaction leaves `AUTHORIZED` once."""
    with send_deadline(request.begin_within):
        try:
            transaction = client.transaction(request.payment)
            fields = {"transactionId": transaction.node["id"], **fields}
        except READ_ERRORS as error:
            return errors.before_sending(error)
        if transaction.status != "AUTHORIZED":
            return outcome_of(transaction)
        try:
            changed = Transaction(client.mutate(document, fields))
            return (
                outcome_of(changed) if changed.reference == request.payment else OTHER_TRANSACTION
            )
        except Failure as failure:
            rejection = failure.outcome
            if rejection.response.get("error_class") != "VALIDATION":
                return rejection
        except MALFORMED:
            return errors.INCOMPLETE
    if rejection.result is Result.UNKNOWN:
        return rejection
    try:
        current = client.node(fields["transactionId"])
    except READ_ERRORS as error:
        return errors.failed_look_up(error)
    return rejection if current.status == "AUTHORIZED" else outcome_of(current)


def _find_refund(
    transaction: Transaction, operation_id: str, request_digest: str, amount: int
) -> Outcome | None:
    """Return the outcome of a refund that has been made, or that can no longer be made."""
    refunds = [refund for refund in transaction.refunds if refund.operation_id]
    if own := [refund for refund in refunds if refund.operation_id == operation_id]:
        return refund_outcome(min(own, key=lambda refund: refund.status == "failed"))
    if request_digest and any(refund.request_digits == request_digest for refund in refunds):
        return errors.KEY_CONFLICT
    if amount == transaction.captured and (reversal := transaction.api_reversal):
        return refund_outcome(reversal)
    return errors.ALREADY_REFUNDED if transaction.is_reversed else None


def _why_not_refundable(transaction: Transaction, amount: int) -> Outcome | None:
    if transaction.status in PENDING:
        return errors.UNSETTLED
    if not transaction.captured:
        return NOT_CAPTURED
    if amount > transaction.captured:
        return errors.TOO_LARGE
    is_partial = amount < transaction.captured
    return errors.UNSETTLED if is_partial and transaction.status not in SETTLED else None


def _reversed(node: Node, request: ModificationRequest) -> Outcome:
    """Read a reversal: a void, or a refund if the transaction settled in the meantime."""
    if node["__typename"] == "Refund":
        return refund_outcome(refund_of(node))
    transaction = Transaction(node)
    if transaction.reference != request.payment:
        return OTHER_TRANSACTION
    return refund_outcome(transaction.refunds[-1]) if transaction.is_reversed else errors.INCOMPLETE
