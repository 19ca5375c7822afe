"""Send charges, captures, voids and refunds, and classify Adyen's responses."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from typing import Any

from orders.base.refund_reasons import DUPLICATE, FRAUDULENT, REQUESTED_BY_CUSTOMER
from orders.handlers.adyen import cards, redirects, references, tokens, vault
from orders.handlers.adyen.account import from_adyen, to_adyen
from orders.handlers.adyen.client import Client
from orders.handlers.adyen.shopper_data import with_shopper_data
from orders.handlers.amounts import InexactAmount
from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    KEY_TAKEN,
    PAYMENT_METHOD_UNUSABLE,
    PROVIDER,
    REFUND_PENDING,
    ChargeRequest,
    ModificationRequest,
    Outcome,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest

CALLS = {references.CAPTURE: "capture", references.VOID: "void", references.REFUND: "refund"}
REFUND_REASONS = {
    DUPLICATE: "DUPLICATE",
    FRAUDULENT: "FRAUD",
    REQUESTED_BY_CUSTOMER: "CUSTOMER REQUEST",
}
REFUSED = ("Refused", "Cancelled", "Error")
UNDECIDED = ("Received", "Pending")
# Without a hand-off nobody receives their `action`, so these can never be authorised.
NEEDS_SHOPPER = ("RedirectShopper", "IdentifyShopper", "ChallengeShopper")

KEY_CONFLICT = Outcome(
    result=Result.UNKNOWN,
    code=KEY_TAKEN,
    message="Adyen returned the response to another request with the same idempotency key.",
)
UNREADABLE = Outcome(
    result=Result.UNKNOWN, code="unreadable", message="Adyen's response could not be read."
)
INEXACT = Outcome(
    result=Result.DECLINED,
    code=AMOUNT_NOT_ALLOWED,
    message="Adyen does not support fractions of this currency.",
)


def pending(kind: str, reference: str = "") -> Outcome:
    """Return the outcome of a request that Adyen has received and will decide by webhook."""
    return Outcome(
        result=Result.UNKNOWN,
        reference=reference,
        waiting_for=PROVIDER,
        code=REFUND_PENDING if kind == references.REFUND else "processing",
        message="Adyen has received the request and has not reported its outcome yet.",
    )


def charge_kind(*, capture: bool) -> str:
    """Return the reference kind that records a charge's capture mode."""
    return references.SALE if capture else references.AUTHORISE


def charge(client: Client, request: ChargeRequest, merchant_id: str) -> Outcome:
    """Authorise a payment, overriding the account's capture setting."""
    reference = references.build(
        charge_kind(capture=request.capture), request.metadata, merchant_id
    )
    try:
        body = with_shopper_data(tokens.payment_fields(request), request) | {
            "amount": to_adyen(request.amount, request.currency),
            "reference": reference,
            "metadata": request.metadata,
        }
    except tokens.UnusableToken as error:
        return Outcome(result=Result.DECLINED, code=PAYMENT_METHOD_UNUSABLE, message=str(error))
    except InexactAmount:
        return INEXACT
    body |= redirects.request_fields(request, has_browser_info="browserInfo" in body)
    if request.capture:
        body["captureDelayHours"] = 0
    else:
        body["additionalData"] = {"manualCapture": "true"}
    with send_deadline(request.begin_within):
        response = client.call("charge", body, key=request.handler_key)
    if isinstance(response, Outcome):
        return vault.explain(response, request)
    outcome = redirects.hand_off(response, request) or charge_outcome(response, request, reference)
    return with_result_code(outcome, response)


def with_result_code(outcome: Outcome, response: dict[str, Any]) -> Outcome:
    """Add Adyen's result code for the audit log."""
    return replace(outcome, response={"result_code": str(response.get("resultCode"))[:40]})


def charge_outcome(
    response: dict[str, Any], request: ChargeRequest | LookUpRequest, reference: str
) -> Outcome:
    """Classify a successful response from `/payments` or `/payments/details`."""
    result_code, payment = response.get("resultCode"), _psp_reference(response)
    is_own = response.get("merchantReference", reference) == reference
    if result_code in REFUSED or result_code in NEEDS_SHOPPER:
        reason = (
            response.get("refusalReason") if result_code in REFUSED else "Authentication required"
        )
        return cards.decline_outcome(
            reason, reference=payment if is_own else "", advice=cards.advice_code(response)
        )
    if not is_own:
        return KEY_CONFLICT
    if result_code in UNDECIDED:
        return pending(references.SALE, payment)
    if result_code != "Authorised" or not payment:
        return UNREADABLE
    amount, currency = (
        from_adyen(response["amount"])
        if "amount" in response
        else (request.amount, request.currency)
    )
    method, extra = _object(response, "paymentMethod"), _object(response, "additionalData")
    name = "_".join(str(method[field]) for field in ("brand", "type") if field in method)
    return Outcome(
        result=Result.SUCCEEDED,
        reference=payment,
        amount=amount,
        captured_amount=(amount or 0) if request.capture else 0,
        currency=currency,
        payment_method=cards.describe(name, extra.get("cardSummary")),
    )


def modify(client: Client, kind: str, request: ModificationRequest, merchant_id: str) -> Outcome:
    """Request a capture, void or refund. The response never says whether it will succeed."""
    reference = references.build(kind, request.metadata, merchant_id)
    body: dict[str, Any] = {"reference": reference}
    if kind != references.VOID:
        try:
            body["amount"] = to_adyen(request.amount, request.currency)
        except InexactAmount:
            return INEXACT
    if kind == references.REFUND and request.reason in REFUND_REASONS:
        body["merchantRefundReason"] = REFUND_REASONS[request.reason]
    with send_deadline(request.begin_within):
        response = client.call(CALLS[kind], body, payment=request.payment, key=request.handler_key)
    if isinstance(response, Outcome):
        return response
    modification = _psp_reference(response)
    if response.get("status") != "received" or not modification:
        return UNREADABLE
    is_other_refund = (
        kind == references.REFUND and response.get("reference", reference) != reference
    )
    if is_other_refund or response.get("paymentPspReference") != request.payment:
        return KEY_CONFLICT
    return replace(pending(kind, modification), response={"status": "received"})


def cancel_by_reference(client: Client, reference: str) -> Outcome:
    """Ask Adyen to cancel the payment with this reference. Only a webhook reports the result.

    The key never changes: a second cancellation would fail, and that failure could arrive before
    the first one's success.
    """
    key = sha256(f"cancel:{reference}".encode()).hexdigest()
    body = {"paymentReference": reference, "reference": reference}
    response = client.call("cancel_by_reference", body, key=key)
    details = response.response if isinstance(response, Outcome) else {"status": "received"}
    return Outcome(result=Result.UNKNOWN, code="cancel_unconfirmed", response=details)


def _psp_reference(response: dict[str, Any]) -> str:
    value = response.get("pspReference")
    return value if isinstance(value, str) else ""


def _object(response: dict[str, Any], name: str) -> dict[str, Any]:
    value = response.get(name)
    return value if isinstance(value, dict) else {}
