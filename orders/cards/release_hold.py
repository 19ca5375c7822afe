"""Release a hold that Sarvex keeps for a late capture."""

from __future__ import annotations

from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes
from orders.cards import postings
from orders.clock import database_now
from orders.core import audit_entries
from orders.core.api_objects.card_documents import CardAuthorizationDocument
from orders.core.responses import success_response
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.mails.security_notices import spending_notice
from orders.payments.movements.card_status import lock_card
from orders.payments.retries import keys


class NoHoldKept(ServiceError):
    """The authorisation is still pending, or holds nothing."""

    code = "invalid_transition"


def release_hold(*, claim: Claim, authorization_id: str, now: datetime) -> ActionResponse:
    """Return a hold of the card `claim.subject` to its mandate; 200 with the authorisation.

    Raises:
        NoHoldKept, KeyReused
    """

    def change(key: ClaimedKey | None) -> keys.Change:
        card, released_at = lock_card(claim.subject), database_now()
        rows = card.authorizations.select_for_update(no_key=True)
        authorization = rows.filter(id=authorization_id).first()
        if authorization is None or not (authorization.held and authorization.hold_ends_at):
            reason = "The hold has already been captured or released."
            raise NoHoldKept(reason, violations=[reason])
        facts = {
            "card_id": card.id,
            "mandate_id": card.mandate_id,
            "reference": authorization.reference,
            "amount": authorization.held,
            "currency": card.currency,
        }
        amount = format_amount(authorization.held, card.currency)
        summary = f"released a hold of {amount} on the card ending in {card.last4}"
        track_changes(authorization)
        authorization.held, authorization.version = 0, authorization.version + 1
        authorization.hold_ends_at = authorization.updated_at = released_at
        postings.post(card, authorization, is_open=False, actor=claim.actor, now=released_at)
        entry = audit_entries.decided(claim, "release_card_hold", facts=facts, now=now)
        return keys.Change(
            response=success_response(CardAuthorizationDocument.of(authorization)),
            rows=[entry, *spending_notice(claim, summary, now=now)],
        )

    return keys.respond_once(claim, change, now=now)
