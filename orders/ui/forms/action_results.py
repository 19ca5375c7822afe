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


def result_of(result: ActionResponse, *, done: str, pending_message: str, unknown: str) -> Result:
    """Return the message for a response. An unknown outcome is never reported as a failure."""
    if result.status in (OK, CREATED):
        if result.replayed:
            return Result(levels.INFO, f"{done} {ALREADY_SUBMITTED}")
        return Result(levels.SUCCESS, done)
    body = orjson.loads(result.body)
    if result.status == ACCEPTED:
        is_pending = (
            body.get("waiting_for") or (body.get("error") or {}).get("code") == REFUND_PENDING
        )
        if is_pending:
            return Result(levels.SUCCESS, pending_message)
        return Result(levels.WARNING, unknown)
    sentence = f"The payment provider declined it: {body.get('detail') or 'it gave no reason.'}"
    return Result(levels.ERROR, f"{sentence} {ALREADY_SUBMITTED}" if result.replayed else sentence)


def was_not_sent(result: ActionResponse) -> bool:
    """Whether no money moved and the same form can be sent again."""
    if result.status == CONFLICT:
        return bool(orjson.loads(result.body).get("code") == NOT_SETTLED)
    return result.status in NOT_SENT


def not_sent_message(result: ActionResponse) -> str:
    """Return why nothing reached the provider, and what to do."""
    error = orjson.loads(result.body)
    if error["code"] == NOT_SETTLED:
        return after_settlement(error["operation"]["handler"])
    if error["code"] == "payment_handler_misconfigured":
        cause = error["operation"]["error"]["message"]
        return (
            f"The merchant's payment setup is not working, and no money moved. {cause} Have it"
            " corrected, then press the button again."
        )
    return "The payment provider could not be reached, and no money moved. Press the button again."
