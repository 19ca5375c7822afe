"""HTTP responses for operations that are in progress, succeeded, declined or not sent."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import orjson

from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse
from orders.base.decline_codes import visible_code
from orders.base.operation_types import ACTION_LABELS
from orders.core.api_objects.operation_documents import (
    operation_and_order_document,
    operation_document,
)
from orders.errors import ERROR_TYPES, PROBLEM_TYPE, problem
from orders.handlers.base import (
    ALREADY_CAPTURED,
    AMOUNT_NOT_ALLOWED,
    KEY_TAKEN_ELSEWHERE,
    NOT_SETTLED,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
)
from orders.models import CheckoutSession, Operation, Order

JSON_TYPE = "application/json"
RETRY_AFTER_REVIEW = "3600"
RETRY_AFTER = "5"  # seconds; about when an unknown outcome is first looked up

# Builds a custom response to a checkout change, which is stored instead of the default response.
CheckoutResponder = Callable[[CheckoutSession], ActionResponse]


def success_response(document: dict[str, Any], *, status: int = 200) -> ActionResponse:
    """Return a success response. It becomes final once it is stored."""
    return ActionResponse(
        status=status, body=orjson.dumps(document), headers={"Content-Type": JSON_TYPE}
    )


def created(document: dict[str, Any], *, location: str) -> ActionResponse:
    """Return the 201 for a new object."""
    headers = {"Content-Type": JSON_TYPE, "Location": location}
    return ActionResponse(status=201, body=orjson.dumps(document), headers=headers)


def current_response(operation: Operation) -> ActionResponse:
    """Return the response to a retry, given the operation's current state."""
    record = operation.record
    if record.state == IdempotencyRecord.State.ANSWERED and record.operation_id == operation.id:
        return ActionResponse(
            status=record.answer_status or 200,
            body=bytes(record.answer_body or b""),
            headers=record.answer_headers,
            final=True,
            replayed=True,
            expires_at=record.expires_at,
        )
    if operation.status == Operation.Status.FAILED and not operation.contradicted_by:
        return not_sent_response(operation)
    return pending_response(operation, order=operation.order)


def pending_response(operation: Operation, *, order: Order | None = None) -> ActionResponse:
    """Return a 202 with the URL to poll for the outcome. This response is never stored.

    The response for a capture, void or refund includes the order. `order` defaults to the one
    already loaded with the operation, if any. No query is made, because the database may be down.
    An operation that needs manual resolution gets a 409 instead.
    """
    if operation.error_code == KEY_TAKEN_ELSEWHERE:
        return _manual_resolution_response(operation)
    order = order or operation._state.fields_cache.get("order")
    return ActionResponse(
        status=202,
        body=orjson.dumps(operation_and_order_document(operation, order)),
        headers={
            "Content-Type": JSON_TYPE,
            "Location": f"/merchants/{operation.merchant_id}/operations/{operation.id}",
            "Retry-After": RETRY_AFTER,
        },
    )


def _manual_resolution_response(operation: Operation) -> ActionResponse:
    """Return the 409 for an operation that retrying cannot resolve."""
    is_charge = operation.type == Operation.Type.CHARGE
    code = "checkout_in_progress" if is_charge else "operation_in_progress"
    summary = f"Nothing was {ACTION_LABELS[operation.type].money} by this request."
    return ActionResponse(
        status=ERROR_TYPES[code].status,
        body=problem(
            code,
            f"{summary} {operation.error_message} The merchant must identify the other request and"
            " resolve this operation. Until then, a new idempotency key will not help.",
            request_id=operation.request_id,
            operation=operation_document(operation),
        ),
        headers={"Content-Type": PROBLEM_TYPE, "Retry-After": RETRY_AFTER_REVIEW},
    )


# Provider errors that mean a conflict with the order's state, not a declined payment.
STATE_CODES = {ALREADY_CAPTURED}


def declined(operation: Operation, outcome: Outcome) -> ActionResponse:
    """Return the error response for a final decline or rejection by the provider."""
    code = "payment_requires_action" if outcome.requires_action else "payment_declined"
    for_merchant = not operation.actor.startswith("agent:")
    decline_code = visible_code(outcome.decline_code or outcome.code, for_merchant=for_merchant)
    fields: dict[str, Any] = {"decline_code": decline_code}
    if outcome.code in STATE_CODES:
        code, fields = "invalid_transition", {"violations": [outcome.message]}
    if outcome.code in (PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE):
        code, fields = outcome.code, {"errors": {"payment.token": [outcome.message]}}
    if outcome.code == AMOUNT_NOT_ALLOWED:
        field = "amount_total" if operation.type == Operation.Type.CHARGE else "amount"
        code, fields = "invalid_request", {"errors": {field: [outcome.message]}}
    if not operation.amount:
        code = "provider_rejected"
    if operation.type != Operation.Type.CHARGE and operation.order_id:
        fields["order_id"] = operation.order_id
    return ActionResponse(
        status=ERROR_TYPES[code].status,
        body=problem(
            code,
            operation.error_message,
            request_id=operation.request_id,
            **fields,
            operation=operation_document(operation, for_merchant=for_merchant),
        ),
        headers={"Content-Type": PROBLEM_TYPE},
    )


def not_sent_message(operation: Operation) -> str:
    """Explain why the operation had no effect and how to retry it."""
    summary = f"Nothing was {ACTION_LABELS[operation.type].money}"
    return f"{operation.error_message} {summary}. Retry the request with the same Idempotency-Key."


def not_sent_response(operation: Operation) -> ActionResponse:
    """Return the retryable error for an operation that had no effect."""
    code = "payment_handler_unavailable"
    if operation.misconfigured:
        code = "payment_handler_misconfigured"
    elif operation.pending_reason == NOT_SETTLED:
        code = NOT_SETTLED
    kind = ERROR_TYPES[code]
    return ActionResponse(
        status=kind.status,
        body=problem(
            code,
            not_sent_message(operation),
            request_id=operation.request_id,
            operation=operation_document(operation),
        ),
        headers={"Content-Type": PROBLEM_TYPE, "Retry-After": str(kind.retry_after)},
    )
