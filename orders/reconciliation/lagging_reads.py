"""Detect stale provider reads that do not yet reflect a webhook event."""

from __future__ import annotations

from orders.handlers.base import ProviderEventData, ProviderPayment

# How far a refund or dispute has progressed. A refund can fail after it has succeeded.
PROGRESS = {"pending": 0, "succeeded": 1, "failed": 2, "inquiry": 0, "open": 1, "won": 2, "lost": 2}


class StaleRead(Exception):
    """The provider's API does not show the event's refund or dispute yet."""


def require_reversal(event_data: ProviderEventData, payment: ProviderPayment) -> None:
    """Raise `StaleRead` unless the payment has the event's reversal, at least as far advanced."""
    # A provider can call the release of an authorisation a refund.
    if event_data.reversal_status not in PROGRESS or payment.status == "voided":
        return
    if event_data.reference in payment.omitted_refunds:
        return
    is_unnamed = event_data.reference == event_data.payment  # Adyen's later stages name no dispute
    if not any(
        (reversal.reference == event_data.reference or (is_unnamed and reversal.kind == "dispute"))
        and PROGRESS.get(reversal.status, 0) >= PROGRESS[event_data.reversal_status]
        for reversal in payment.reversals
    ):
        raise StaleRead("The provider's API does not show this change.")
