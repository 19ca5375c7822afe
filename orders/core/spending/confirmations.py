"""Build an intent, and use its approval in the transaction that accepts the request."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from idempotency.fingerprints import fingerprint
from idempotency.responses import Claim
from idempotency.rows import Rows, track_changes
from orders.base.actor_names import USER_SUFFIX
from orders.core import audit_entries
from orders.errors import ServiceError
from orders.models import ConfirmationIntent, Merchant
from orders.models.confirmations import LIFETIME, new_confirmation_id

HEADER = "Confirmation-Intent-ID"
Status = ConfirmationIntent.Status


class ConfirmationRequired(ServiceError):
    code = "confirmation_required"


class ConfirmationPending(ServiceError):
    code = "confirmation_pending"


class ConfirmationInvalid(ServiceError):
    code = "confirmation_invalid"


@dataclass(frozen=True, slots=True, kw_only=True)
class Confirmation:
    """A request that needs approval, with the intent id from its header, if any.

    `body` is the JSON body as it was sent. `subject` is the id of the object to act on.
    """

    action: str
    body: Any
    subject: str = ""
    intent_id: str = ""
    approved_after: datetime | None = None  # when the subject was suspended, frozen or changed

    def fingerprint_for(self, actor: str) -> str:
        """Return the digest that an intent must have to cover this request."""
        path = {"id": self.subject}
        return fingerprint(method="POST", route=self.action, path=path, actor=actor, body=self.body)


def new_intent(request: Confirmation, claim: Claim, *, now: datetime) -> ConfirmationIntent:
    """Return an unsaved, pending intent for a request by `claim.actor`."""
    return ConfirmationIntent(
        id=new_confirmation_id(),
        merchant_id=claim.merchant,
        actor=claim.actor,
        action=request.action,
        subject=request.subject,
        body=request.body,
        fingerprint=request.fingerprint_for(claim.actor),
        created_at=now,
        expires_at=now + LIFETIME,
    )


def audit_details(intent: ConfirmationIntent) -> dict[str, str]:
    return {
        "confirmation_intent": intent.id,
        "action": intent.action,
        "subject": intent.subject,
        "requested_by": intent.actor,
    }


def needs_confirmation(merchant: Merchant, actor: str) -> bool:
    """Whether this actor needs a user's approval to increase spending authority."""
    is_api_key = actor.startswith("merchant:") and not actor.endswith(USER_SUFFIX)
    return merchant.requires_confirmation and is_api_key


def use_confirmation(
    confirmation: Confirmation | None,
    claim: Claim,
    *,
    merchant: Merchant,
    used_for: str,
    now: datetime,
) -> Rows:
    """Lock and use the request's intent, and return the rows to write with its effect.

    Call it after the key is claimed, so that a replay never needs an intent. A signed-in user
    needs none either. `used_for` is the id of the resulting operation or object.

    Raises:
        ConfirmationRequired, ConfirmationPending, ConfirmationInvalid
    """
    if confirmation is None or not confirmation.intent_id:
        if needs_confirmation(merchant, claim.actor):
            raise ConfirmationRequired(
                "A person must approve this request. Create a confirmation intent for it, and once"
                f" that is approved, retry with its id in the {HEADER} header."
            )
        return []
    intents = ConfirmationIntent.objects.select_for_update(no_key=True)
    intent = intents.filter(merchant=merchant, id=confirmation.intent_id).first()
    if intent is None:
        raise ConfirmationInvalid("No such confirmation intent.")
    if intent.fingerprint != confirmation.fingerprint_for(claim.actor):
        raise ConfirmationInvalid(
            "The confirmation intent is for a different action, body or API key name."
        )
    stopped_at = confirmation.approved_after
    if stopped_at and intent.decided_at and intent.decided_at < stopped_at:
        raise ConfirmationInvalid(
            "The approval is older than the latest suspension, freeze or change of limits."
            " Create a new intent."
        )
    attempts = merchant.operations.filter(idempotency_key=claim.key)
    if intent.status == Status.USED and intent.idempotency_key == claim.key and attempts.exists():
        return []  # the first attempt was not sent, or this would be a replay
    status = intent.status_at(now)
    if status == Status.PENDING:
        raise ConfirmationPending("The confirmation intent has not been approved yet.")
    if status != Status.APPROVED:
        raise ConfirmationInvalid(f"The confirmation intent is {status}. Create a new one.")
    track_changes(intent).use()
    return record_use(intent, claim, used_for=used_for, now=now)


def record_use(intent: ConfirmationIntent, claim: Claim, *, used_for: str, now: datetime) -> Rows:
    """Link a locked intent to the request that uses it, and return it with its audit entry."""
    intent.idempotency_key, intent.used_for = claim.key, used_for
    facts = {"confirmation_intent": intent.id, "approved_by": intent.decided_by, "for": used_for}
    return [intent, audit_entries.decided(claim, "use_confirmation", facts=facts, now=now)]
