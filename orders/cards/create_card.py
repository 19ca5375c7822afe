"""Create a card inactive, commit its id, then activate it: a lost card can never spend."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime

import orjson
from django.conf import settings

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.cards.backstop_limits import mandate_limits, next_review_at, smallest_periodic_limit
from orders.cards.responses import (
    ACCEPTED,
    CREATED,
    SERVER_ERROR,
    CardBusy,
    card_response,
    record_card_rejection,
)
from orders.cards.system_writes import start_write
from orders.core.rules.mandate_rules import Spend, check_mandate_scope, usable_mandate
from orders.core.spending.confirmations import Confirmation, use_confirmation
from orders.errors import Invalid, ServiceError
from orders.handlers.issuing import can_set_limits
from orders.mails.security_notices import spending_notice
from orders.models import Card, Mandate, Merchant, Operation
from orders.models.cards import new_card_id
from orders.payments.accept import move_money
from orders.payments.movements import card_status
from orders.payments.plans import AttemptContext, Plan


def create_card(
    *,
    claim: Claim,
    mandate_id: str,
    cardholder: str,
    handler: str = "stripe",
    confirmation: Confirmation | None = None,
    now: datetime,
) -> ActionResponse:
    """Create and activate a card. Returns 201 with the card, or 202 while it is not ready.

    The activation has an internal key that is derived from the card's id, so a retry replays its
    response too.

    Raises:
        Invalid, MandateError, KeyReused, RequestInProgress, and the errors of `use_confirmation`.
    """
    if handler not in settings.CARD_ISSUERS:
        message = f"Must be one of: {', '.join(settings.CARD_ISSUERS)}."
        raise Invalid("This handler does not issue cards.", errors={"handler": [message]})
    request = _Issue(mandate_id, cardholder, handler, confirmation, now)
    issued = move_money(request, claim, now=now)
    if issued.status == ACCEPTED:
        return card_response(orjson.loads(issued.body)["card_id"], status=ACCEPTED)
    if issued.status != CREATED:
        return issued
    card = Card.objects.get(id=orjson.loads(issued.body)["id"])
    activated = start_write(card, Operation.Type.ACTIVATE, request_id=claim.request_id, now=now)
    if activated is None:  # it was frozen or closed first, or the activation must wait
        card.refresh_from_db()
        status = ACCEPTED if card.status == Card.Status.PENDING else CREATED
        return replace(card_response(card.id, status=status), replayed=issued.replayed)
    if activated.status == ACCEPTED or activated.status >= SERVER_ERROR:
        return card_response(card.id, status=ACCEPTED)
    return replace(activated, replayed=issued.replayed, expires_at=issued.expires_at)


def limits_for(mandate: Mandate) -> dict[str, int]:
    """Return the permanent limits for an issuer without `AdjustableLimits`.

    If the mandate has neither of these two, its smallest period limit caps each purchase.
    """
    limits = {"purchase": mandate.max_per_purchase, "total": mandate.max_total}
    if not any(limits.values()):
        limits["purchase"] = smallest_periodic_limit(mandate)
    return {name: amount for name, amount in limits.items() if amount}


@dataclass(frozen=True, slots=True)
class _Issue:
    mandate_id: str
    cardholder: str
    handler: str
    confirmation: Confirmation | None
    now: datetime

    def read(self, context: AttemptContext) -> tuple[AttemptContext, Card, Rows]:
        claim = context.claim
        mandate = usable_mandate(context.mandate, actor=claim.actor, now=context.key.snapshot_at)
        # Card networks report no SKUs, so this also refuses a mandate that limits them.
        check_mandate_scope(mandate, Spend(), currency=mandate.currency, handler=self.handler)
        if context.earlier:
            card = card_status.lock_card(context.earlier.subject_id)
            if card_status.open_writes(card.id):
                raise CardBusy(card)
        else:
            card = Card(
                id=new_card_id(),
                merchant=Merchant.objects.get(id=claim.merchant),
                mandate=mandate,
                handler=self.handler,
                cardholder=self.cardholder,
                currency=mandate.currency,
                created_by=claim.actor,
                created_at=self.now,
            )
            if can_set_limits(self.handler):
                card.provider_limits = mandate_limits(mandate)
                card.limits_due_at = next_review_at(mandate, now=context.key.snapshot_at)
        rows = use_confirmation(
            self.confirmation, claim, merchant=card.merchant, used_for=card.id, now=self.now
        )
        rows += card_status.updated(card, starting=Operation.Status.SUBMITTING, now=self.now)
        if not context.earlier:
            change = f"requested the card {card.id} for the agent “{mandate.agent}”"
            rows += spending_notice(claim, change, now=self.now)
        return context, card, rows

    def decide(self, snapshot: tuple[AttemptContext, Card, Rows]) -> Plan:
        context, card, rows = snapshot
        assert context.mandate is not None, "`read` checked the mandate"
        limits = card.provider_limits or limits_for(context.mandate)
        if context.earlier:  # the provider rejects a reused key with other parameters
            limits = context.earlier.handler_request["limits"]
        return Plan(
            type=Operation.Type.CARD_ISSUE,
            amount=0,
            handler=card.handler,
            handler_request={"cardholder": card.cardholder, "limits": limits},
            preconditions=[{"name": "allowed_by_mandate", "passed": True}],
            changed=rows,
            subject=card,
            mandate=context.mandate,
            earlier=context.earlier,
        )

    def note(self, claim: Claim, error: ServiceError) -> None:
        record_card_rejection(claim, error, mutation_type=Operation.Type.CARD_ISSUE, now=self.now)
