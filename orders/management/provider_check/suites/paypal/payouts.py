"""PayPal Payouts. A check's batch has no operation id, so reconciliation ignores it."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from dataclasses import replace
from typing import Any, cast

from django.conf import settings
from django.utils import timezone

from orders.handlers.base import Outcome
from orders.handlers.look_up_request import CLOCK_SLACK
from orders.handlers.payouts import PayoutRequest
from orders.handlers.paypal import batches, payout_history
from orders.handlers.paypal.fields import text
from orders.handlers.paypal.handler import PayPalHandler
from orders.handlers.paypal.payouts import PayPalPayouts
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    NotEnabled,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.purchase import BUYER
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites.paypal.calls import calling

suite = Suite()


@suite.probe(Feature.PAYOUTS, "A payout's batch can be read, with its amount and recipient.")
def payout(run: Run) -> str:
    batch_id, provider = _batch(run), _provider(run)

    def read() -> tuple[int, str] | None:
        found = provider.read_payout(batch_id)
        return (found.amount, found.destination) if found and found.destination else None

    is_same = run.wait_for("the payout's item", read) == (run.amount, BUYER["email"])
    expect(is_same, "The batch has another amount or recipient.")
    return f"Sent as {batch_id}."


@suite.probe(Feature.PAYOUTS, "A repeated `sender_batch_id` is rejected with a link to its batch.")
def payout_repeat(run: Run) -> str:
    first = _batch(run)
    second = _send(run, "payout_repeat", _provider(run).repeat_payout, _request(run))
    expect(second["reference"] == first, "The response does not name the first batch.")
    return "PayPal named the first batch."


@suite.probe(
    Feature.PAYOUTS, "A payout with a known `PayPal-Request-Id` and another body is not paid."
)
def payout_key(run: Run) -> str:
    first, request = _batch(run), _request(run)
    request = replace(request, operation_id=f"{request.operation_id}_2")
    second = _send(run, "payout_key", _provider(run).send_payout, request)
    expect(second["reference"] in ("", first), "A retry after a restore could pay twice.")
    if second["returned"] != first and "DUPLICATE" not in second["issue"]:
        raise NotCheckable(f"The request may have failed for another reason. {second['message']}")
    return "PayPal created no second batch."


@suite.probe(Feature.PAYOUTS, "The app's webhook history lists a payout's batch.", Stage.LATE)
def payout_listed(run: Run) -> str:
    batch_id, begin = _batch(run), run.row.started_at - CLOCK_SLACK
    with calling(run) as client:

        def is_listed() -> bool:
            listed = payout_history.listed(client, begin, timezone.now() + CLOCK_SLACK)
            return batch_id in map(batches.id_of, listed)

        run.wait_for("a subscribed PAYMENT.PAYOUTSBATCH event", is_listed)
    return f"{batch_id} is listed."


suite.not_checkable(
    "payout_history",
    Feature.PAYOUTS,
    "The webhook history keeps a batch's events for 29 days.",
    "The check does not wait that long.",
)
suite.not_checkable(
    "payout_phone",
    Feature.PAYOUTS,
    "Payouts accepts phone numbers with a leading `+`.",
    "The sandbox has no phone recipients.",
)
suite.not_checkable(
    "payout_rejection",
    Feature.PAYOUTS,
    "A 400 or 422 creates no batch, and a `DENIED` or `CANCELED` batch is never paid.",
    "A forced sandbox error shows its format, but not its effect.",
)


def _provider(run: Run) -> PayPalPayouts:
    return PayPalPayouts(cast("PayPalHandler", run.handler))


def _request(run: Run) -> PayoutRequest:
    sender_id = run.remember("payout_id", lambda: f"check_{secrets.token_hex(12)}")
    return PayoutRequest(
        operation_id=sender_id,
        handler_key=sender_id,
        destination=BUYER["email"],
        amount=run.amount,
        currency=run.currency,
        reference="Sarvex provider check",
        metadata={"sarvex_merchant": run.merchant.id},
        begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
    )


def _batch(run: Run) -> str:
    result = _send(run, "payout", _provider(run).send_payout, _request(run))
    if not result["reference"]:
        raise NotCheckable(result["message"])
    return str(result["reference"])


def _send(
    run: Run, name: str, send: Callable[[PayoutRequest], Outcome], request: PayoutRequest
) -> dict[str, Any]:
    """Send a request once, and return a summary of its definite response."""

    def send_and_summarise() -> dict[str, Any]:
        outcome, last = send(request), run.exchanges[-1]
        return {
            "reference": outcome.reference,
            "returned": batches.id_of(last.json),
            "issue": text(outcome.response, "issue"),
            "message": describe(outcome),
            "misconfigured": outcome.misconfigured,
            "is_definite": bool(outcome.reference) or last.status in (200, 201, 400, 409, 422),
        }

    result: dict[str, Any] = run.once(name, send_and_summarise)
    if result["misconfigured"]:
        raise NotEnabled(result["message"])
    if not result["is_definite"]:
        raise NotCheckable(result["message"])
    return result
