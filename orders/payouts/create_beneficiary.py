"""Save a beneficiary, creating its account at the provider if it has none."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from functools import partial

from django.conf import settings
from django.db import connection

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.core import audit_entries
from orders.core.api_objects.payout_documents import beneficiary_changed, beneficiary_document
from orders.core.responses import success_response
from orders.core.rules.restore_rules import reject_after_restore
from orders.core.spending.confirmations import Confirmation, use_confirmation
from orders.errors import ServiceError, invalid
from orders.handlers.base import ProviderUnreadable
from orders.handlers.payouts import (
    InvalidDestination,
    Recipient,
    UnknownRecipient,
    provider_class,
    provider_for,
)
from orders.handlers.registry import configured_handlers, handler_for, label_of
from orders.mails.security_notices import security_notice
from orders.models import Beneficiary, Merchant, Operation
from orders.models.payouts import new_beneficiary_id
from orders.payments.accept import move_money
from orders.payments.plans import AttemptContext, Plan
from orders.payments.retries import keys
from orders.payouts.access import lock_beneficiary
from orders.payouts.recipients import ProviderUnavailable, status_fields

ROUTE = "create_beneficiary"


@dataclass(frozen=True, slots=True, kw_only=True)
class BeneficiaryDetails:
    """A beneficiary to save. `email` and `country` are only for one without a `destination`."""

    handler: str
    name: str
    destination: str = ""
    email: str = ""
    country: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Onboarding:
    """A request for a new account at the provider."""

    details: BeneficiaryDetails
    confirmation: Confirmation | None
    now: datetime
    mandate_id: str = ""

    def read(self, context: AttemptContext) -> tuple[AttemptContext, Beneficiary, Rows]:
        """Return the new or retried beneficiary, and the rows that use its confirmation."""
        claim, earlier = context.claim, context.earlier
        if earlier is None:
            beneficiary = _new_beneficiary(claim, self.details, now=self.now)
        else:
            beneficiary = lock_beneficiary(
                merchant_id=claim.merchant, beneficiary_id=earlier.subject_id
            )
            if earlier.contradicted_by:
                return context, beneficiary, []
        rows = _confirm(self.confirmation, claim, beneficiary, now=self.now)
        if earlier is None:
            rows += _notice(beneficiary, now=self.now)
        return context, beneficiary, rows

    def decide(self, snapshot: tuple[AttemptContext, Beneficiary, Rows]) -> Plan:
        (context, beneficiary, confirmed), details = snapshot, self.details
        request = {"name": details.name, "email": details.email, "country": details.country}
        return onboarding_plan(
            beneficiary, request, earlier=context.earlier, also=confirmed, now=self.now
        )

    def note(self, claim: Claim, error: ServiceError) -> None:
        keys.record_rejection(claim, error, None, now=self.now)


class _RecipientNotRead(Exception):
    """The recipient must first be read from the provider, outside the transaction."""


def payout_handlers(merchant_id: str) -> list[str]:
    """Return the merchant's configured handlers that can pay beneficiaries."""
    return [name for name in configured_handlers(merchant_id) if name in settings.PAYOUT_PROVIDERS]


def create_beneficiary(
    *,
    claim: Claim,
    details: BeneficiaryDetails,
    confirmation: Confirmation | None = None,
    now: datetime,
) -> ActionResponse:
    """Save a beneficiary; 201 with it, or 202 with the operation that creates its account.

    The response has no onboarding link: see `onboarding_links`.

    Raises:
        Invalid, ProviderUnavailable, KeyReused, and the errors of `use_confirmation`.
    """
    destination = checked_destination(details)
    if not destination:
        onboarding = Onboarding(details=details, confirmation=confirmation, now=now)
        return move_money(onboarding, claim, now=now)
    save = partial(_save, claim=claim, details=details, confirmation=confirmation, now=now)
    try:
        # A replay, or a request without its confirmation, never reaches the provider.
        response = keys.change_once(claim, partial(save, recipient=None), now=now)
    except _RecipientNotRead:
        recipient = _read_recipient(claim.merchant, details.handler, destination)
        response = keys.change_once(claim, partial(save, recipient=recipient), now=now)
    return keys.finish(claim, response, now=now)


