"""Create the links at which recipients complete their accounts.

A link lets its holder change the account's bank details, and works once for a few minutes. So it
is never stored, cached or logged: it is added to a response last, and a replay gets a new one.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime

import orjson
from django.conf import settings
from django.core.exceptions import DisallowedHost
from django.db import connection
from django.http import HttpRequest

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.base.json_documents import time_text
from orders.core import audit_entries
from orders.core.api_objects.payout_documents import beneficiary_document
from orders.core.responses import success_response
from orders.core.spending.confirmations import Confirmation, needs_confirmation, use_confirmation
from orders.errors import Invalid
from orders.handlers.base import ProviderUnreadable
from orders.handlers.payouts import OnboardingLink, provider_class, provider_for
from orders.handlers.registry import handler_for, label_of
from orders.mails.security_notices import security_notice
from orders.models import Beneficiary, ConfirmationIntent
from orders.payments.retries import keys
from orders.payouts.access import lock_beneficiary
from orders.payouts.execute_mandate import BeneficiaryNotReady
from orders.payouts.recipients import ProviderUnavailable
from orders.payouts.renewal_links import new_renewal, revoke_renewals

ROUTE = "create_onboarding_link"
RETURN_PATH = "onboarding/return"


def default_return_url(request: HttpRequest) -> str:
    """Return this installation's page for recipients who leave onboarding. Raises `Invalid`."""
    try:
        return (
            f"{(settings.SARVEX_URL or request.build_absolute_uri('/')).rstrip('/')}/{RETURN_PATH}"
        )
    except DisallowedHost as error:
        message = (
            "Onboarding requires a public URL. Send one, or ask the operator to set SARVEX_URL."
        )
        raise Invalid(message, errors={"return_url": [message]}) from error


def create_onboarding_link(
    *, claim: Claim, return_url: str, confirmation: Confirmation | None = None, now: datetime
) -> ActionResponse:
    """Audit the request, and return the beneficiary `claim.subject` with a new link.

    Raises:
        NotFound, BeneficiaryNotReady, ProviderUnavailable, KeyReused, and the errors of
        `use_confirmation`.
    """

    def audit(key: ClaimedKey | None) -> keys.Change:
        beneficiary = lock_beneficiary(merchant_id=claim.merchant, beneficiary_id=claim.subject)
        if not provider_class(beneficiary.handler).creates_recipients:
            raise BeneficiaryNotReady(f"{label_of(beneficiary.handler)} has no onboarding links.")
        if not beneficiary.destination:
            raise BeneficiaryNotReady("The beneficiary has no account at the provider.")
        rows = use_confirmation(
            confirmation, claim, merchant=beneficiary.merchant, used_for=beneficiary.id, now=now
        )
        entry = audit_entries.decided(
            claim, ROUTE, facts={"beneficiary_id": beneficiary.id}, now=now
        )
        change = f"requested a link that can set the bank account of “{beneficiary.name}”"
        rows += security_notice(claim.merchant, change, actor=claim.actor, now=now)
        rows += revoke_renewals(beneficiary, now=now)
        response = success_response(beneficiary_document(beneficiary))
        return keys.Change(response=response, result_id=beneficiary.id, rows=[*rows, entry])

    response = keys.finish(claim, keys.change_once(claim, audit, now=now), now=now)
    beneficiary = Beneficiary.objects.get(id=claim.subject)
    if _is_stale_replay(response, beneficiary, claim, now=now):
        return _with_link(response, None)
    try:
        return _with_link(response, _new_link(beneficiary, return_url, now=now))
    except ProviderUnreadable as error:
        raise ProviderUnavailable(f"The onboarding link could not be created. {error}") from error


def with_first_link(
    response: ActionResponse, claim: Claim, *, return_url: str, now: datetime
) -> ActionResponse:
    """Add a link to the response for a new account. The account exists even if this fails."""
    if response.status != 201:
        return response
    beneficiary, link = Beneficiary.objects.get(id=orjson.loads(response.body)["id"]), None
    # A late replay must not hand out an unaudited link to an account that is in use.
    is_stale = _is_stale_replay(response, beneficiary, claim, now=now)
    if beneficiary.status == Beneficiary.Status.ONBOARDING and not is_stale:
        with suppress(ProviderUnreadable):
            link = _new_link(beneficiary, return_url, now=now)
    return _with_link(response, link)


def _is_stale_replay(
    response: ActionResponse, beneficiary: Beneficiary, claim: Claim, *, now: datetime
) -> bool:
    """Whether a new link would need an approval, and the replayed request's own has expired."""
    if not (response.replayed and needs_confirmation(beneficiary.merchant, claim.actor)):
        return False
    intents = ConfirmationIntent.objects.filter(merchant=claim.merchant, idempotency_key=claim.key)
    return not intents.filter(expires_at__gt=now).exists()


def _new_link(beneficiary: Beneficiary, return_url: str, *, now: datetime) -> OnboardingLink:
    """Return a link that the recipient can renew, unless the merchant's own page does that."""
    is_default = return_url == f"{settings.SARVEX_URL.rstrip('/')}/{RETURN_PATH}"
    renewal = new_renewal(beneficiary, now=now) if is_default else None
    return provider_link(beneficiary, renewal.renew_url if renewal else return_url)


def provider_link(beneficiary: Beneficiary, return_url: str) -> OnboardingLink:
    """Create a link at the provider, for a request that is already authorised and audited."""
    provider = provider_for(handler_for(beneficiary.handler, beneficiary.merchant))
    connection.close()
    return provider.onboarding_link(beneficiary.destination, return_url=return_url)


def _with_link(response: ActionResponse, link: OnboardingLink | None) -> ActionResponse:
    document = orjson.loads(response.body) | {
        "onboarding_url": link and link.url,
        "onboarding_expires_at": link and time_text(link.expires_at),
    }
    return replace(response, body=orjson.dumps(document))
