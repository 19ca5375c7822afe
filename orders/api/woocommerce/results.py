"""Describe a refund's outcome to a shop's staff. An unknown outcome is never called a failure."""

from __future__ import annotations

from collections.abc import Sequence
from http import HTTPStatus
from typing import NamedTuple

import orjson

from idempotency.responses import ActionResponse
from orders.errors import ServiceError
from orders.handlers.base import NOT_SETTLED, REFUND_PENDING
from orders.refunds.refund_command import ConfirmationNeeded
from orders.refunds.store_questions import AnswersNeeded, Question


class Result(NamedTuple):
    status: str
    message: str
    questions: Sequence[Question] = ()


UNKNOWN = Result(
    "unknown",
    "Sarvex cannot confirm this refund yet, and keeps checking. Do not refund another way."
    " You can press the button again: it will not refund twice.",
)
NOT_SENT = {
    "payment_handler_unavailable": "The payment provider could not be reached. Try again later.",
    "payment_handler_misconfigured": "The payment provider's setup in Sarvex needs correcting.",
    NOT_SETTLED: "The payment provider has not settled the payment yet. Try again later.",
}


def result_of(response: ActionResponse, money: str) -> Result:
    body = orjson.loads(response.body)
    if response.status == HTTPStatus.OK and response.replayed:
        message = f"This refund of {money} has gone through, once. Reload in a moment to see it."
        return Result("already_refunded", message)
    if response.status == HTTPStatus.OK:
        return Result("refunded", f"{money} was refunded. Sarvex will now update this order.")
    if body.get("waiting_for") or (body.get("error") or {}).get("code") == REFUND_PENDING:
        message = f"The payment provider is processing the refund of {money}. Do not repeat it."
        return Result("pending", message)
    if body.get("code") in NOT_SENT:
        return _rejected(NOT_SENT[body["code"]])
    return _rejected(f"The refund failed: {body['detail']}") if response.final else UNKNOWN


def result_of_error(error: ServiceError) -> Result:
    if isinstance(error, AnswersNeeded):
        message = (
            "This attempt refunded nothing. To go ahead, answer below and press the button again."
        )
        return Result("needs_answers", message, error.questions)
    if error.code in NOT_SENT:
        return _rejected(NOT_SENT[error.code])
    if error.kind.retryable:
        return UNKNOWN
    reason = " ".join(error.extra_fields.get("violations", ())) or error.detail
    advice = (
        " Open the order in Sarvex to assign it." if isinstance(error, ConfirmationNeeded) else ""
    )
    return _rejected(reason + advice)


def _rejected(reason: str) -> Result:
    return Result("rejected", f"{reason} This attempt refunded nothing.")
