"""PayPal Payouts. The operation id is the `sender_batch_id`, which PayPal pays once in 30 days."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from orders.handlers.base import (
    NO_SUCH_ID,
    OTHER_PAYMENT,
    PROVIDER,
    Outcome,
    ProviderUnreadable,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import PayoutProvider, PayoutRequest, PayoutState, ProviderPayout
from orders.handlers.paypal import (
    batches,
    custom_ids,
    errors,
    payout_errors,
    payout_history,
    recipients,
)
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.handler import PayPalHandler
from orders.handlers.paypal.money import AMOUNTS

NOT_SEARCHABLE = Outcome(
    result=Result.UNKNOWN,
    code="not_searchable",
    message="PayPal cannot search for a payout whose response was lost.",
)
NO_SUCH_BATCH = Outcome(
    result=Result.UNKNOWN,
    code=NO_SUCH_ID,
    message="PayPal cannot find the payout batch with the merchant's current credentials.",
)
OTHER_BATCH = Outcome(
    result=Result.UNKNOWN,
    code=OTHER_PAYMENT,
    message="The PayPal payout batch belongs to another request.",
)
PENDING = Outcome(
    result=Result.UNKNOWN,
    code="payout_pending",
    message="PayPal has not completed the payout yet.",
    waiting_for=PROVIDER,
    pending_reason="pending",
)


class PayPalPayouts(PayoutProvider):
    """Pays PayPal recipients from the merchant's balance. `PayoutProvider` documents the API."""

    amounts = AMOUNTS
    repeat_window = timedelta(days=29)

    def __init__(self, handler: PayPalHandler) -> None:
        self._client = handler.client
        self._merchant_id = handler.merchant_id

    @staticmethod
    def clean_destination(destination: str) -> str:
        return recipients.clean(destination)

    def send_payout(self, request: PayoutRequest) -> Outcome:
        try:
            with send_deadline(request.begin_within):
                batch = self._client.post_money(
                    batches.PATH, request.handler_key, _body(request)
                ).body
        except PayPalError as error:
            if first := payout_errors.linked_batch(error):
                outcome = self._outcome(first, request.operation_id, request.destination)
                # Keep the id even if the batch is unreadable now: nothing else can find it.
                return outcome if outcome is OTHER_BATCH else replace(outcome, reference=first)
            return payout_errors.outcome_of(error)
        if not batches.id_of(batch) or batches.sender_id_of(batch) != request.operation_id:
            return errors.unreadable().outcome
        # The response lists no item, so only a later read can tell the result.
        evidence = {"object": "payout_batch", "id": batches.id_of(batch)}
        return replace(PENDING, reference=batches.id_of(batch), response=evidence)

    def repeat_payout(self, request: PayoutRequest) -> Outcome:
        # Under the same key PayPal could replay a stored error. The batch id prevents a duplicate.
        outcome = self.send_payout(replace(request, handler_key=""))
        if outcome.reference:
            return outcome
        return Outcome(
            result=Result.UNKNOWN,
            code=outcome.code,
            message=outcome.message,
            response=outcome.response,
        )

    def look_up_payout(self, request: LookUpRequest) -> Outcome:
        if not request.reference:
            return NOT_SEARCHABLE
        destination = request.details.get("destination", "")
        return self._outcome(request.reference, request.operation_id, destination)

    def read_payout(self, reference: str) -> ProviderPayout | None:
        try:
            return batches.parse(batches.read(self._client, reference), self._merchant_id)
        except PayPalError:
            return None

    def payouts_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayout]:
        try:
            for batch_id in payout_history.batch_ids(self._client, begin, end):
                yield batches.parse(batches.read(self._client, batch_id), self._merchant_id)
        except PayPalError as error:
            raise ProviderUnreadable(str(error)) from error

    def _outcome(self, batch_id: str, operation_id: str, destination: str) -> Outcome:
        """Read a batch, and return its outcome if it is this operation's."""
        try:
            batch = batches.read(self._client, batch_id)
            if batches.sender_id_of(batch) != operation_id:
                return OTHER_BATCH
            payout = batches.parse(batch, self._merchant_id)
        except PayPalError as error:
            return NO_SUCH_BATCH if error.is_not_found else errors.unknown(error)
        # A batch lists no recipient before it is processed, and PayPal may shorten a phone number.
        is_comparable = destination and recipients.type_of(destination) != "PHONE"
        if is_comparable and payout.destination not in ("", destination):
            return OTHER_BATCH
        return _outcome_of(payout)


def _body(request: PayoutRequest) -> dict[str, Any]:
    value = AMOUNTS.to_text(request.amount, request.currency)
    item = {
        "recipient_type": recipients.type_of(request.destination),
        "receiver": request.destination,
        "amount": {"currency": request.currency.upper(), "value": value},
        "note": " ".join(request.reference.split()),  # PayPal allows no line breaks
        "sender_item_id": custom_ids.encode_item_id(request.metadata),
    }
    return {"sender_batch_header": {"sender_batch_id": request.operation_id}, "items": [item]}


def _outcome_of(payout: ProviderPayout) -> Outcome:
    if payout.state is PayoutState.PAID:
        outcome = Outcome(result=Result.SUCCEEDED)
    elif payout.state is PayoutState.FAILED:
        outcome = Outcome(
            result=Result.DECLINED,
            code="payout_failed",
            decline_code=payout.code,
            message=f"PayPal did not pay the recipient ({payout.code}).",
        )
    else:
        outcome = replace(PENDING, pending_reason=payout.code)
    return replace(
        outcome,
        reference=payout.reference,
        amount=payout.amount,
        currency=payout.currency,
        response={"object": "payout_batch", "id": payout.reference, "status": payout.state.value},
    )
