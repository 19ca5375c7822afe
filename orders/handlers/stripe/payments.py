"""Read and list Stripe payments with their refunds and disputes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import stripe
import structlog

from orders.base.lost_orders import OrderRecord
from orders.handlers.base import ProviderPayment, Reversal
from orders.handlers.stripe import sealed_carts
from orders.handlers.stripe.challenges import is_provisional
from orders.handlers.stripe.documents import (
    charged_method_of,
    id_of,
    metadata_value,
    nested,
    operation_of,
    optional_text,
    optional_timestamp,
    request_digest_of,
    trace_reference_of,
)
from orders.handlers.stripe.errors import missing_permissions
from orders.handlers.stripe.events import DISPUTE_STATUSES, REFUND_STATUSES, payment_of
from orders.handlers.stripe.lists import Listing, wrap_read_errors
from orders.handlers.stripe.look_ups import read_intent
from orders.handlers.stripe.partial_captures import real_refunds, released_amount, split_refunds
from orders.handlers.stripe.radar import fraud_warning

log = structlog.get_logger(__name__)

UNDECIDED = frozenset({"processing", "requires_action"})
EXPIRY_REASONS = ("automatic", "expired")  # of a PaymentIntent's `cancellation_reason`

# Stripe's lists cannot be filtered by update time, so later changes are found through events, which
# Stripe keeps for 30 days.
AUTHORIZATION_ENDED = ["charge.captured", "charge.expired", "payment_intent.canceled"]
REVERSAL_CHANGED = [
    "refund.updated",
    "refund.failed",
    "charge.refund.updated",
    "charge.dispute.updated",
    "charge.dispute.closed",
    "charge.dispute.funds_withdrawn",
    "charge.dispute.funds_reinstated",
]


def read_payment(client: stripe.StripeClient, reference: str) -> ProviderPayment | None:
    """Return a payment's current state, or None if a request fails."""
    try:
        intent, _ = read_intent(client, reference, expand=["latest_charge"])
        status = _status(intent)
        # Stripe can list a released authorisation as a refund, although no money was returned.
        real, releases = split_refunds(client, intent) if status == "captured" else ([], ())
        refunds = [_refund(refund) for refund in real]
        listed_disputes = Listing(client, "/v1/disputes", payment_intent=reference)
        disputes = [_dispute(dispute) for dispute in listed_disputes]
        return replace(
            _payment(intent, refunds),
            reversals=(*refunds, *disputes),
            omitted_refunds=releases,
            fraud_warning=fraud_warning(client, intent),
        )
    except stripe.StripeError as error:
        log.warning(
            "stripe_payment_not_read",
            payment=reference,
            status=error.http_status,
            code=error.code,
            permissions=missing_permissions(error),
        )
    except Exception:
        log.exception("stripe_answer_unreadable", payment=reference)
    return None


def read_order_record(client: stripe.StripeClient, reference: str) -> OrderRecord:
    """Raises `ProviderUnreadable`."""
    with wrap_read_errors():
        intent, _ = read_intent(client, reference, expand=["latest_charge"])
    shipping = nested(intent, "shipping")
    billing = nested(nested(intent, "latest_charge"), "billing_details")
    recipient = {name: shipping.get(name) for name in ("name", "phone")}
    return OrderRecord(
        description=optional_text(intent.get("description")) or "",
        sealed_cart=sealed_carts.from_metadata(nested(intent, "metadata")),
        has_payer_email=bool(billing.get("email")),
        shipping=nested(shipping, "address") | recipient,
    )


