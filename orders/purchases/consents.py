"""The consent that a charge gave or relied on, as it stood at the time of that charge."""

from __future__ import annotations

from django.db.models import QuerySet

from orders.core.spending.limit_history import limit_at
from orders.models import Consent, Mail, Operation


def consents() -> QuerySet[Consent]:
    """Return all consents with their buyers and mandates, newest first."""
    rows = Consent.objects.select_related("connection__buyer", "mandate")
    return rows.order_by("-given_at", "-id")


def consent_of(charge: Operation) -> Consent | None:
    consent_id = charge.handler_request.get("consent")
    return consents().filter(id=consent_id).first() if consent_id else None


def limit_for(charge: Operation, consent: Consent) -> int | None:
    """Return the monthly limit when a saved method was charged. It can be below the consent's."""
    if consent.mandate is None or not charge.is_budget_purchase:
        return None
    return limit_at(consent.mandate, "max_per_month", charge.created_at)


def first_payment(consent: Consent) -> Operation | None:
    """Return the charge with which the buyer saved the method."""
    return consent.charges().filter(status=Operation.Status.SUCCEEDED).order_by("id").first()


def notices_of(charge: Operation, consent: Consent) -> list[Mail]:
    """Return the buyer's emails about the budget and this charge, oldest first."""
    mails = Mail.objects.filter(checkout=consent.checkout_id, kind=Mail.Kind.BUDGET_GRANTED)
    if charge.uses_saved_method:
        mails |= Mail.objects.filter(checkout=charge.checkout_id, kind=Mail.Kind.BUDGET_PURCHASE)
    return list(mails.order_by("created_at", "id"))
