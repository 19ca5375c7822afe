"""Map Braintree's errors to outcomes."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    KEY_TAKEN,
    NO_SUCH_ID,
    NOT_SETTLED,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
    Result,
    misconfigured,
)

# Raised by a response that lacks a field or has one of the wrong type.
MALFORMED = (KeyError, IndexError, TypeError, ValueError, AttributeError)
AUTHENTICATION, NOT_FOUND = "AUTHENTICATION", "NOT_FOUND"


class Failure(Exception):
    """A request failed. `outcome` describes the effect of that request alone."""

    def __init__(self, outcome: Outcome) -> None:
        super().__init__(outcome.message)
        self.outcome = outcome

    def has_class(self, error_class: str) -> bool:
        """Whether Braintree returned an error of this class."""
        return self.outcome.response.get("error_class") == error_class

    @property
    def is_missing(self) -> bool:
        """Whether the requested object was not found. A missing part of it does not count."""
        return self.has_class(NOT_FOUND) and self.outcome.result is not Result.UNKNOWN


def unknown(code: str, message: str, *, may_complete_late: bool = False) -> Outcome:
    """Return an outcome that leaves open whether money moved."""
    return Outcome(
        result=Result.UNKNOWN, code=code, message=message, may_complete_late=may_complete_late
    )


def declined(code: str, message: str) -> Outcome:
    """Return a final rejection."""
    return Outcome(result=Result.DECLINED, code=code, decline_code=code, message=message)


def _unusable(message: str) -> Outcome:
    return declined(PAYMENT_METHOD_UNUSABLE, message)


UNREADABLE = unknown("unreadable", "Braintree's response could not be read.")
# A mutation ran, but a part of its result failed. A search that finds nothing is probably late.
INCOMPLETE = replace(UNREADABLE, may_complete_late=True)
SERVER_ERROR = unknown("provider_error", "Braintree reported an error.", may_complete_late=True)
KEY_CONFLICT = unknown(KEY_TAKEN, "Braintree has another request for this idempotency key.")
UNSETTLED = Outcome(
    result=Result.NOT_SENT,
    code=NOT_SETTLED,
    message=(
        "Braintree allows this refund only after the payment has settled, usually within a day."
        " Retry then."
    ),
)
UNKNOWN_TOKEN = declined(PAYMENT_METHOD_UNKNOWN, "The nonce is unknown or has expired.")
USED_TOKEN = _unusable("The nonce has already been used.")
SAVED_CARD_GONE = replace(
    _unusable("The saved card is no longer available. Ask the buyer to pay."), forbids_retry=True
)
NOT_ACCEPTED_CODES = ("91517", "91577")
SAVED_CARD_NOT_ACCEPTED = replace(
    _unusable("The shop's Braintree merchant account does not accept the saved card's type."),
    misconfigured=True,
)
ALREADY_REFUNDED = declined("charge_already_refunded", "The payment has already been refunded.")
TOO_LARGE = declined("amount_too_large", "The amount is more than the payment has left.")
NO_KEYS = misconfigured("Braintree rejected apiRequestKey. Set api_request_key to false.")

_BY_CLASS = {
    AUTHENTICATION: misconfigured("Braintree rejected the merchant's API keys."),
    "AUTHORIZATION": misconfigured("The merchant's Braintree user lacks a permission."),
    "UNSUPPORTED_CLIENT": misconfigured("Braintree no longer supports this client version."),
    NOT_FOUND: misconfigured("Braintree cannot find the payment with the merchant's keys."),
    "RESOURCE_LIMIT": Outcome(
        result=Result.NOT_SENT, code="rate_limited", message="Braintree's rate limit was reached."
    ),
    "INTERNAL": SERVER_ERROR,
    "SERVICE_AVAILABILITY": SERVER_ERROR,
}
# The codes of `VALIDATION` errors, as in the SDK's `ErrorCodes`.
_BY_CODE = {
    code: outcome
    for codes, outcome in (
        ("91565 93108 91518", UNKNOWN_TOKEN),
        ("91564 93107", USED_TOKEN),
        (
            "91517 91566 91567 91569 91577 91584 91585",
            _unusable("The nonce cannot be used for this payment."),
        ),
        ("915266", _unusable("The amount is more than the delegated token allows.")),
        ("915267", _unusable("The delegated token is for another currency.")),
        ("91568 91570", _unusable("The card's 3-D Secure result is not valid for this payment.")),
        (
            "81604 81809 81813 91537 91548 91814 91826",
            declined("invalid_request", "Braintree rejected the email, address or order number."),
        ),
        (
            "81503 81528 81531 815193",
            declined(AMOUNT_NOT_ALLOWED, "Braintree does not accept this amount."),
        ),
        (
            "91513 91514 91538 91547 91559",
            misconfigured("Braintree rejected the merchant account."),
        ),
        ("91504 91506 91574", UNSETTLED),
        ("91512", ALREADY_REFUNDED),
        ("91521 91522", TOO_LARGE),
        ("915200 915201", declined("refund_declined", "The buyer's bank declined the refund.")),
        ("915230 915231", NO_KEYS),
        ("915232", KEY_CONFLICT),
        ("915233", unknown("key_in_use", "Braintree is still processing this idempotency key.")),
        ("915234", unknown("key_failed", "An earlier request with this key failed at Braintree.")),
        ("915235", SERVER_ERROR),
    )
    for code in codes.split()
}


@dataclass(frozen=True, slots=True)
class Reply:
    """A parsed GraphQL response."""

    status: int
    data: Any
    errors: list[dict[str, Any]]
    request_id: str

    def outcome(self, *, has_key: bool = False) -> Outcome:
        """Classify a response without the requested object. The least certain error decides."""
        if self.status >= 500:
            return replace(SERVER_ERROR, response={"status": self.status})
        errors = self.errors if isinstance(self.errors, list) else []
        outcomes = [self._read(error, has_key=has_key) for error in errors]
        if not outcomes:
            return replace(UNREADABLE, response={"status": self.status})
        may_complete_late = any(each.may_complete_late for each in outcomes)
        return replace(min(outcomes, key=_certainty), may_complete_late=may_complete_late)

    def _read(self, error: dict[str, Any], *, has_key: bool) -> Outcome:
        try:
            outcome = self._classify(error, has_key=has_key)
            is_nested = len(error.get("path") or ()) > 1
        except MALFORMED:
            return replace(UNREADABLE, response={"status": self.status})
        return replace(INCOMPLETE, response=outcome.response) if is_nested else outcome

    def _classify(self, error: dict[str, Any], *, has_key: bool) -> Outcome:
        extensions = error.get("extensions") or {}
        error_class, code = extensions.get("errorClass"), str(extensions.get("legacyCode") or "")
        if error_class in _BY_CLASS:
            outcome = _BY_CLASS[error_class]
        elif error_class == "VALIDATION" and code in _BY_CODE:
            outcome = _BY_CODE[code]
        elif has_key and _is_unknown_key_field(error) and self.data is None:
            outcome = NO_KEYS
        elif error_class == "VALIDATION" and not has_key:
            # Braintree's message is left out because it can quote the token.
            outcome = declined("invalid_request", f"Braintree rejected the request {code}".strip())
        else:
            # With a key, it may also mean that the first request is running or had other values.
            outcome = unknown("unclassified_error", "Braintree returned an unfamiliar error.")
        response = {"error_class": error_class, "legacy_code": code, "request_id": self.request_id}
        return replace(outcome, response=response)


def _certainty(outcome: Outcome) -> tuple[bool, bool, bool]:
    is_not_found = outcome.response.get("error_class") == NOT_FOUND
    return outcome.result is not Result.UNKNOWN, outcome.code != KEY_TAKEN, is_not_found


def _is_unknown_key_field(error: dict[str, Any]) -> bool:
    """Whether the schema has no `apiRequestKey`, so that nothing was executed."""
    message = str(error.get("message"))
    is_unknown_field = "not defined" in message or "unknown field" in message
    return is_unknown_field and "apiRequestKey" in message and not error.get("path")


def before_sending(error: Exception) -> Outcome:
    """Return the outcome of a money request whose preliminary read failed."""
    outcome = error.outcome if isinstance(error, Failure) else UNREADABLE
    return replace(outcome, result=Result.NOT_SENT, decline_code="", may_complete_late=False)


def failed_look_up(error: Exception) -> Outcome:
    """Return the outcome of a look-up that failed, which proves nothing."""
    if not isinstance(error, Failure):
        return UNREADABLE
    code = NO_SUCH_ID if error.is_missing else error.outcome.code
    return replace(
        error.outcome, result=Result.UNKNOWN, code=code, decline_code="", may_complete_late=False
    )


READ_ERRORS = (Failure, *MALFORMED)
