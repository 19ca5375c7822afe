"""What an equal request gets: the answer byte for byte, or after its window what is true by now."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Any

import orjson

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer
from orders.core.api_objects.documents import (
    operation_and_order_document,
    operation_document,
    order_document,
)
from orders.core.api_objects.mandate_documents import mandate_document
from orders.core.api_objects.payout_documents import beneficiary_document
from orders.core.checkouts import checkout_as_it_stands
from orders.core.mandate_usage import read_usage
from orders.errors import problem
from orders.models import Beneficiary, CheckoutSession, Mandate, Operation, Order
from orders.payments.movements import SUBJECT_MOVEMENTS

FIRST_REFUSAL = 400  # the lowest status that says that something was not done


def repeated_answer(key: ClaimedKey, *, actor: str, now: datetime) -> Answer | None:
    """Return what an equal request by `actor` gets instead of acting; None without a final answer.

    Within its window an answer is repeated as it was given. Later the status is the same, and the
    document is the one that a reader would get now: the order may have been refunded since.
    """
    answer = key.answer
    if answer is None or not key.is_past_window:
        return answer
    body = _document_now(key, answer, actor=actor, now=now)
    return answer if body is None else replace(answer, body=body)


def _document_now(key: ClaimedKey, answer: Answer, *, actor: str, now: datetime) -> bytes | None:
    """Return the answer's document anew; None for what nothing can change."""
    operation = Operation.objects.select_related("order").filter(id=key.operation_id).first()
    if operation is not None and answer.status >= FIRST_REFUSAL:
        return _refusal_now(answer, operation)
    if operation is not None:
        return orjson.dumps(_success_now(operation))
    checkout = CheckoutSession.objects.filter(id=key.result_id).first()
    if checkout is not None:
        return orjson.dumps(checkout_as_it_stands(checkout, actor=actor, now=now))
    if mandate := Mandate.objects.filter(id=key.result_id).first():
        return orjson.dumps(mandate_document(mandate, read_usage(mandate.id, now=key.told_at)))
    if beneficiary := Beneficiary.objects.filter(id=key.result_id).first():
        return orjson.dumps(beneficiary_document(beneficiary))
    order = Order.objects.filter(id=key.result_id).first()
    return None if order is None else orjson.dumps(order_document(order))


def _success_now(operation: Operation) -> dict[str, Any]:
    """Return the order of a charge that was made, and in all other cases the operation."""
    succeeded = operation.status == Operation.Status.SUCCEEDED
    if succeeded and operation.type == Operation.Type.CHARGE and operation.order is not None:
        return order_document(operation.order)
    if succeeded and (movement := SUBJECT_MOVEMENTS.get(operation.type)):
        return movement.document(operation)
    return operation_and_order_document(operation, operation.order)


def _refusal_now(answer: Answer, operation: Operation) -> bytes:
    """Return the provider's refusal as it was answered, with the operation in its present state.

    Earlier versions forgot refusals with their bodies: then the operation says what it knows.
    """
    document = operation_document(operation, for_merchant=not operation.actor.startswith("agent:"))
    if answer.body:
        return orjson.dumps({**orjson.loads(answer.body), "operation": document})
    return problem(
        "payment_declined",
        operation.error_message,
        request_id=operation.request_id,
        decline_code=operation.error_code,
        operation=document,
    )