def onboarding_plan(
    beneficiary: Beneficiary,
    request: dict[str, str],
    *,
    earlier: Operation | None,
    also: Rows | None = None,
    now: datetime,
) -> Plan:
    """Return the plan for an attempt to create a new or locked beneficiary's account."""
    pending = Beneficiary.Status.PENDING
    changed = beneficiary_changed(beneficiary, status=pending, status_reason="", now=now)
    return Plan(
        type=Operation.Type.ONBOARDING,
        amount=0,
        handler=beneficiary.handler,
        handler_request=request,
        preconditions=[],
        changed=[*changed, *(also or [])],
        subject=beneficiary,
        earlier=earlier,
    )


def checked_destination(details: BeneficiaryDetails) -> str:
    """Return the canonical destination, which is empty for an account that is to be created."""
    if details.handler not in settings.PAYOUT_PROVIDERS:
        raise invalid("handler", f"Must be one of: {', '.join(settings.PAYOUT_PROVIDERS)}.")
    provider = provider_class(details.handler)
    if not details.destination:
        if not provider.creates_recipients:
            raise invalid("destination", f"Is required for {label_of(details.handler)}.")
        return ""
    if details.email or details.country:
        field = "email" if details.email else "country"
        raise invalid(field, "Is only for a new account. Omit it or the destination.")
    try:
        return provider.clean_destination(details.destination)
    except InvalidDestination as error:
        raise invalid("destination", str(error)) from error


def _read_recipient(merchant_id: str, handler: str, destination: str) -> Recipient:
    provider = provider_for(handler_for(handler, Merchant.objects.get(id=merchant_id)))
    connection.close()
    try:
        return provider.read_recipient(destination)
    except UnknownRecipient as error:
        message = f"Is not connected to the merchant's {label_of(handler)} account."
        raise invalid("destination", message) from error
    except ProviderUnreadable as error:
        raise ProviderUnavailable(f"The destination could not be checked. {error}") from error


def _save(
    key: ClaimedKey | None,
    *,
    claim: Claim,
    details: BeneficiaryDetails,
    confirmation: Confirmation | None,
    recipient: Recipient | None,
    now: datetime,
) -> keys.Change:
    beneficiary = _new_beneficiary(claim, details, now=now)
    reject_after_restore(beneficiary.merchant, beneficiary.handler)
    rows = _confirm(confirmation, claim, beneficiary, now=now)
    if recipient is None:
        raise _RecipientNotRead
    rows += beneficiary_changed(
        beneficiary, destination=recipient.reference, **status_fields(recipient), now=now
    )
    facts = {"beneficiary_id": beneficiary.id, "handler": beneficiary.handler}
    rows.append(
        audit_entries.decided(claim, ROUTE, to_status=beneficiary.status, facts=facts, now=now)
    )
    rows += _notice(beneficiary, now=now)
    response = success_response(beneficiary_document(beneficiary), status=201)
    return keys.Change(response=response, result_id=beneficiary.id, rows=rows)


def _new_beneficiary(claim: Claim, details: BeneficiaryDetails, *, now: datetime) -> Beneficiary:
    if details.handler not in payout_handlers(claim.merchant):
        raise invalid("handler", f"The merchant has no {label_of(details.handler)} credentials.")
    return Beneficiary(
        id=new_beneficiary_id(),
        merchant=Merchant.objects.get(id=claim.merchant),
        handler=details.handler,
        name=details.name,
        created_by=claim.actor,
        created_at=now,
    )


def _confirm(
    confirmation: Confirmation | None, claim: Claim, beneficiary: Beneficiary, *, now: datetime
) -> Rows:
    merchant = beneficiary.merchant
    return use_confirmation(
        confirmation, claim, merchant=merchant, used_for=beneficiary.id, now=now
    )


def _notice(beneficiary: Beneficiary, *, now: datetime) -> Rows:
    account = f"{beneficiary.destination or 'a new account'} at {label_of(beneficiary.handler)}"
    change = f"added the beneficiary “{beneficiary.name}”, with payouts to {account}"
    return security_notice(beneficiary.merchant_id, change, actor=beneficiary.created_by, now=now)
