"""The part of a purchase's evidence that shows the buyer's consent to a saved method."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from orders.base.json_documents import time_text
from orders.models import Consent, Mail, Operation
from orders.purchases.consents import consent_of, first_payment, limit_for, notices_of


def consent_evidence(charge: Operation | None) -> dict[str, Any] | None:
    """Return the consent that the charge gave or relied on, without the provider's IDs for it."""
    consent = consent_of(charge) if charge else None
    if charge is None or consent is None:
        return None
    connection = consent.connection
    return {
        "id": consent.id,
        "used_saved_method": charge.uses_saved_method,
        "approval": _approval(charge),
        "wording": consent.wording,
        "given_at": time_text(consent.given_at),
        "ended_at": time_text(consent.ended_at),
        "buyer_id": connection.buyer_id,
        "verified_email": connection.buyer.email or None,
        "ip_address": consent.ip_address or None,
        "user_agent": consent.user_agent or None,
        "assistant": {
            "agent": connection.agent,
            "name": connection.client_name,
            "host": connection.client_host,
            "connected_at": time_text(connection.created_at),
        },
        "mandate_id": consent.mandate_id,
        "currency": consent.currency,
        "max_per_month": consent.max_per_month,
        "max_per_month_at_charge": limit_for(charge, consent),
        "payment_method": consent.payment_method,
        "first_payment": _first_payment(consent),
        "notifications": [
            {
                "type": mail.kind,
                "recipient": mail.recipient,
                "status": mail.status,
                "sent_at": time_text(mail.ended_at if mail.status == Mail.Status.SENT else None),
            }
            for mail in notices_of(charge, consent)
        ],
    }


def missing_from(consent: dict[str, Any] | None) -> Iterator[str]:
    """Yield a sentence for each known gap in the result of `consent_evidence`."""
    if consent is None:
        return
    if consent["verified_email"] is None:
        yield "The consent's email address, IP address and user agent were erased."
    types = {notification["type"] for notification in consent["notifications"]}
    was_absent = consent["used_saved_method"] and not consent.get("approval")
    if was_absent and Mail.Kind.BUDGET_PURCHASE not in types:
        yield "There is no record of an email to the buyer about this purchase."


def _approval(charge: Operation) -> dict[str, Any] | None:
    if charge.is_budget_purchase or not charge.uses_saved_method:
        return None
    browser = charge.handler_request["browser"]
    return {
        "approved_at": time_text(charge.created_at),
        "amount": charge.amount,
        "ip_address": browser.get("ip_address") or None,
        "user_agent": browser.get("user_agent") or None,
    }


def _first_payment(consent: Consent) -> dict[str, Any] | None:
    charge = first_payment(consent)
    if charge is None:
        return None
    return {
        "order_id": charge.order_id,
        "handler": charge.handler,
        "reference": charge.reference,
        "amount": charge.amount,
        "paid_at": time_text(charge.settled_at),
    }
