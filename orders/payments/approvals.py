"""Require a manager's approval for a payment above `approval_above`, or a payout's near match.

The mandate's lock serialises requests, so retries open one intent and only one of them uses it.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from django.conf import settings
from django.db import transaction

from idempotency.guarded import Absence
from idempotency.responses import Claim
from idempotency.rows import Rows, track_changes, write
from orders.base.json_documents import time_text
from orders.core import audit_entries, locks, mail_events
from orders.core.rules.mandate_rules import ApprovalRejected, ApprovalRequired, Spend
from orders.core.spending.confirmations import Confirmation, audit_details, new_intent, record_use
from orders.core.spending.payment_approvals import deadline_of
from orders.currencies import format_amount
from orders.models import CheckoutSession, ConfirmationIntent, Mandate, Operation
from orders.models.confirmations import APPROVAL_PATH, PAYMENT_LIFETIME, REJECTION_LIFETIME
from orders.payments.plans import NeedsPrerequisite

Action, Status = ConfirmationIntent.Action, ConfirmationIntent.Status

# How many requests a mandate can make in a day, not counting the approved ones.
MAX_UNAPPROVED = 20
# An issuer waits only about two seconds for the decision on a card payment.
CARD_LOCK_TIMEOUT = timedelta(milliseconds=500)


def use_approval(operation: Operation, spend: Spend | None, claim: Claim, *, now: datetime) -> Rows:
    """Use the approval that a new operation needs, if any. Call it after every other check.

    Raises:
        ApprovalRequired, ApprovalRejected, NeedsPrerequisite
    """
    mandate = operation.mandate
    if spend is None or mandate is None or spend.is_unapproved or operation.reference:
        return []
    threshold = mandate.approval_above
    is_above = threshold is not None and spend.increases + operation.amount > threshold
    is_needed = is_above or bool(spend.resembles)
    # A rejection also holds if the threshold has been raised since.
    was_changed = mandate.updated_at > max(mandate.created_at, now - REJECTION_LIFETIME)
    if not (is_needed or was_changed):
        return []
    request = _describe(operation, spend, mandate)
    if not is_needed and Absence(ConfirmationIntent, _identity(request, claim)).defer():
        return []
    intent = _lock_newest(request, claim, now=now)
    if not is_needed:
        if intent is None or intent.status_at(now) == Status.USED:
            return []
        if intent.status == Status.PENDING:  # nothing is left to decide
            track_changes(intent).expires_at = now
            return [intent]
    if intent is None or intent.status_at(now) == Status.USED:
        raise ApprovalNotRequested(request, claim, mandate, intent, now)
    if intent.status == Status.PENDING:
        raise _pending_error(intent, mandate)
    if intent.status == Status.REJECTED:
        raise ApprovalRejected(
            "A manager rejected this payment.",
            mandate_id=mandate.id,
            confirmation_intent_id=intent.id,
        )
    return record_use(track_changes(intent), claim, used_for=operation.id, now=now)


@dataclass(eq=False)
class ApprovalNotRequested(NeedsPrerequisite):
    """The payment needs a new intent, which must outlive the rollback that frees the key."""

    request: Confirmation
    claim: Claim
    mandate: Mandate
    used_intent: ConfirmationIntent | None
    now: datetime

    def resolve(self) -> None:
        """Open the intent and raise `ApprovalRequired`, or return if another request intervened."""
        request, claim, now = self.request, self.claim, self.now
        with transaction.atomic(durable=True):
            if request.action == Action.CARD_PAYMENT:
                locks.set_lock_timeout(CARD_LOCK_TIMEOUT)
            locks.mandate(merchant_id=claim.merchant, mandate_id=self.mandate.id)
            if _lock_newest(request, claim, now=now) != self.used_intent:
                return
            _limit_requests(self.mandate, request.body, now=now)
            if request.action == Action.PURCHASE and not self._prepare_checkout():
                return
            intent = new_intent(request, claim, now=now)
            intent.expires_at = deadline_of(intent, now=now)
            entry = audit_entries.decided(
                claim,
                "create_confirmation",
                to_status=intent.status,
                facts=audit_details(intent),
                now=now,
            )
            write(
                [
                    intent,
                    entry,
                    *mail_events.approval_requested(intent, traceparent=claim.traceparent),
                ]
            )
        raise _pending_error(intent, self.mandate)

    def _prepare_checkout(self) -> bool:
        """Extend an agent's cart and expire its earlier versions' intents; False if it changed."""
        body = self.request.body
        checkout = locks.checkout(merchant_id=self.claim.merchant, checkout_id=body["checkout"])
        assert checkout is not None, "checkouts are never deleted"
        if (checkout.status, checkout.version) != (CheckoutSession.Status.OPEN, body["version"]):
            return False
        # The store confirms the price again at payment. A merchant's own deadline is kept.
        if checkout.is_agents_cart:
            checkout.expires_at = max(checkout.expires_at, self.now + 2 * PAYMENT_LIFETIME)
        checkout.set_mandate(self.claim.actor, self.mandate.id)
        write([checkout])
        ConfirmationIntent.objects.filter(
            subject=self.mandate.id,
            expires_at__gt=self.now,
            body__checkout=checkout.id,
            body__version__lt=checkout.version,
        ).update(expires_at=self.now)
        return True


def _describe(operation: Operation, spend: Spend, mandate: Mandate) -> Confirmation:
    """Return the terms that an approval is bound to.

    A checkout's version identifies its items, buyer and address, so an intent has nothing to erase.
    The payment method is left out, because a token can expire during the wait.
    """
    body: dict[str, Any]
    if checkout := operation.checkout:
        action, body = Action.PURCHASE, {"checkout": checkout.id, "version": checkout.version}
    elif payout := operation.payout:
        action = Action.PAYOUT
        body = {"beneficiary": payout.beneficiary_id, "reference": payout.reference}
        body |= {"resembles": list(spend.resembles)} if spend.resembles else {}
    else:
        action, body = Action.CARD_PAYMENT, {"card": operation.card_id, "seller": spend.seller}
    body |= {"amount": spend.increases + operation.amount, "currency": operation.currency}
    if operation.livemode is False:
        body["livemode"] = False
    return Confirmation(action=action.value, subject=mandate.id, body=body)


def _identity(request: Confirmation, claim: Claim) -> dict[str, str]:
    return {"subject": request.subject, "fingerprint": request.fingerprint_for(claim.actor)}


def _lock_newest(
    request: Confirmation, claim: Claim, *, now: datetime
) -> ConfirmationIntent | None:
    intents = ConfirmationIntent.objects.select_for_update(no_key=True)
    intents = intents.filter(expires_at__gt=now, **_identity(request, claim))
    return intents.order_by("created_at").last()


def _limit_requests(mandate: Mandate, body: dict[str, Any], *, now: datetime) -> None:
    since = now - PAYMENT_LIFETIME
    unapproved = ConfirmationIntent.objects.filter(
        subject=mandate.id,
        expires_at__gt=since,  # for the index
        created_at__gt=since,
        action__in=ConfirmationIntent.PAYMENTS,
    ).exclude(status=Status.APPROVED)
    if unapproved.count() >= MAX_UNAPPROVED:
        raise ApprovalRequired(
            f"{_rule(mandate, body)} No approval was requested, because {MAX_UNAPPROVED} of the"
            " mandate's requests in the last day have not been approved.",
            mandate_id=mandate.id,
        )


def _pending_error(intent: ConfirmationIntent, mandate: Mandate) -> ApprovalRequired:
    fields = {"mandate_id": mandate.id, "confirmation_intent_id": intent.id}
    if settings.SARVEX_URL:
        fields["approval_url"] = settings.SARVEX_URL.rstrip("/") + APPROVAL_PATH.format(intent.id)
    rule, deadline = _rule(mandate, intent.body), time_text(intent.expires_at)
    return ApprovalRequired(
        f"{rule} A manager can approve this one in Sarvex until {deadline}.", **fields
    )


def _rule(mandate: Mandate, body: dict[str, Any]) -> str:
    if earlier := ", ".join(body.get("resembles", ())):
        return f"This payout needs approval, because {earlier} may have paid the same invoice."
    threshold = format_amount(mandate.approval_above or 0, mandate.currency)
    return f"A payment above {threshold} needs approval."
