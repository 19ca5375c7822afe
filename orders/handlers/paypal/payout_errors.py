"""Map the errors of a payout request to outcomes.

Unlike the newer APIs, this one has its error code in `name` and prose in `details[].issue`.
"""

from __future__ import annotations

from dataclasses import replace
from http import HTTPStatus

from orders.handlers.base import Outcome, Result, misconfigured
from orders.handlers.paypal import batches, errors
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import items, text

# Whatever their HTTP status, these do not say that no batch exists.
UNDECIDED = frozenset(
    {
        "DUPLICATE_REQUEST_ID",
        "INTERNAL_ERROR",
        "PREVIOUS_REQUEST_IN_PROGRESS",
        "REQUEST_TIMEOUT_EXCEEDED",
    }
)
REJECTIONS = (HTTPStatus.BAD_REQUEST, HTTPStatus.UNPROCESSABLE_ENTITY)
MESSAGES = {
    "INSUFFICIENT_FUNDS": "The merchant's PayPal balance does not cover the payout and its fee.",
    "NON_HOLDING_CURRENCY": "The merchant's PayPal account has no balance in this currency.",
}


def linked_batch(error: PayPalError) -> str:
    """Return the id of the batch that an error links to, as a duplicate's rejection does."""
    details = items(error.body, "details")
    links = [link for detail in details for link in items(detail, "link")]
    for link in [*links, *items(error.body, "links")]:
        _, found, batch_id = text(link, "href").partition("?")[0].rpartition(f"{batches.PATH}/")
        if found and batches.ID.fullmatch(batch_id):
            return batch_id
    return ""


def outcome_of(error: PayPalError) -> Outcome:
    """Return the outcome of a request whose error links to no batch."""
    name = text(error.body, "name")
    if not batches.CODE.fullmatch(name):  # no response, or not one of the Payouts API
        is_failed_login = error.body is None or error.status == HTTPStatus.UNAUTHORIZED
        return error.outcome if is_failed_login else errors.unknown(error)
    # The prose in `issue` can quote the recipient.
    evidence = {**error.outcome.response, "issue": name}
    return replace(_classify(error, name), response=evidence)


def _classify(error: PayPalError, name: str) -> Outcome:
    message = MESSAGES.get(name, f"PayPal rejected the payout ({name}).")
    is_decided = not (name in UNDECIDED or error.issue in UNDECIDED or _may_be_duplicate(error))
    if is_decided and error.status == HTTPStatus.UNAUTHORIZED:
        return error.outcome
    if is_decided and error.status == HTTPStatus.FORBIDDEN:
        return misconfigured(f"{message} Check that the account has Payouts enabled.")
    if is_decided and error.status in REJECTIONS:
        code = name.lower()
        return Outcome(result=Result.DECLINED, code=code, decline_code=code, message=message)
    # This includes a 429, which PayPal does not document as having no effect.
    return Outcome(
        result=Result.UNKNOWN,
        code="rate_limited" if error.status == HTTPStatus.TOO_MANY_REQUESTS else "provider_error",
        message=f"PayPal did not report the result ({name}).",
        may_complete_late=error.outcome.may_complete_late,
    )


def _may_be_duplicate(error: PayPalError) -> bool:
    details = [
        f"{text(detail, 'field')} {text(detail, 'issue')}".lower()
        for detail in items(error.body, "details")
    ]
    is_unexplained = text(error.body, "name") == "USER_BUSINESS_ERROR" and not details
    return is_unexplained or any("sender_batch_id" in detail for detail in details)
