"""Decide a real-time authorisation against the card's mandate, without calling the provider."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

import structlog
from django.db import DatabaseError, transaction

from idempotency.responses import Claim
from idempotency.rows import Rows, track_changes, write, write_time
from orders.cards.authorizations import FIRST_READ, lock_authorization, new_authorization
from orders.cards.internal_keys import internal_claim
from orders.core import audit_entries, locks
from orders.core.rules.mandate_rules import (
    MandateError,
    Spend,
    check_mandate_limits,
    usable_mandate,
)
from orders.core.spending.mandate_usage import read_usage
from orders.errors import ServiceError
from orders.handlers.issuing import AuthorizationRequest
from orders.models import Card, CardAuthorization, Mandate, Merchant, Operation
from orders.models.cards import RequestEntry
from orders.payments.accept import accept
from orders.payments.movements.card_status import lock_card
from orders.payments.plans import AttemptContext, Plan, Submission

log = structlog.get_logger(__name__)

LOCK_TIMEOUT = timedelta(milliseconds=500)
APPROVED = ""
UNAVAILABLE = ("service_unavailable", "Sarvex could not check the mandate in time.")


class Declined(Exception):
    """The card cannot make this payment. The arguments are a code and a message."""


def authorize(
    *,
    merchant: Merchant,
    handler: str,
    request: AuthorizationRequest,
    request_id: str,
    now: datetime,
) -> str:
    """Return `APPROVED`, whose hold is committed, or the code of the reason to decline.

    A duplicate request gets the first one's decision. The caller must decline on any exception.
    """
    card = Card.objects.filter(merchant=merchant, handler=handler, reference=request.card).first()
    if card is None:
        log.warning("authorization_for_unknown_card", merchant=merchant.id, card=request.card)
        return "unknown_card"
    name = f"{request.reference}:{request.sequence}"
    claim = internal_claim(card, name, route="authorize_card", request_id=request_id)
    try:
        if not request.amount:
            _check(card, card.mandate, request, claim, now=now)
            return _record(card, request, claim, (APPROVED, ""), now=now)
        spend = _Spend(card.id, card.mandate_id, merchant, request, now)
        if isinstance(accept(spend, claim, lock_timeout=LOCK_TIMEOUT, now=now), Submission):
            return APPROVED
        reason = UNAVAILABLE  # It is a duplicate, so `_record` finds the first decision.
    except Declined as declined:
        reason = declined.args
    except MandateError as error:
        reason = (error.code, error.reason)
    except (ServiceError, DatabaseError) as error:
        log.warning("authorization_unchecked", card=card.id, error=type(error).__name__)
        reason = _likely_reason(card, request, now=now)
    return _record(card, request, claim, reason, now=now)


def _check(
    card: Card,
    mandate: Mandate | None,
    request: AuthorizationRequest,
    claim: Claim,
    *,
    now: datetime,
) -> None:
    """Raise `MandateError` or `Declined` unless the card can spend. `accept` checks the limits."""
    usable_mandate(mandate, actor=claim.actor, now=now)
    status = Card.Status.EXPIRED if card.is_expired(now) else card.status
    if status != Card.Status.ACTIVE:
        raise Declined("card_not_active", f"The card's status is {status}.")
    if request.currency != card.currency:
        message = f"The card spends {card.currency.upper()}, not {request.currency.upper()}."
        raise Declined("currency_mismatch", message)


def _likely_reason(card: Card, request: AuthorizationRequest, *, now: datetime) -> tuple[str, str]:
    """Explain a decline whose check timed out. A read without the lock never approves."""
    stored = card.authorizations.filter(reference=request.reference).first()
    spend = Spend(increases=stored.total_held + stored.captured if stored else 0)
    try:
        usage = read_usage(card.mandate_id, now=now)
        check_mandate_limits(card.mandate, usage, spend, amount=request.amount)
    except MandateError as error:
        return error.code, error.reason
    return UNAVAILABLE


def _add(authorization: CardAuthorization, entry: RequestEntry, seller: str, now: datetime) -> None:
    authorization.put(entry)
    authorization.seller = authorization.seller or seller
    authorization.version += 1
    # Our response can arrive too late, so a decline is read back too.
    authorization.next_sync_at, authorization.updated_at = write_time(FIRST_READ), now


@transaction.atomic(durable=True)
def _record(
    card: Card,
    request: AuthorizationRequest,
    claim: Claim,
    reason: tuple[str, ...],
    *,
    now: datetime,
) -> str:
    """Store a decision without a hold, unless one exists. Return the stored decision."""
    locks.set_lock_timeout(LOCK_TIMEOUT)
    authorization = lock_authorization(card, request.reference, now=now)
    if earlier := authorization.entries.get(request.sequence):
        is_approved = earlier.response and earlier.approved and card.status == Card.Status.ACTIVE
        return APPROVED if is_approved and earlier.amount == request.amount else "duplicate"
    code, message = reason
    entry = RequestEntry(
        sequence=request.sequence,
        amount=request.amount,
        approved=not code,
        response=not code,
        reason=code,
        message=message,
    )
    _add(authorization, entry, request.seller, now)
    rows: Rows = [authorization]
    if code:
        audit_entry = audit_entries.rejected(
            claim,
            mutation_type=Operation.Type.CARD_SPEND,
            code=code,
            reason=message,
            preconditions=[{"name": "allowed_by_mandate", "passed": False}],
            now=now,
        )
        audit_entry.handler_response |= {"card_id": card.id, "mandate_id": card.mandate_id}
        rows.append(audit_entry)
    write(rows)
    return code


@dataclass(frozen=True, slots=True)
class _Spend:
    card_id: str
    mandate_id: str
    merchant: Merchant
    request: AuthorizationRequest
    now: datetime

    def read(self, context: AttemptContext) -> tuple[AttemptContext, Card, CardAuthorization]:
        card, reference = lock_card(self.card_id), self.request.reference
        card.merchant = self.merchant
        rows = CardAuthorization.objects.select_for_update(no_key=True)
        stored = rows.filter(card=card, reference=reference).first()
        if stored is None:
            return context, card, new_authorization(card, reference, now=self.now)
        return context, card, track_changes(stored)

    def decide(self, snapshot: tuple[AttemptContext, Card, CardAuthorization]) -> Plan:
        (context, card, authorization), request = snapshot, self.request
        if request.sequence in authorization.entries:
            raise Declined("duplicate", "The request has already been decided.")
        _check(card, context.mandate, request, context.claim, now=context.key.snapshot_at)
        previous_amount = authorization.total_held + authorization.captured
        entry = RequestEntry(
            sequence=request.sequence,
            amount=request.amount,
            approved=True,
            response=True,
            operation_id=context.operation_id,
        )
        _add(authorization, entry, request.seller, self.now)
        return Plan(
            type=Operation.Type.CARD_SPEND,
            amount=request.amount,
            handler=card.handler,
            handler_request={"authorization": request.reference, "sequence": request.sequence},
            preconditions=[{"name": "allowed_by_mandate", "passed": True}],
            changed=[authorization],
            subject=card,
            mandate=context.mandate,
            spend=Spend(increases=previous_amount, seller=request.seller),
            inbound=True,
        )

    def note(self, claim: Claim, error: ServiceError) -> None:
        """`authorize` records declines itself."""
