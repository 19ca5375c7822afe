"""The sentence on an order's page about the budget that its payment granted."""

from __future__ import annotations

from orders.base.actor_names import connection_id_of, is_guest
from orders.currencies import format_amount
from orders.models import Consent, Mandate, Order


def budget_confirmation(order: Order) -> str:
    """Omit the payment method and any reason for a pause: anyone with the link can read this."""
    if not (connection_id_of(order.actor) or is_guest(order.actor)):
        return ""
    consents = Consent.objects.filter(checkout=order.checkout_id)
    consent = next((row for row in consents if row.charges().filter(order=order).exists()), None)
    if consent is None:
        return ""
    limit = format_amount(consent.max_per_month, consent.currency)
    return f"You gave {consent.connection.label} a budget of {limit} a month. {_status(consent)}"


def _status(consent: Consent) -> str:
    if consent.is_pending:
        return "It starts once your payment method is saved."
    if consent.mandate is None:
        return "It did not start. You can set it again when you next pay."
    if consent.ended_at:
        return "It has since been replaced or cancelled."
    if consent.mandate.status == Mandate.Status.SUSPENDED:
        return "It is paused."
    return "This order does not count towards it."
