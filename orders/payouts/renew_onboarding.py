"""Give a recipient a new onboarding link once it has proved its email address.

The limits count audit entries under the beneficiary's lock.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from django.db import transaction

from idempotency.rows import write
from orders.handlers.payouts import OnboardingLink
from orders.mails.account_mails import queue_onboarding_renewal
from orders.mails.security_notices import notify_managers
from orders.models import Beneficiary
from orders.payouts.access import lock_beneficiary
from orders.payouts.onboarding_links import ROUTE, provider_link
from orders.payouts.recipients import refresh_beneficiary
from orders.payouts.renewal_audit import ACTOR, audit_entry, renewal_entries
from orders.payouts.renewal_links import Renewal

EMAIL_REQUESTED = "request_onboarding_email"
EMAIL_VALID_FOR, EMAIL_INTERVAL = timedelta(minutes=30), timedelta(minutes=5)
MAX_EMAILS_PER_DAY = 5
MAX_LINKS_PER_EMAIL = 3  # allows for a double click or a lost response


class TooManyEmails(Exception):
    """The recipient has reached the email limit for the last 24 hours."""


class EmailExpired(Exception):
    """The emailed URL is too old, used up or revoked."""


class AlreadyActive(Exception):
    """The account can receive payouts, so only the merchant can create a link to change it."""


def request_email(renewal: Renewal, *, now: datetime) -> None:
    """Queue the email, unless one was queued moments ago. Raises `TooManyEmails`."""
    beneficiary, actor = renewal.beneficiary, ACTOR
    key = f"onboarding-email:{beneficiary.id}:{renewal.generation}"
    with transaction.atomic(durable=True):
        lock_beneficiary(merchant_id=beneficiary.merchant_id, beneficiary_id=beneficiary.id)
        earlier = renewal_entries(beneficiary, key, actor)
        if earlier.filter(attempted_at__gt=now - EMAIL_INTERVAL).exists():
            return
        if earlier.filter(attempted_at__gt=now - timedelta(days=1)).count() >= MAX_EMAILS_PER_DAY:
            raise TooManyEmails
        url = renewal.continue_url(now=now)
        queue_onboarding_renewal(
            beneficiary, renewal.email, url=url, valid_for=EMAIL_VALID_FOR, actor=actor
        )
        write([audit_entry(EMAIL_REQUESTED, beneficiary, key, actor, now=now)])


def check_email(renewal: Renewal, *, now: datetime) -> int:
    """Return how often the emailed URL has been used. Raises `EmailExpired`."""
    uses = renewal_entries(renewal.beneficiary, *_key_and_actor(renewal)).count()
    is_too_old = (now - EMAIL_VALID_FOR).timestamp() >= renewal.emailed_at
    if uses >= MAX_LINKS_PER_EMAIL or is_too_old or renewal.is_revoked():
        raise EmailExpired
    return uses


def renew_link(renewal: Renewal, *, now: datetime) -> OnboardingLink:
    """Audit a use of the emailed URL, notify the managers, and return a new link.

    Raises:
        EmailExpired, AlreadyActive, ProviderUnreadable
    """
    # The stored status can be stale, because the provider may send no event.
    beneficiary = refresh_beneficiary(renewal.beneficiary)
    if beneficiary.status != Beneficiary.Status.ONBOARDING:
        raise AlreadyActive
    key, actor = _key_and_actor(renewal)
    with transaction.atomic(durable=True):
        lock_beneficiary(merchant_id=beneficiary.merchant_id, beneficiary_id=beneficiary.id)
        if check_email(renewal, now=now) == 0:
            change = (
                f"confirmed the address {renewal.email} and requested a link that can set the bank"
                f" account of “{beneficiary.name}”"
            )
            notify_managers(beneficiary.merchant_id, change, actor=actor, now=now)
        write([audit_entry(ROUTE, beneficiary, key, actor, now=now)])
    return provider_link(beneficiary, renewal.renew_url)


def _key_and_actor(renewal: Renewal) -> tuple[str, str]:
    beneficiary_id = renewal.beneficiary.id
    return f"onboarding-link:{beneficiary_id}:{renewal.emailed_at}", f"recipient:{beneficiary_id}"
