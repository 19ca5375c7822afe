"""The sentence on an order's page about the budget that its payment granted."""

from __future__ import annotations

from django.utils.translation import gettext as _

from orders.base.actor_names import connection_id_of, is_guest
from orders.currencies import local_amount
from orders.models import Consent, Mandate, Order


def budget_confirmation(order: Order) -> str:
    """Omit the payment method and any reason for a pause: anyone with the link can read this."""
    if not (connection_id_of(order.actor) or is_guest(order.actor)):
        return ""
    consents = Consent.objects.filter(checkout=order.checkout_id, saved_by="")
    consent = next((row for row in consents if row.charges().filter(order=order).exists()), None)
    if consent is None:
        return ""
    limit = local_amount(consent.max_per_month, consent.currency)
    values = {"assistant": consent.connection.label, "limit": limit}
    granted = _("You gave %(assistant)s a budget of %(limit)s a month.") % values
    return f"{granted} {_status(consent)}"


def _status(consent: Consent) -> str:
    if consent.is_pending:
        return _("It starts once your payment method is saved.")
    if consent.mandate is None:
        return _("It did not start. You can set it again when you next pay.")
    if consent.ended_at:
        return _("It has since been replaced or cancelled.")
    if consent.mandate.status == Mandate.Status.SUSPENDED:
        return _("It is paused.")
    return _("This order does not count towards it.")
