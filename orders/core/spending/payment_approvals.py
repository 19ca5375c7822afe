"""Whether and until when the payment of a confirmation intent can be approved."""

from __future__ import annotations

from datetime import datetime

from orders.core.rules.mandate_rules import why_unusable
from orders.models import CheckoutSession, ConfirmationIntent, Mandate
from orders.models.confirmations import PAYMENT_LIFETIME


def checkout_of(intent: ConfirmationIntent) -> CheckoutSession | None:
    if intent.action != ConfirmationIntent.Action.PURCHASE:
        return None
    return CheckoutSession.objects.get(id=intent.body["checkout"])


def deadline_of(intent: ConfirmationIntent, *, now: datetime) -> datetime:
    """Return the time a day from now, or the earlier expiry of the mandate or checkout."""
    rows = Mandate.objects.get(id=intent.subject), checkout_of(intent)
    return min(
        [now + PAYMENT_LIFETIME, *(row.expires_at for row in rows if row and row.expires_at)]
    )


def why_not_payable(intent: ConfirmationIntent, *, now: datetime) -> str:
    """Return why an approval would have no effect, or "". The payment checks everything again."""
    if not intent.is_payment:
        return ""
    if checkout := checkout_of(intent):
        if checkout.version != intent.body["version"]:
            return "The checkout has changed since this request."
        if (status := checkout.status_at(now)) != CheckoutSession.Status.OPEN:
            return f"The checkout is {status}."
    error = why_unusable(Mandate.objects.get(id=intent.subject), now=now)
    return error.reason if error else ""
