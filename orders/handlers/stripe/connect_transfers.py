"""Create, find and list Stripe transfers."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import stripe
import structlog

from orders.base.id_formats import OPERATION_ID
from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    NO_SUCH_ID,
    Outcome,
    ProviderUnreadable,
    Result,
    misconfigured,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import PayoutRequest, PayoutState, ProviderPayout
from orders.handlers.stripe.documents import (
    absent,
    declined,
    error_message,
    id_of,
    is_made_by,
    metadata_value,
    nested,
    operation_of,
    wrong_object,
)
from orders.handlers.stripe.errors import missing_permissions, query, sending
from orders.handlers.stripe.lists import Listing, wrap_read_errors
from orders.handlers.stripe.rejections import AMOUNT_CODES

log = structlog.get_logger(__name__)

SETUP_CODES = frozenset({"parameter_unknown", "platform_account_required"})
SETUP_MESSAGE = re.compile(
    r"unknown parameter|API version|signed up for Connect|platform needs approval|Accounts v1",
    re.IGNORECASE,
)
OTHER_TRANSFER = "Stripe's response is about a different transfer."


def send(client: stripe.StripeClient, request: PayoutRequest) -> Outcome:
    """Create a transfer in a transfer group of its own, by which `look_up` finds it."""
    with send_deadline(request.begin_within), sending(rejection) as attempt:
        transfer = client.v1.transfers.create(
            params={
                "amount": request.amount,
                "currency": request.currency,
                "destination": request.destination,
                "description": request.reference,
                "transfer_group": request.operation_id,
                "metadata": request.metadata,
            },
            options={"idempotency_key": request.handler_key},
        ).to_dict()
        attempt.outcome = _outcome(transfer, request.operation_id, request.destination)
    return attempt.outcome


def rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Classify a rejected Connect request as a setup error or a decline. Neither had an effect."""
    if error.get("code") in SETUP_CODES or SETUP_MESSAGE.search(str(error.get("message"))):
        message = f"Stripe rejected the request: {error_message(error)}"
        return misconfigured(message, facts["response"])
    if error.get("code") in AMOUNT_CODES:
        return declined({**error, "code": AMOUNT_NOT_ALLOWED}, facts)
    return declined(error, facts)


def look_up(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Retrieve the transfer by id when it is known, else list the operation's transfer group."""
    destination = request.details["destination"]

    def fetch_outcome() -> Outcome:
        if request.reference:
            transfer = _retrieve(client, request.reference)
            return _outcome(transfer, request.operation_id, destination)
        listing = Listing(client, "/v1/transfers", transfer_group=request.operation_id)
        group = list(listing)
        if not group:
            return absent("the transfer", at=listing.began_at)
        # Metadata can be edited in the Dashboard, so the oldest of the group is the fallback.
        own = (transfer for transfer in group if is_made_by(transfer, request.operation_id))
        return _outcome(next(own, group[-1]), request.operation_id, destination)

    outcome = query(fetch_outcome)
    if outcome.code == "resource_missing":
        message = f"Stripe cannot find {request.reference} with the merchant's current key."
        return Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)
    return outcome


def read(client: stripe.StripeClient, reference: str) -> ProviderPayout | None:
    """Return a transfer's current state, or None if it is unreadable."""
    try:
        with wrap_read_errors():
            return _payout(_retrieve(client, reference))
    except ProviderUnreadable:
        return None


def created(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[ProviderPayout]:
    """Yield the transfers created in a period, newest first."""
    with wrap_read_errors():
        yield from map(_payout, Listing(client, "/v1/transfers", created=_period(begin, end)))


def reversed_in(client: stripe.StripeClient, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield the transfers reversed in a period; none if a restricted key may not read events."""
    events = Listing(client, "/v1/events", types=["transfer.reversed"], created=_period(begin, end))
    with wrap_read_errors():
        try:
            for event in events:
                yield id_of(nested(event.get("data"), "object"))
        except stripe.PermissionError as error:
            log.warning("stripe_events_forbidden", permissions=missing_permissions(error))


def _period(begin: datetime, end: datetime) -> dict[str, int]:
    return {"gte": int(begin.timestamp()), "lt": int(end.timestamp())}


def _retrieve(client: stripe.StripeClient, reference: str) -> dict[str, Any]:
    transfer = client.v1.transfers.retrieve(reference).to_dict()
    if id_of(transfer) != reference:
        raise ValueError(OTHER_TRANSFER)
    return transfer


def _outcome(transfer: dict[str, Any], operation_id: str, destination: str) -> Outcome:
    """A transfer has no status: one that exists was paid, even if it was reversed later."""
    payout = _payout(transfer)
    if (payout.operation_id, payout.destination) != (operation_id, destination):
        return wrong_object(OTHER_TRANSFER)
    return Outcome(
        result=Result.SUCCEEDED,
        reference=payout.reference,
        amount=payout.amount,
        currency=payout.currency,
        response={
            name: transfer.get(name) for name in ("id", "amount", "amount_reversed", "currency")
        },
    )


def _payout(transfer: dict[str, Any]) -> ProviderPayout:
    if transfer.get("object") != "transfer" or not id_of(transfer):
        raise ValueError("Stripe's response is not a transfer.")
    currency, group = str(transfer["currency"]), str(transfer.get("transfer_group") or "")
    return ProviderPayout(
        reference=id_of(transfer),
        state=PayoutState.PAID,
        amount=int(transfer["amount"]),
        currency=currency,
        returned_amount=int(transfer["amount_reversed"]),
        destination=id_of(transfer.get("destination")),
        operation_id=operation_of(transfer) or (group if OPERATION_ID.fullmatch(group) else ""),
        merchant_id=metadata_value(transfer, "merchant"),
        reference_digest=metadata_value(transfer, "payout_reference"),
        note=str(transfer.get("description") or ""),
        created_at=datetime.fromtimestamp(int(transfer["created"]), UTC),
    )
