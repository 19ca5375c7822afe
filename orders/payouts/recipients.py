"""Keep a beneficiary's status in step with its account at the provider."""

from __future__ import annotations

from django.db import connection, transaction

from idempotency.rows import write
from orders.clock import database_now
from orders.core.api_objects.payout_documents import beneficiary_changed
from orders.errors import ServiceError
from orders.handlers.payouts import Recipient, UnknownRecipient, provider_for
from orders.handlers.registry import handler_for
from orders.models import Beneficiary
from orders.payouts.access import lock_beneficiary
from orders.payouts.renewal_links import revoke_renewals


class ProviderUnavailable(ServiceError):
    """The provider could not be read. Nothing has changed."""

    code = "payment_handler_unavailable"


def status_fields(recipient: Recipient) -> dict[str, str]:
    status = Beneficiary.Status.ACTIVE if recipient.can_receive else Beneficiary.Status.ONBOARDING
    return {"status": status, "status_reason": recipient.reason}


def refresh_beneficiary(beneficiary: Beneficiary) -> Beneficiary:
    """Read the beneficiary's account, and return it with that status saved.

    Raises:
        ProviderUnreadable
    """
    if not beneficiary.destination:
        return beneficiary
    provider = provider_for(handler_for(beneficiary.handler, beneficiary.merchant))
    connection.close()
    try:
        recipient = provider.read_recipient(beneficiary.destination)
    except UnknownRecipient:
        recipient = Recipient(
            reference=beneficiary.destination, can_receive=False, reason="not_connected"
        )
    with transaction.atomic(durable=True):
        locked = lock_beneficiary(
            merchant_id=beneficiary.merchant_id, beneficiary_id=beneficiary.id
        )
        now = database_now()
        is_activated = recipient.can_receive and locked.status != Beneficiary.Status.ACTIVE
        revocation = revoke_renewals(locked, now=now) if is_activated else []
        write([*beneficiary_changed(locked, **status_fields(recipient), now=now), *revocation])
    return locked
