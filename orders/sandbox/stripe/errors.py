"""Stripe's errors: HTTP status, type, code and the rest of the error envelope.

Types and codes are those of https://docs.stripe.com/error-codes; messages are our own,
except for the phrases that identify errors without a code.
"""

from __future__ import annotations

from typing import Any

from ..messages import HttpError

INVALID = "invalid_request_error"


class ApiError(HttpError):
    """An API error response.

    `began` is true if the endpoint had started executing. Stripe stores only those results under
    the idempotency key (https://docs.stripe.com/api/idempotent_requests).
    """

    def __init__(
        self,
        status: int,
        message: str,
        *,
        kind: str = INVALID,
        code: str | None = None,
        param: str | None = None,
        began: bool = False,
        **fields: Any,
    ) -> None:
        super().__init__(status, message)
        self.began = began
        self.error: dict[str, Any] = {"message": message, "type": kind}
        if code is not None:
            self.error["code"] = code
            self.error["doc_url"] = f"https://docs.stripe.com/error-codes#{code.replace('_', '-')}"
        if param is not None:
            self.error["param"] = param
        self.error.update({name: value for name, value in fields.items() if value is not None})


def invalid(message: str, *, param: str | None = None, code: str | None = None) -> ApiError:
    """Return a validation error, which is not stored under the idempotency key."""
    return ApiError(400, message, param=param, code=code)


def state_error(message: str, *, code: str | None = None, param: str | None = None) -> ApiError:
    """Return a state conflict error, which is stored under the idempotency key."""
    return ApiError(400, message, code=code, param=param, began=True)


def no_such(kind: str, object_id: str, *, param: str, status: int = 404) -> ApiError:
    """Return `resource_missing` for an id that is unknown or belongs to another account."""
    return ApiError(
        status, f"No such {kind}: '{object_id}'", code="resource_missing", param=param, began=True
    )


def server_error() -> ApiError:
    """Return an internal error, which is stored under the idempotency key."""
    return ApiError(
        500, "Something went wrong on the sandbox's side.", kind="api_error", began=True
    )


def key_in_use(key: str | None) -> ApiError:
    return ApiError(
        409,
        f"Another request with the idempotency key {key!r} is still in progress; try later.",
        kind="idempotency_error",
        code="idempotency_key_in_use",
    )


def key_reused(key: str) -> ApiError:
    return ApiError(
        400,
        f"The idempotency key {key!r} was first used with other parameters or another endpoint.",
        kind="idempotency_error",
    )


def rate_limited() -> ApiError:
    """Return a 429. As at Stripe, it precedes execution and is not stored."""
    return ApiError(429, "Too many requests for this key; slow down.", code="rate_limit")
