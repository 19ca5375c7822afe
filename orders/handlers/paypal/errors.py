"""Map PayPal's errors to outcomes."""

from __future__ import annotations

from dataclasses import replace
from http import HTTPStatus

from orders.base.decline_codes import GENERIC_CODE
from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    INSUFFICIENT_FUNDS,
    NOT_SETTLED,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
    Result,
    misconfigured,
)
from orders.handlers.paypal.fields import items, text

CREDENTIALS_REJECTED = Outcome(
    result=Result.NOT_SENT,
    code="misconfigured",
    message="PayPal rejected the merchant's client ID or secret.",
    misconfigured=True,
)
PAYER_ACTION = Outcome(
    result=Result.DECLINED,
    code="authentication_required",
    decline_code="authentication_required",
    message="The buyer must approve the PayPal order again.",
    requires_action=True,
)
DECLINE_MESSAGE = "PayPal declined the payment. Ask the buyer to choose another way to pay."

# The issues that decline a payment, with their decline codes.
DECLINES = {
    "INSTRUMENT_DECLINED": GENERIC_CODE,
    "REDIRECT_PAYER_FOR_ALTERNATE_FUNDING": GENERIC_CODE,
    "TRANSACTION_REFUSED": GENERIC_CODE,
    "PAYER_CANNOT_PAY": GENERIC_CODE,
    "DECLINED_DUE_TO_RELATED_TXN": GENERIC_CODE,
    "CARD_EXPIRED": "expired_card",
    "REFERENCED_CARD_EXPIRED": "expired_card",
    "CARD_BRAND_NOT_SUPPORTED": "card_not_supported",
    "MAX_NUMBER_OF_PAYMENT_ATTEMPTS_EXCEEDED": "card_velocity_exceeded",
    "COMPLIANCE_VIOLATION": "fraudulent",
    "PAYEE_BLOCKED_TRANSACTION": "merchant_blacklist",
    "TRANSACTION_BLOCKED_BY_PAYEE": "merchant_blacklist",
    "PAYER_ACCOUNT_LOCKED_OR_CLOSED": "restricted_card",
    "PAYER_ACCOUNT_RESTRICTED": "restricted_card",
}
INVALID_ADDRESS = "SHIPPING_ADDRESS_INVALID"
REJECTION_CODES = {
    INVALID_ADDRESS: PAYMENT_METHOD_UNUSABLE,
    "ORDER_NOT_APPROVED": PAYMENT_METHOD_UNUSABLE,
    "ORDER_EXPIRED": PAYMENT_METHOD_UNUSABLE,
    "DUPLICATE_INVOICE_ID": PAYMENT_METHOD_UNUSABLE,
    "MAX_VALUE_EXCEEDED": AMOUNT_NOT_ALLOWED,
    "TRANSACTION_LIMIT_EXCEEDED": AMOUNT_NOT_ALLOWED,
    "TRANSACTION_RECEIVING_LIMIT_EXCEEDED": AMOUNT_NOT_ALLOWED,
    "REFUND_FAILED_INSUFFICIENT_FUNDS": INSUFFICIENT_FUNDS,
}
ACCOUNT_ISSUES = frozenset(
    {
        "AUTH_CAPTURE_NOT_ENABLED",
        "NOT_ENABLED_FOR_CARD_PROCESSING",
        "NOT_ENABLED_TO_VAULT_PAYMENT_SOURCE",
        "PAYEE_NOT_ENABLED_FOR_CARD_PROCESSING",
        "PAYEE_ACCOUNT_LOCKED_OR_CLOSED",
        "PAYEE_ACCOUNT_RESTRICTED",
    }
)
# Money has moved or is moving, possibly for this operation. Only the order can tell.
CONFLICTS = frozenset(
    {
        "ORDER_ALREADY_CAPTURED",
        "ORDER_ALREADY_AUTHORIZED",
        "ORDER_COMPLETED_OR_VOIDED",
        "ORDER_COMPLETION_IN_PROGRESS",
        "AUTHORIZATION_ALREADY_CAPTURED",
        "AUTHORIZATION_VOIDED",
        "PREVIOUSLY_CAPTURED",
        "PREVIOUSLY_VOIDED",
        "PREVIOUS_REQUEST_IN_PROGRESS",
        "DUPLICATE_REQUEST_ID",
    }
)
REJECTIONS = (HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND, HTTPStatus.UNPROCESSABLE_ENTITY)
# The statuses that a request's optional data may have caused.
DATA_ERRORS = (
    HTTPStatus.BAD_REQUEST,
    HTTPStatus.UNPROCESSABLE_ENTITY,
    HTTPStatus.INTERNAL_SERVER_ERROR,
)


