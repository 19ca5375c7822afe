"""Map Stripe errors to outcomes.

Classification uses the response and the socket error. The SDK's exception class is not enough,
because it is the same for a refused connection and a lost response.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

import stripe
import structlog

from orders.handlers.base import KEY_SPENT, KEY_TAKEN, Outcome, Result, misconfigured
from orders.handlers.stripe.documents import declined, nested
from orders.handlers.stripe.rejections import modification_rejection
from orders.handlers.transport import no_response_outcome

log = structlog.get_logger(__name__)

# Maps an error body and its allow-listed facts to an outcome.
Classifier = Callable[[dict[str, Any], dict[str, Any]], Outcome]

# A 403 names a permission as 'rak_event_read', or as Enabling "Events Read" ('event_read').
PERMISSION = re.compile(
    r"""\brak_[a-z_]+|(?:\b(?!Enabling)[A-Z][A-Za-z ]{0,80}"? )?\('[a-z_]+_(?:read|write)'\)"""
)


@dataclass(slots=True)
class Attempt:
    """The outcome of a request that moves money. `error` is Stripe's error for a decline."""

    outcome: Outcome
    error: stripe.StripeError | None = None


@contextmanager
def sending(classify: Classifier = modification_rejection) -> Iterator[Attempt]:
    """Wrap a request that moves money, converting any exception to an outcome.

    The block sets `attempt.outcome` on success.
    """
    attempt = Attempt(Outcome(result=Result.UNKNOWN))
    try:
        yield attempt
    except stripe.StripeError as error:
        attempt.outcome = outcome_of_error(error, classify)
        attempt.error = error if attempt.outcome.result is Result.DECLINED else None
    except Exception as error:
        # The response could not be parsed, but Stripe may have executed the request.
        log.exception("stripe_answer_unreadable")
        attempt.outcome = _unreadable(error)


def query(ask: Callable[[], Outcome]) -> Outcome:
    """Run a read-only call. A failure proves nothing, so its outcome is `UNKNOWN`."""
    try:
        return ask()
    except stripe.StripeError as error:
        outcome = outcome_of_error(error)
        return Outcome(
            result=Result.UNKNOWN,
            code=outcome.code,
            message=outcome.message,
            response=outcome.response,
        )
    except Exception as error:
        log.exception("stripe_answer_unreadable")
        return _unreadable(error)


def _unreadable(error: Exception) -> Outcome:
    return Outcome(result=Result.UNKNOWN, code="unreadable_answer", message=type(error).__name__)


def body_of(error: stripe.StripeError) -> dict[str, Any]:
    """Return the response's `error` object, or {} if it has none."""
    return nested(error.json_body, "error")


def missing_permissions(error: stripe.StripeError) -> list[str]:
    """Return the permissions that an error names. The rest of its message quotes the key."""
    names = PERMISSION.findall(str(body_of(error).get("message")))
    return [re.sub("['\"]", "", name) for name in names]


def permission_hint(*errors: stripe.StripeError) -> str:
    """Return a sentence to append to a message, or "" if the errors name no permission."""
    names = dict.fromkeys(name for error in errors for name in missing_permissions(error))
    return f" Stripe asks for {', '.join(names)}." if names else ""


def describe_status(error: stripe.StripeError) -> str:
    """Return the response's HTTP status, followed by any permission that it names."""
    hint = permission_hint(error)
    return f"{error.http_status}.{hint}" if hint else str(error.http_status or "no response")


def is_rejection(error: stripe.StripeError) -> bool:
    """Whether Stripe definitively rejected the request."""
    kind = body_of(error).get("type")
    return error.http_status in {400, 402, 404} and kind in {"card_error", "invalid_request_error"}


def outcome_of_error(error: stripe.StripeError, classify: Classifier = declined) -> Outcome:
    """Classify an error response or a connection failure."""
    status = error.http_status
    if status is None:
        return no_response_outcome(error, "Stripe")
    error_body = body_of(error)
    kind, code = str(error_body.get("type") or ""), str(error_body.get("code") or "")
    response = {
        "http_status": status,
        "type": kind,
        "code": code,
        "decline_code": error_body.get("decline_code"),
        "request_id": (error.headers or {}).get("Request-Id"),
    }
    # Stripe stores the result of every request that it began, errors too:
    # https://docs.stripe.com/api/idempotent_requests
    is_replay = (error.headers or {}).get("Idempotent-Replayed") == "true"
    if status in {401, 403} and kind:
        return misconfigured(f"Stripe returned HTTP {status}.{permission_hint(error)}", response)
    if (status == 429 and kind) or (status, code) == (400, "rate_limit"):
        return Outcome(
            result=Result.NOT_SENT,
            code="rate_limited",
            message="Stripe's rate limit was exceeded.",
            response=response,
        )
    if is_rejection(error):
        reference = str(nested(error_body, "payment_intent").get("id") or "")
        outcome = classify(error_body, {"reference": reference, "response": response})
        if outcome.misconfigured and is_replay:
            hint = (
                "Stripe replays this error under the same key for at least 24 hours;"
                " to retry sooner after a fix, use a new idempotency key."
            )
            return replace(outcome, message=f"{outcome.message} {hint}")
        return outcome
    if status == 400 and kind == "idempotency_error":
        return Outcome(
            result=Result.UNKNOWN,
            code=KEY_TAKEN,
            message="Stripe received a different request with the same idempotency key.",
            response=response,
        )
    is_from_stripe = bool(kind or response["request_id"] or is_replay)
    return Outcome(
        result=Result.UNKNOWN,
        code=KEY_SPENT if is_replay else code or kind or f"http_{status}",
        may_complete_late=status == 500 or (status > 500 and is_from_stripe),
        message=f"Stripe returned HTTP {status}.",
        response=response,
    )
