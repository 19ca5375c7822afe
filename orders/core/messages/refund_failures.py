"""Explain why a refund failed. For merchants and staff: a reason can mention their balance."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import datetime

from orders.core.messages.operation_messages import failure_cause
from orders.handlers.base import AMOUNT_NOT_ALLOWED
from orders.models import ExternalMovement, Operation

NO_REASON = "The payment provider gave no reason."
DECLINED = "The buyer's bank declined the refund."
CANCELLED = "The refund was cancelled at the payment provider."
# Stripe's `failure_reason`, and Braintree's transaction statuses.
REASONS = {
    "lost_or_stolen_card": "The card was reported lost or stolen.",
    "expired_or_canceled_card": "The card has expired or was cancelled.",
    "charge_for_pending_refund_disputed": "The buyer disputed the payment during the refund.",
    "insufficient_funds": "Your balance at the payment provider did not cover the refund.",
    "declined": DECLINED,
    "processor_declined": DECLINED,
    "settlement_declined": DECLINED,
    "gateway_rejected": "The payment provider rejected the refund.",
    "merchant_request": "The refund was cancelled at the merchant's request.",
    "refund_canceled": CANCELLED,
    "voided": CANCELLED,
}
UNINFORMATIVE = ("", "unknown", "failed")


def explain(reason: str) -> str:
    """Return a sentence for a provider's failure code or text."""
    if reason in UNINFORMATIVE:
        return NO_REASON
    if reason in REASONS:
        return REASONS[reason]
    text = reason.replace("_", " ") if re.fullmatch(r"\w+", reason) else reason.rstrip(". ")
    return f"The payment provider reported: {text}."


def failure_reason(refund: Operation | ExternalMovement) -> str:
    """Return why a refund failed, at once or after it had succeeded."""
    if isinstance(refund, ExternalMovement):
        return explain(refund.failure_reason)
    if refund.reversed_at is not None:
        return explain(refund.reversal_reason)
    code = refund.decline_code
    if code in REASONS or code == "unknown":
        return explain(code)
    if refund.error_code == "not_sent" and not refund.pending_reason:
        return failure_cause(refund) or "The refund did not reach the payment provider."
    return refund.error_message or explain(code)


def latest_failures(operations: Mapping[str, Sequence[Operation]]) -> dict[str, str]:
    """Return why each order's latest failed refund failed, given its operations by order id."""
    if not operations:
        return {}
    failures: list[tuple[datetime, str, str]] = [
        (row.reversed_at or row.settled_at or row.created_at, order_id, failure_reason(row))
        for order_id, rows in operations.items()
        for row in rows
        if row.type == Operation.Type.REFUND
        and (row.reversed_at or (row.status == Operation.Status.FAILED and not row.contradicted_by))
        and row.error_code != AMOUNT_NOT_ALLOWED
    ]
    external = ExternalMovement.objects.filter(
        order__in=list(operations), operation=None, status=ExternalMovement.Status.FAILED
    )
    failures += [(row.updated_at, row.order_id, failure_reason(row)) for row in external]
    return {order_id: reason for _, order_id, reason in sorted(failures)}