def payments_made(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[ProviderPayment]:
    """Yield the PaymentIntents created in [begin, end), newest first.

    Raises `ProviderUnreadable` if the list is incomplete.
    """
    with wrap_read_errors():
        created = {"gte": int(begin.timestamp()), "lt": int(end.timestamp())}
        for intent in Listing(
            client, "/v1/payment_intents", created=created, expand=["data.latest_charge"]
        ):
            has_refunds = nested(intent, "latest_charge").get("amount_refunded")
            is_ambiguous = has_refunds and released_amount(intent)
            yield _payment(intent, _refunds(client, intent) if is_ambiguous else [])


def payments_reversed(client: stripe.StripeClient, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield the PaymentIntent id of each refund or dispute created or updated in the period.

    Raises `ProviderUnreadable` if a list is incomplete.
    """
    created = {"gte": int(begin.timestamp()), "lt": int(end.timestamp())}
    with wrap_read_errors():
        for refund in Listing(client, "/v1/refunds", created=created):
            yield id_of(refund.get("payment_intent"))
        for dispute in Listing(client, "/v1/disputes", created=created):
            yield id_of(dispute.get("payment_intent"))
        yield from _payments_in_events(client, REVERSAL_CHANGED, created)


def reservations_ended(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[str]:
    """Yield the ids of PaymentIntents whose authorisation was captured or released in the period.

    Raises `ProviderUnreadable` if the list is incomplete.
    """
    created = {"gte": int(begin.timestamp()), "lt": int(end.timestamp())}
    with wrap_read_errors():
        yield from _payments_in_events(client, AUTHORIZATION_ENDED, created)


def _payments_in_events(
    client: stripe.StripeClient, types: list[str], created: dict[str, int]
) -> Iterator[str]:
    """Yield the payment ids of matching events; none if a restricted key cannot read events."""
    events = Listing(client, "/v1/events", types=types, created=created)
    try:
        for event in events:
            yield payment_of(nested(event.get("data"), "object"))
    except stripe.PermissionError as error:
        log.warning("stripe_events_forbidden", permissions=missing_permissions(error))


def _refunds(client: stripe.StripeClient, intent: dict[str, Any]) -> list[Reversal]:
    return [_refund(refund) for refund in real_refunds(client, intent)]


def _refunded_amount(intent: dict[str, Any], refunds: list[Reversal]) -> int:
    """Stripe's `amount_refunded` can include a released authorisation, or part of one."""
    if released_amount(intent):
        return sum(refund.amount for refund in refunds if refund.status != "failed")
    charge = nested(intent, "latest_charge")
    return int(charge.get("amount_refunded") or 0) if charge.get("captured") else 0


def _payment(intent: dict[str, Any], refunds: list[Reversal]) -> ProviderPayment:
    return ProviderPayment(
        reference=str(intent["id"]),
        status=_status(intent),
        amount=int(intent["amount"]),
        captured_amount=int(intent.get("amount_received") or 0),
        currency=str(intent["currency"]),
        operation_id=operation_of(intent),
        made_at=datetime.fromtimestamp(int(intent["created"]), UTC),
        merchant_id=str(nested(intent, "metadata").get("sarvex_merchant") or ""),
        checkout_id=metadata_value(intent, "checkout"),
        order_id=metadata_value(intent, "order"),
        request_digits=request_digest_of(intent),
        shop_order_digits=metadata_value(intent, "shop_order"),
        is_undecided=intent.get("status") in UNDECIDED or is_provisional(intent),
        refunded_amount=_refunded_amount(intent, refunds),
        has_expired=intent.get("cancellation_reason") in EXPIRY_REASONS,
        payment_method=charged_method_of(intent),
    )


def _status(intent: dict[str, Any]) -> str:
    """A cancelled intent counts as voided only if it had been authorised."""
    status = intent.get("status")
    if status == "succeeded":
        return "captured"
    if status == "requires_capture" and not is_provisional(intent):
        return "authorized"
    was_authorized = nested(intent, "latest_charge").get("paid") is True
    return "voided" if status == "canceled" and was_authorized else "other"


def _refund(refund: dict[str, Any]) -> Reversal:
    created = refund.get("created")
    is_pending = refund.get("status") == "pending"
    pending_reason = optional_text(refund.get("pending_reason")) if is_pending else None
    return Reversal(
        kind="refund",
        reference=str(refund["id"]),
        amount=int(refund["amount"]),
        currency=str(refund["currency"]),
        # An unrecognised status is not treated as final.
        status=REFUND_STATUSES.get(str(refund.get("status")), "pending"),
        operation_id=operation_of(refund),
        request_digits=metadata_value(refund, "request"),
        reason=str(refund.get("reason") or ""),
        trace_reference=trace_reference_of(refund),
        pending_reason=pending_reason or "",
        failure_reason=optional_text(refund.get("failure_reason"))
        or ("refund_canceled" if refund.get("status") == "canceled" else ""),
        created_at=datetime.fromtimestamp(created, UTC) if isinstance(created, int) else None,
    )


def _dispute(dispute: dict[str, Any]) -> Reversal:
    created = optional_timestamp(dispute.get("created"))
    return Reversal(
        kind="dispute",
        reference=str(dispute["id"]),
        amount=int(dispute["amount"]),
        currency=str(dispute["currency"]),
        status=_dispute_status(dispute),
        reason=str(dispute.get("reason") or ""),
        answer_due_at=_evidence_due_at(dispute),
        is_under_review=str(dispute.get("status")).endswith("under_review"),
        allows_refund=dispute.get("is_charge_refundable") is True,
        created_at=datetime.fromtimestamp(created, UTC) if created else None,
    )


def _evidence_due_at(dispute: dict[str, Any]) -> datetime | None:
    """Return the evidence deadline, or None if the dispute needs no response."""
    due_by = optional_timestamp(nested(dispute, "evidence_details").get("due_by"))
    needs_response = str(dispute.get("status")).endswith("needs_response")
    return datetime.fromtimestamp(due_by, UTC) if needs_response and due_by else None


def _dispute_status(dispute: dict[str, Any]) -> str:
    """Return a dispute's status. A `prevented` dispute is lost if it reduced the balance."""
    status = str(dispute.get("status"))
    if status == "prevented":
        transactions = dispute.get("balance_transactions") or []
        return (
            "lost" if sum(int(transaction["amount"]) for transaction in transactions) < 0 else "won"
        )
    # An unrecognised status is not treated as won.
    return DISPUTE_STATUSES.get(status, "open")