class PayPalError(Exception):
    """A failed request. `outcome` is its meaning for a request that moves money.

    `status`, `issue` and `body` are set only if the response has PayPal's error format.
    """

    def __init__(
        self, outcome: Outcome, *, status: int = 0, issue: str = "", body: object = None
    ) -> None:
        super().__init__(outcome.message)
        self.outcome, self.status, self.issue, self.body = outcome, status, issue, body
        # `outcome` holds only if the order does not show the request's effect.
        is_rejected = status in REJECTIONS and issue not in DECLINES
        self.needs_check = is_rejected or status == HTTPStatus.TOO_MANY_REQUESTS

    @property
    def is_not_found(self) -> bool:
        """Whether PayPal has no such object for these credentials."""
        return self.status == HTTPStatus.NOT_FOUND

    @property
    def is_denied(self) -> bool:
        """Whether these credentials may not access the object, such as another app's order."""
        return self.status == HTTPStatus.FORBIDDEN and self.issue == "PERMISSION_DENIED"


def from_response(status: int, body: object) -> PayPalError:
    """Classify an error response, or a success without a JSON object."""
    name = text(body, "name") or text(body, "error")
    issue = (text(next(iter(items(body, "details")), None), "issue") or name)[:100]
    evidence = {"status": status, "issue": issue, "debug_id": text(body, "debug_id")[:100]}
    if name and status >= HTTPStatus.BAD_REQUEST:
        outcome = replace(_classify(status, issue), response=evidence)
        return PayPalError(outcome, status=status, issue=issue, body=body)
    is_internal = status == HTTPStatus.INTERNAL_SERVER_ERROR
    return PayPalError(
        replace(unreadable().outcome, response=evidence, may_complete_late=is_internal)
    )


def _classify(status: int, issue: str) -> Outcome:
    message = f"PayPal rejected the request ({issue})."
    if status == HTTPStatus.UNAUTHORIZED:
        return Outcome(result=Result.NOT_SENT, code="token_expired", message=message)
    if status == HTTPStatus.FORBIDDEN or (status in REJECTIONS and issue in ACCOUNT_ISSUES):
        return misconfigured(message)
    if status == HTTPStatus.TOO_MANY_REQUESTS:
        return Outcome(result=Result.NOT_SENT, code="rate_limited", message=message)
    if status in REJECTIONS and issue not in CONFLICTS:
        return _rejection(issue, message)
    is_internal = status >= HTTPStatus.INTERNAL_SERVER_ERROR
    return Outcome(
        result=Result.UNKNOWN,
        code="provider_error" if is_internal else "conflict",
        message=f"PayPal did not report the result ({issue}).",
        may_complete_late=is_internal,
    )


def _rejection(issue: str, message: str) -> Outcome:
    if issue in DECLINES:
        return declined(DECLINES[issue])
    if issue == "PAYER_ACTION_REQUIRED":
        return PAYER_ACTION
    if issue == "PENDING_CAPTURE":
        return Outcome(result=Result.NOT_SENT, code=NOT_SETTLED, message=message)
    code = REJECTION_CODES.get(issue, issue.lower())
    return Outcome(result=Result.DECLINED, code=code, message=message)


def declined(decline_code: str) -> Outcome:
    """Return a decline of the buyer's payment method."""
    return Outcome(
        result=Result.DECLINED,
        code="card_declined",
        decline_code=decline_code,
        message=DECLINE_MESSAGE,
    )


def unreadable() -> PayPalError:
    """Return the error for a response that lacks what the request should return."""
    message = "PayPal's response could not be read."
    return PayPalError(Outcome(result=Result.UNKNOWN, code="unreadable", message=message))


def not_sent(error: PayPalError) -> Outcome:
    """Return the outcome of a money request whose preliminary request failed."""
    return replace(error.outcome, result=Result.NOT_SENT, may_complete_late=False)


def unknown(error: PayPalError) -> Outcome:
    """Return the outcome of a look-up that failed."""
    return replace(error.outcome, result=Result.UNKNOWN, may_complete_late=False)
