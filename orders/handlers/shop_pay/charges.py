"""Submit a Shop Pay session, and look up its outcome.

A receipt belongs to an operation only if the submission returned it or its order has the
operation's name. The source identifier, which the agent supplies, only says where to search.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import replace
from functools import partial

import structlog

from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    BUYER,
    NO_SUCH_ID,
    OTHER_PAYMENT,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    PROVIDER,
    ChargeRequest,
    Outcome,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.shop_pay import documents, labels, receipts, tokens
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import INVALID_INPUT, KEY_USED, ShopifyError, parsing
from orders.handlers.shop_pay.records import Receipt, text

log = structlog.get_logger(__name__)

POLL_DELAYS = (0.0, 0.5, 0.5, 1.0, 1.0, 1.0)  # seconds before each read of a new receipt
DECLINE_CODES = {
    "": "generic_decline",
    "card_declined": "generic_decline",
    "generic_error": "generic_decline",
    "fraud_suspected": "fraudulent",
    "pick_up_card": "pickup_card",
    "three_d_secure_failed": "authentication_failed",
}
PROCESSING = Outcome(
    result=Result.UNKNOWN,
    waiting_for=PROVIDER,
    code="payment_pending",
    message="Shopify is processing the payment.",
)
UNATTRIBUTED = Outcome(
    result=Result.UNKNOWN,
    code="session_in_progress",
    message="Shopify is processing a payment for this session, which may be this charge.",
)
ANOTHER_PAYMENT = Outcome(
    result=Result.UNKNOWN,
    code=OTHER_PAYMENT,
    message="The Shop Pay receipt belongs to another operation.",
)


def charge(client: Client, request: ChargeRequest, *, capture_mode: str) -> Outcome:
    """Submit the session unless it has been paid, then wait briefly for its result."""
    try:
        session = tokens.parse(request.token)
    except tokens.InvalidToken as error:
        return _unusable(str(error))
    if not session.is_for(request.amount, request.currency):
        return _unusable("The Shop Pay total or currency differs from the checkout's.")
    if request.capture != (capture_mode == "automatic"):
        return _unusable(
            f"This merchant's Shop Pay account can only pay checkouts with {capture_mode} capture."
        )
    with send_deadline(request.begin_within):
        try:
            # This also shows that the result will be readable, before any money moves.
            earlier = receipts.of_source(client, session.source_identifier)
        except ShopifyError as error:
            return error.not_sent
        if outcome := _match(client, earlier, request.metadata, capture=request.capture):
            return outcome
        if any(receipt.order for receipt in earlier):
            return _unusable("A Shop Pay session with this sourceIdentifier has already been paid.")
        try:
            return _submit(client, request, session)
        except ShopifyError as error:
            if error.outcome.code == INVALID_INPUT:
                return _unusable("Shopify rejected the payment request as invalid.")
            return error.outcome


def look_up(client: Client, request: LookUpRequest) -> Outcome:
    """Find a charge by its receipt's token, or else by its session's source identifier."""
    metadata = {"sarvex_request": request.request_digits, **request.metadata}
    metadata["sarvex_operation"] = request.operation_id
    try:
        if request.reference:
            # This token came from the operation's own submission, or from staff.
            token, capture = request.reference, request.capture
            return _by_token(client, token, metadata, capture=capture, needs_name=False)
        found = receipts.of_source(client, tokens.parse(request.token).source_identifier)
    except ShopifyError as error:
        return error.unknown
    except tokens.InvalidToken:
        found = []  # such a token is never submitted
    outcome = _match(client, found, metadata, capture=request.capture)
    unnamed = [
        _unlabelled_order(receipt)
        for receipt in found
        if receipt.order and not receipt.operation_id
    ]
    return (
        outcome
        or next(iter(unnamed), None)
        or client.absence("Shopify lists no payment for this operation.")
    )


def outcome_of(receipt: Receipt, *, capture: bool) -> Outcome:
    """Return a charge's outcome. Only the order's transactions show that money has moved."""
    order = receipt.order
    with_receipt = partial(
        replace,
        reference=receipt.token,
        amount=receipt.amount,
        currency=receipt.currency,
        livemode=order.livemode if order else None,
        payment_method={"type": "shop_pay"},
        response={"state": receipt.state, "status": receipt.status, "order": order and order.id},
    )
    if order and (order.captures or (order.authorization and not capture)):
        return with_receipt(Outcome(result=Result.SUCCEEDED, captured_amount=order.captured_amount))
    if receipt.status == "authorized":
        message = "Shopify has authorised the payment, but has not captured it."
        return with_receipt(PROCESSING, code="payment_not_captured", message=message)
    if receipt.status == "voided":
        message = "The payment's authorisation was released."
        return with_receipt(
            Outcome(result=Result.DECLINED, code="payment_canceled", message=message)
        )
    if receipt.has_failed:
        return with_receipt(_decline(receipt.error_code))
    if receipt.state == "ACTION_REQUIRED":
        message = "The buyer must authenticate in the Shop Pay window."
        return with_receipt(PROCESSING, waiting_for=BUYER, message=message)
    return with_receipt(PROCESSING)


def _submit(client: Client, request: ChargeRequest, session: tokens.Session) -> Outcome:
    payload = client.storefront(
        documents.SUBMIT,
        token=session.token,
        paymentRequest=session.payment_request,
        key=request.handler_key,
        orderName=labels.order_name(request.metadata),
    )
    with parsing():
        codes = {error["code"] for error in payload["userErrors"]}
        if "IDEMPOTENCY_KEY_ALREADY_USED" in codes:
            return _after_used_key(client, request, session)
        if payload["paymentRequestReceipt"] is None:
            if codes == {"PAYMENT_REQUEST_NOT_FOUND"}:
                message = "Shopify does not know this Shop Pay session."
                return Outcome(result=Result.DECLINED, code=PAYMENT_METHOD_UNKNOWN, message=message)
            if codes == {"PAYMENT_REQUEST_INVALID_INPUT"}:
                fields = [error["field"] for error in payload["userErrors"]]
                outcome = _unusable("Shopify rejected the payment request as invalid.")
                return replace(outcome, response={"fields": fields})
        token = text(payload["paymentRequestReceipt"]["token"])
    return _poll(client, request, token)


def _after_used_key(client: Client, request: ChargeRequest, session: tokens.Session) -> Outcome:
    """A used key does not say whether the first request succeeded, or whose it was."""
    try:
        found = receipts.of_source(client, session.source_identifier)
    except ShopifyError:
        return KEY_USED
    outcome = _match(client, found, request.metadata, capture=request.capture)
    return outcome if outcome and outcome.reference else KEY_USED


def _poll(client: Client, request: ChargeRequest, token: str) -> Outcome:
    pending = replace(PROCESSING, reference=token)
    for delay in POLL_DELAYS:
        time.sleep(delay)
        try:
            outcome = _by_token(client, token, request.metadata, capture=request.capture)
        except ShopifyError:
            break
        if outcome.waiting_for == PROVIDER:
            pending = outcome
        elif outcome.code != NO_SUCH_ID:  # the Admin API may not have the new receipt yet
            return outcome
    return pending


def _by_token(
    client: Client,
    token: str,
    metadata: Mapping[str, str],
    *,
    capture: bool,
    needs_name: bool = True,
) -> Outcome:
    receipt = receipts.read(client, token)
    if receipt is None:
        message = "Shopify has no Shop Pay receipt with this token."
        return Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)
    if receipt.operation_id not in ("", metadata["sarvex_operation"]):
        return ANOTHER_PAYMENT
    if receipt.order and needs_name and not receipt.operation_id:
        return _unlabelled_order(receipt)
    _save_metadata(client, receipt, metadata)
    return outcome_of(receipt, capture=capture)


def _match(
    client: Client, found: list[Receipt], metadata: Mapping[str, str], *, capture: bool
) -> Outcome | None:
    """Return the operation's outcome if the session's receipts show it.

    A failed receipt is inconclusive: it has no order, so it may be another attempt's.
    """
    for receipt in found:
        if receipt.operation_id == metadata["sarvex_operation"]:
            _save_metadata(client, receipt, metadata)
            return outcome_of(receipt, capture=capture)
    digits = metadata.get("sarvex_request")
    if digits and any(receipt.metadata.get("sarvex_request") == digits for receipt in found):
        return KEY_USED
    if any(receipt.is_undecided and not receipt.order for receipt in found):
        return UNATTRIBUTED
    return None


def _save_metadata(client: Client, receipt: Receipt, metadata: Mapping[str, str]) -> None:
    """Add the metadata that does not fit into the order's name. A failure changes no outcome."""
    if receipt.order is None or labels.RECEIPT in receipt.metadata:
        return
    value = labels.metafield(metadata, receipt.token)
    try:
        payload = client.admin(documents.SAVE_METADATA, id=receipt.order.id, value=value)
        with parsing():
            is_saved = not payload["userErrors"]
    except ShopifyError:
        is_saved = False
    if not is_saved:
        log.warning("shop_pay_metadata_not_saved", payment=receipt.token)


def _unlabelled_order(receipt: Receipt) -> Outcome:
    """Return no reference, so that staff can still decide either way."""
    return Outcome(
        result=Result.UNKNOWN,
        code="order_not_named",
        message=f"Shopify has the paid receipt {receipt.token}, whose order names no operation.",
        response={"receipt": receipt.token},
    )


def _decline(error_code: str) -> Outcome:
    if error_code in ("amount_too_small", "invalid_amount"):
        message = "Shopify does not accept this amount."
        return Outcome(result=Result.DECLINED, code=AMOUNT_NOT_ALLOWED, message=message)
    return Outcome(
        result=Result.DECLINED,
        code="card_declined",
        decline_code=DECLINE_CODES.get(error_code, error_code),
        message="The Shop Pay payment was declined.",
    )


def _unusable(message: str) -> Outcome:
    return Outcome(result=Result.DECLINED, code=PAYMENT_METHOD_UNUSABLE, message=message)
