"""Buyers' consents, as shown on purchase and mandate pages."""

from __future__ import annotations

from dataclasses import dataclass

from django.utils.html import format_html

from orders.core.messages.operation_messages import payment_method_name
from orders.core.messages.wording import provider_name
from orders.currencies import format_amount
from orders.models import CheckoutSession, Consent, Mail, Mandate, Operation
from orders.purchases.consents import consent_of, consents, limit_for, notices_of
from orders.ui.spending.mandate_terms import SummaryRows
from orders.ui.viewer import Viewer

MAX_CONSENTS = 50
NOTICES = {
    Mail.Status.QUEUED: "Queued",
    Mail.Status.SENDING: "Being sent",
    Mail.Status.SENT: "Sent",
    Mail.Status.REFUSED: "Not sent",
    Mail.Status.UNKNOWN: "May have been sent",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ShownConsent:
    """A consent without the provider's IDs, with which a key holder could charge the method."""

    summary: str = ""
    wording: str
    facts: SummaryRows


def consent_of_purchase(checkout: CheckoutSession, viewer: Viewer) -> list[ShownConsent]:
    """Return the consent of the purchase's successful payment, or else of its last attempt."""
    charges = list(checkout.operations.filter(type=Operation.Type.CHARGE).order_by("-id"))
    charges.sort(key=lambda charge: charge.status != Operation.Status.SUCCEEDED)
    consent = consent_of(charges[0]) if charges else None
    if consent is None:
        return []
    charge, rows = charges[0], _facts(consent, viewer, on_page_of=checkout.id)
    summary = "The buyer was signed in, and gave this consent with the payment."
    if charge.is_budget_purchase:
        summary = "The assistant used the buyer's saved payment method under this consent."
        if limit := limit_for(charge, consent):
            rows.append(("Limit at this payment", _monthly(limit, consent)))
        if charge.status == Operation.Status.SUCCEEDED:
            rows.append(("Email about this purchase", _notice(charge, consent)))
    elif charge.uses_saved_method:
        summary = "The buyer was signed in, and approved this payment with the saved method."
    return [ShownConsent(summary=summary, wording=consent.wording, facts=rows)]


def consents_of_mandate(mandate: Mandate, viewer: Viewer) -> list[ShownConsent]:
    """Return a budget's consents, newest first."""
    rows = consents().filter(mandate=mandate)[:MAX_CONSENTS] if mandate.owner_id else []
    return [ShownConsent(wording=row.wording, facts=_facts(row, viewer)) for row in rows]


def _facts(consent: Consent, viewer: Viewer, *, on_page_of: str = "") -> SummaryRows:
    email = consent.connection.buyer.email
    given: str = viewer.clock.exact(consent.given_at)
    if consent.checkout_id != on_page_of:
        url = viewer.url("purchase", purchase_id=consent.checkout_id)
        given = format_html('{} · <a href="{}">First payment</a>', given, url)
    return [
        ("Buyer", f"{email} (verified)" if email else "Erased"),
        ("Assistant", consent.connection.label),
        ("Given", given),
        ("IP address", consent.ip_address or ("Not known" if email else "Erased")),
        ("Agreed limit", _monthly(consent.max_per_month, consent)),
        ("Payment method", _method(consent)),
        ("Status", _status(consent, viewer)),
    ]


def _monthly(limit: int, consent: Consent) -> str:
    return f"{format_amount(limit, consent.currency)} a month"


def _status(consent: Consent, viewer: Viewer) -> str:
    if consent.ended_at:
        outcome = "" if consent.mandate_id else ", without becoming a budget"
        return format_html("Ended {}{}", viewer.clock.exact(consent.ended_at), outcome)
    if consent.mandate is None:
        return "No budget yet. It needs a successful payment and a saved method."
    is_suspended = consent.mandate.status == Mandate.Status.SUSPENDED
    return "In force, but the budget is suspended" if is_suspended else "In force"


def _method(consent: Consent) -> str:
    provider = provider_name(consent.handler)
    if not consent.token:
        return f"{provider} has not reported a saved method"
    name = payment_method_name(consent.payment_method) or "A method"
    if consent.ended_at is None:
        return f"{name}, saved at {provider}"
    if consent.removed_at is None:
        return f"{name}, queued for removal at {provider}"
    in_use = consent.connection.buyer.connections.filter(
        consents__token=consent.token, consents__removed_at=None
    )
    if in_use.exists():
        return f"{name}, still saved at {provider} for another consent"
    return f"{name}, removed at {provider}"


def _notice(charge: Operation, consent: Consent) -> str:
    mails = [mail for mail in notices_of(charge, consent) if mail.kind == Mail.Kind.BUDGET_PURCHASE]
    return NOTICES[Mail.Status(mails[-1].status)] if mails else "No record"
