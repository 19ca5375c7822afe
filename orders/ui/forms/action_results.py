"""User messages for an action that succeeded, failed or has an unknown outcome."""

from __future__ import annotations

from typing import NamedTuple

import orjson
from django.contrib.messages import constants as levels

from idempotency.responses import ActionResponse
from orders.handlers.base import NOT_SETTLED, REFUND_PENDING
from orders.purchases.history_texts import after_settlement

OK, CREATED, ACCEPTED, CONFLICT = 200, 201, 202, 409
NOT_SENT = {502, 503}
ALREADY_SUBMITTED = "This form was already submitted. Nothing was done twice."
IN_PROGRESS = "This form is still being processed. You can safely submit it again in a moment."


class Result(NamedTuple):
    """A message and its Django message level."""

    level: int
    sentence: str


def result_of(answer: ActionResponse, *, done: str, on_its_way: str, unknown: str) -> Result:
    """Return the message for a response. An unknown outcome is never reported as a failure."""
    if answer.status in (OK, CREATED):
        if answer.replayed:
            return Result(levels.INFO, f"{done} {ALREADY_SUBMITTED}")
        return Result(levels.SUCCESS, done)
    body = orjson.loads(answer.body)
    if answer.status == ACCEPTED:
        is_pending = (
            body.get("waiting_for") or (body.get("error") or {}).get("code") == REFUND_PENDING
        )
        if is_pending:
            return Result(levels.SUCCESS, on_its_way)
        return Result(levels.WARNING, unknown)
    sentence = f"The payment provider declined it: {body.get('detail') or 'it gave no reason.'}"
    return Result(levels.ERROR, f"{sentence} {ALREADY_SUBMITTED}" if answer.replayed else sentence)


def was_not_sent(answer: ActionResponse) -> bool:
    """Whether no money moved and the same form can be sent again."""
    if answer.status == CONFLICT:
        return bool(orjson.loads(answer.body).get("code") == NOT_SETTLED)
    return answer.status in NOT_SENT


def not_sent_message(answer: ActionResponse) -> str:
    """Return why nothing reached the provider, and what to do."""
    error = orjson.loads(answer.body)
    if error["code"] == NOT_SETTLED:
        return after_settlement(error["operation"]["handler"])
    if error["code"] == "payment_handler_misconfigured":
        cause = error["operation"]["error"]["message"]
        return (
            f"The merchant's payment setup is not working, and no money moved. {cause} Have it"
            " corrected, then press the button again."
        )
    return "The payment provider could not be reached, and no money moved. Press the button again."
