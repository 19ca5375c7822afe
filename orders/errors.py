"""Error codes, base exceptions and problem documents (RFC 9457).

`ERROR_TYPES` is the only mapping from an error code to its HTTP status, title and retry advice.
More specific exceptions are defined next to the functions that raise them.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar, NamedTuple

import orjson
from django.db.models import Model, QuerySet

from orders.base.json_documents import GIVEN, OPTIONAL, Component, Document

PROBLEM_TYPE = "application/problem+json"


class ErrorType(NamedTuple):
    """The HTTP status, title and retry advice for an error code."""

    status: int
    title: str
    retryable: bool = False
    retry_after: int | None = None  # seconds


ERROR_TYPES: dict[str, ErrorType] = {
    "invalid_request": ErrorType(400, "The request is invalid"),
    "malformed_json": ErrorType(400, "The request body is not valid JSON"),
    "idempotency_key_missing": ErrorType(400, "An Idempotency-Key header is required"),
    "idempotency_key_invalid": ErrorType(400, "The Idempotency-Key header is invalid"),
    "payment_method_unknown": ErrorType(400, "The provider does not recognise this payment method"),
    "payment_method_unusable": ErrorType(400, "The payment method cannot be used"),
    "provider_rejected": ErrorType(400, "The provider rejected the request"),
    "unauthenticated": ErrorType(401, "A valid API key is required"),
    "signature_missing": ErrorType(401, "The request must be signed"),
    "signature_key_unknown": ErrorType(401, "The signature's key is not registered"),
    "signature_algorithm_unsupported": ErrorType(401, "The signature's algorithm is not supported"),
    "signature_incomplete": ErrorType(401, "The signature does not cover a required component"),
    "signature_expired": ErrorType(401, "The signature has expired or is not valid yet"),
    "signature_digest_mismatch": ErrorType(401, "The Content-Digest does not match the body"),
    "signature_invalid": ErrorType(401, "The signature is invalid"),
    "payment_declined": ErrorType(402, "The payment was declined"),
    "payment_requires_action": ErrorType(402, "The payment requires action from the buyer"),
    "forbidden": ErrorType(403, "The API key does not have the required permission"),
    "mandate_required": ErrorType(403, "This API key requires a mandate"),
    "buyer_required": ErrorType(403, "The buyer must pay for this checkout"),
    "mandate_not_yours": ErrorType(403, "The mandate does not belong to this agent"),
    "mandate_revoked": ErrorType(403, "The mandate was revoked"),
    "mandate_suspended": ErrorType(403, "The mandate is suspended"),
    "mandate_expired": ErrorType(403, "The mandate has expired"),
    "mandate_not_started": ErrorType(403, "The mandate has not started yet"),
    "mandate_scope_mismatch": ErrorType(403, "The mandate does not cover this payment"),
    "approval_rejected": ErrorType(403, "A manager rejected this payment"),
    "confirmation_required": ErrorType(403, "A person must approve this request"),
    "confirmation_invalid": ErrorType(
        403, "The confirmation intent cannot be used for this request"
    ),
    "not_found": ErrorType(404, "The resource was not found"),
    "method_not_allowed": ErrorType(405, "The HTTP method is not allowed for this resource"),
    "idempotency_key_reused": ErrorType(
        409, "This idempotency key was used for a different request"
    ),
    "repeated_purchase": ErrorType(409, "The same items were just bought for this buyer"),
    "checkout_already_completed": ErrorType(409, "The checkout is already completed"),
    "merchant_order_already_paid": ErrorType(409, "The merchant order is already paid"),
    "checkout_canceled": ErrorType(409, "The checkout was canceled"),
    "checkout_expired": ErrorType(409, "The checkout has expired"),
    "amount_changed": ErrorType(409, "The amount does not match the expected amount"),
    "out_of_stock": ErrorType(409, "An item is out of stock"),
    "stock_changed": ErrorType(409, "The stock does not match the expected stock"),
    "checkout_not_ready": ErrorType(409, "The checkout must be changed before it can be completed"),
    "invalid_transition": ErrorType(409, "The order's status does not allow this action"),
    "refund_exceeds_captured": ErrorType(409, "The refund exceeds the refundable amount"),
    "mandate_limit_exceeded": ErrorType(409, "The payment exceeds a limit of the mandate"),
    "payout_reference_used": ErrorType(409, "Another payout to the beneficiary has this reference"),
    "beneficiary_not_ready": ErrorType(409, "The beneficiary cannot receive payouts"),
    "approval_required": ErrorType(409, "A manager must approve this payment", True, 60),
    "confirmation_pending": ErrorType(409, "The confirmation intent is awaiting approval", True, 5),
    "idempotency_request_in_progress": ErrorType(
        409, "A request with this idempotency key is still in progress", True, 2
    ),
    "checkout_in_progress": ErrorType(409, "Another request is completing the checkout", True, 5),
    "operation_in_progress": ErrorType(
        409, "Another operation on the order is in progress", True, 5
    ),
    "payment_not_settled": ErrorType(409, "The payment has not settled yet", True, 3600),
    "payload_too_large": ErrorType(413, "The request body is too large"),
    "unsupported_media_type": ErrorType(415, "The request body must be UTF-8 JSON"),
    "rate_limited": ErrorType(429, "Too many requests", True, 1),
    "internal_error": ErrorType(500, "An internal error occurred", True, 5),
    "payment_handler_misconfigured": ErrorType(
        502, "The merchant's payment provider is misconfigured", True, 60
    ),
    "payment_handler_unavailable": ErrorType(
        503, "The payment provider could not be reached; nothing was charged", True, 5
    ),
    "store_unavailable": ErrorType(503, "The merchant's store could not be reached", True, 5),
    "service_unavailable": ErrorType(503, "The service is temporarily unavailable", True, 2),
}


class ProblemDocument(Document):
    """An error (RFC 9457). Use `code` in programs; `detail` is a human-readable message."""

    type: str = GIVEN
    title: str
    status: int
    detail: str = GIVEN
    code: Annotated[
        str, "New codes may be added. Handle an unknown code by its `status` and `retryable`."
    ] = GIVEN
    retryable: Annotated[bool, "Whether you can retry the request unchanged."]
    request_id: str = GIVEN
    errors: Annotated[dict[str, list[str]], "Validation messages for each invalid field."] = (
        OPTIONAL
    )
    violations: Annotated[list[str], "The reasons why the action is not allowed."] = OPTIONAL
    confirm_with: Annotated[
        dict[str, Any], "To proceed on purpose, send the request again with these fields."
    ] = OPTIONAL
    components: Annotated[list[str], "The signature components that are missing or wrong."] = (
        OPTIONAL
    )
    order_id: Annotated[str | None, "The id of the related order."] = OPTIONAL
    operation: (
        Annotated[dict[str, Any], Component("Operation")]
        | Annotated[dict[str, Any], Component("OperationSummary")]
        | None
    ) = OPTIONAL
    decline_code: Annotated[str, "The provider's reason for the decline."] = OPTIONAL
    mandate_id: Annotated[str, "The id of the related mandate."] = OPTIONAL
    confirmation_intent_id: Annotated[str, "The id of the payment's approval request."] = OPTIONAL
    approval_url: Annotated[str, "The page where a manager approves the payment."] = OPTIONAL
    buyer_url: Annotated[str, "The buyer's page. `detail` says if they can pay there."] = OPTIONAL
    repeat_of: Annotated[str, "Send this as `repeat_of` to buy the same items again."] = OPTIONAL
    earlier_checkout_id: Annotated[str, "The same value as `repeat_of`."] = OPTIONAL
    card_id: Annotated[str, "The id of the related card."] = OPTIONAL
    payout_id: Annotated[str, "The id of the related payout."] = OPTIONAL
    payout_status: Annotated[str, "The status of the related payout."] = OPTIONAL
    limit_type: Annotated[str, "The name of the exceeded limit, such as `max_per_day`."] = OPTIONAL
    limit: Annotated[int, "That limit, in minor units or as a number of purchases."] = OPTIONAL
    left: Annotated[int, "How much of that limit is left, in the same unit."] = OPTIONAL
    resets_at: Annotated[str | None, "When that limit's next period starts."] = OPTIONAL
    amount_refundable: Annotated[int, "The refundable amount, in minor units."] = OPTIONAL
    amount_in_full: Annotated[int, "A request's refund without `deduct_unassigned`."] = OPTIONAL
    amount_if_deducted: Annotated[int, "That refund with `deduct_unassigned`."] = OPTIONAL
    stock: Annotated[int | None, "For `stock_changed`: the actual stock."] = OPTIONAL
    amount_total: Annotated[int, "For `amount_changed`: the actual amount."] = OPTIONAL
    expected_amount_total: Annotated[int, "For `amount_changed`: the expected amount."] = OPTIONAL
    amount_refunded: Annotated[int, "For `amount_changed`: the actual amount."] = OPTIONAL
    expected_amount_refunded: Annotated[int, "For `amount_changed`: the expected amount."] = (
        OPTIONAL
    )
    amount_refunded_offline: Annotated[
        int, "For `amount_changed`: the actual amount paid another way."
    ] = OPTIONAL
    expected_amount_refunded_offline: Annotated[
        int, "For `amount_changed`: the expected amount paid another way."
    ] = OPTIONAL


class ServiceError(Exception):
    """Base class for API errors. `extra_fields` are added to the problem document."""

    code: ClassVar[str] = "invalid_request"

    def __init__(self, detail: str, **fields: Any) -> None:
        super().__init__(detail)
        self.detail = detail
        self.extra_fields = fields

    @property
    def kind(self) -> ErrorType:
        return ERROR_TYPES[self.code]

    def headers(self) -> dict[str, str]:
        """Return the response headers for this error."""
        retry_after = self.extra_fields.get("retry_after", self.kind.retry_after)
        return {"Retry-After": str(retry_after)} if self.kind.retryable and retry_after else {}

    def body(self, request_id: str) -> bytes:
        return problem(self.code, self.detail, request_id=request_id, **self.extra_fields)


def problem(code: str, detail: str, *, request_id: str, **fields: Any) -> bytes:
    """Return the problem document (RFC 9457) for a code in `ERROR_TYPES`, as JSON."""
    kind = ERROR_TYPES[code]
    fields.pop("retry_after", None)
    return orjson.dumps(
        ProblemDocument.of(
            kind,
            type=f"urn:sarvex:problem:{code}",
            detail=detail,
            code=code,
            request_id=request_id,
            **fields,
        )
    )


class Invalid(ServiceError):
    """The request failed validation. `errors` maps fields to messages."""

    code = "invalid_request"


def invalid(name: str, message: str) -> Invalid:
    """Return the error for one field, with its name before the message."""
    return Invalid(f"{name}: {message}", errors={name: [message]})


class Unauthenticated(ServiceError):
    """The request has no valid API key, or lacks the signature that its key requires."""

    code = "unauthenticated"

    def headers(self) -> dict[str, str]:
        """Return the authentication challenge that RFC 9110 requires on every 401."""
        return {"WWW-Authenticate": 'Bearer realm="sarvex"'}


class NotFound(ServiceError):
    """The object does not exist, or the caller cannot access it. The response is the same."""

    code = "not_found"


def first_or_404[Row: Model](rows: QuerySet[Row], detail: str) -> Row:
    """Return the first row, or raise `NotFound` with this message."""
    row = rows.first()
    if row is None:
        raise NotFound(detail)
    return row


class RateLimited(ServiceError):
    """A limit was reached; `retry_after` is in seconds. The idempotency key is untouched."""

    code = "rate_limited"


class ServiceUnavailable(ServiceError):
    """The database is unavailable or capacity is exhausted. `detail` says if work started."""

    code = "service_unavailable"
