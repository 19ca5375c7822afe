"""Replay a stored response, or rebuild its body once the replay window has passed."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Any

import orjson

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse
from orders.core.api_objects.mandate_documents import mandate_document
from orders.core.api_objects.operation_documents import (
    operation_and_order_document,
    operation_document,
)
from orders.core.api_objects.order_documents import order_document
from orders.core.api_objects.payout_documents import beneficiary_document
from orders.core.checkouts import current_checkout_document
from orders.core.spending.mandate_usage import read_usage
from orders.errors import problem
from orders.models import Beneficiary, CheckoutSession, Mandate, Operation, Order
from orders.payments.movements import SUBJECT_MOVEMENTS

MIN_ERROR_STATUS = 400  # the lowest HTTP error status


def replay_response(key: ClaimedKey, *, actor: str, now: datetime) -> ActionResponse | None:
    """Return the replay for a retry by `actor`, or None if the key has no final response.

    Within the replay window, the response is repeated byte for byte. Afterwards the status is the
    same, but the body shows the current state: the order may have been refunded since.
    """
    response = key.response
    if response is None or not key.is_past_window:
        return response
    body = _current_body(key, response, actor=actor, now=now)
    return response if body is None else replace(response, body=body)


def _current_body(
    key: ClaimedKey, response: ActionResponse, *, actor: str, now: datetime
) -> bytes | None:
    """Rebuild the response body from the current state; None to keep the stored body."""
    operation = Operation.objects.select_related("order").filter(id=key.operation_id).first()
    if operation is not None and response.status >= MIN_ERROR_STATUS:
        return _current_error(response, operation)
    if operation is not None:
        return orjson.dumps(_current_success(operation))
    checkout = CheckoutSession.objects.filter(id=key.result_id).first()
    if checkout is not None:
        return orjson.dumps(current_checkout_document(checkout, actor=actor, now=now))
    if mandate := Mandate.objects.filter(id=key.result_id).first():
        return orjson.dumps(mandate_document(mandate, read_usage(mandate.id, now=key.snapshot_at)))
    if beneficiary := Beneficiary.objects.filter(id=key.result_id).first():
        return orjson.dumps(beneficiary_document(beneficiary))
    order = Order.objects.filter(id=key.result_id).first()
    return None if order is None else orjson.dumps(order_document(order))


def _current_success(operation: Operation) -> dict[str, Any]:
    """Return a successful charge's order, a `SubjectMovement`'s object, or else the operation."""
    succeeded = operation.status == Operation.Status.SUCCEEDED
    if succeeded and operation.type == Operation.Type.CHARGE and operation.order is not None:
        return order_document(operation.order)
    if succeeded and (movement := SUBJECT_MOVEMENTS.get(operation.type)):
        return movement.document(operation)
    return operation_and_order_document(operation, operation.order)


def _current_error(response: ActionResponse, operation: Operation) -> bytes:
    """Return the stored provider error, with the operation in its current state.

    Earlier versions discarded error bodies. In that case, the error is rebuilt from the operation.
    """
    document = operation_document(operation, for_merchant=not operation.actor.startswith("agent:"))
    if response.body:
        return orjson.dumps({**orjson.loads(response.body), "operation": document})
    return problem(
        "payment_declined",
        operation.error_message,
        request_id=operation.request_id,
        decline_code=operation.error_code,
        operation=document,
    )
