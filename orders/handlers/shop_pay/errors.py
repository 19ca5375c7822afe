"""Classify Shopify's HTTP errors and top-level GraphQL errors."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from orders.handlers.base import KEY_TAKEN, Outcome, Result, misconfigured

INVALID_INPUT = "invalid_input"
REJECTIONS = {
    401: "Shopify rejected the merchant's credentials.",
    402: "The merchant's Shopify shop is frozen.",
    403: "Shopify denied access to the merchant's app.",
    404: "Shopify does not know the merchant's shop.",
    423: "The merchant's Shopify shop is locked.",
}
THROTTLED = Outcome(
    result=Result.NOT_SENT, code="rate_limited", message="Shopify's rate limit was reached."
)
UNREADABLE = Outcome(
    result=Result.UNKNOWN, code="unreadable", message="Shopify's response could not be read."
)
KEY_USED = Outcome(
    result=Result.UNKNOWN,
    code=KEY_TAKEN,
    message="Shopify has already received a request with this idempotency key.",
)


class ShopifyError(Exception):
    """A request failed. `outcome` describes the effect of that request alone."""

    def __init__(self, outcome: Outcome) -> None:
        super().__init__(outcome.message)
        self.outcome = outcome

    @property
    def not_sent(self) -> Outcome:
        """The outcome of a money request that this failure prevented."""
        return replace(self.outcome, result=Result.NOT_SENT, may_complete_late=False)

    @property
    def unknown(self) -> Outcome:
        """The outcome of a look-up that this failure interrupted."""
        return replace(self.outcome, result=Result.UNKNOWN, may_complete_late=False)


@contextmanager
def parsing() -> Iterator[None]:
    """Raise `ShopifyError` for a response of an unexpected shape."""
    try:
        yield
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        raise ShopifyError(UNREADABLE) from error


def outcome_of_status(status: int) -> Outcome:
    """Classify a response whose status is not 200."""
    if status in REJECTIONS:
        return misconfigured(REJECTIONS[status], code=f"http_{status}")
    if status in (429, 430):  # 430 is a rejection by Shopify's bot protection
        return THROTTLED
    return Outcome(
        result=Result.UNKNOWN,
        code=f"http_{status}",
        message=f"Shopify responded with status {status}.",
        may_complete_late=status >= 500,
    )


def are_denials(body: dict[str, Any]) -> bool:
    """Whether a response has data, and its only errors are fields that the app may not read."""
    codes = {(error.get("extensions") or {}).get("code") for error in body["errors"]}
    return bool(body.get("data")) and codes == {"ACCESS_DENIED"}


def outcome_of_errors(errors: list[dict[str, Any]], data: dict[str, Any]) -> Outcome:
    """Classify the `errors` of a 200 response.

    Missing data proves nothing: an internal error has none either, and an error in a nested field
    comes after the mutation has run.
    """
    extensions = [error.get("extensions") or {} for error in errors]
    codes = {extension.get("code") for extension in extensions}
    if not any(data.values()) and all(len(error.get("path") or ()) <= 1 for error in errors):
        if codes == {"THROTTLED"}:
            return THROTTLED
        if codes <= {"ACCESS_DENIED", "SHOP_INACTIVE"}:
            message = "The merchant's Shopify app lacks a required access scope."
            return misconfigured(message, code="access_denied")
        if all("problems" in extension for extension in extensions):  # variables failed coercion
            message = "Shopify rejected the request as invalid."
            return Outcome(result=Result.DECLINED, code=INVALID_INPUT, message=message)
    if "IDEMPOTENCY_KEY_PARAMETER_MISMATCH" in codes:
        return KEY_USED
    return Outcome(
        result=Result.UNKNOWN,
        code="graphql_error",
        message="Shopify reported an error while processing the request.",
        response={"errors": sorted(str(code)[:64] for code in codes)},
        may_complete_late="INTERNAL_SERVER_ERROR" in codes,
    )
