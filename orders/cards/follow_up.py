"""Continue the work on cards after an operation has ended."""

from __future__ import annotations

from contextlib import suppress

from orders.cards.ledger import sync_authorization
from orders.cards.sync import converge, sync_card
from orders.handlers.base import ProviderUnreadable
from orders.models import CardAuthorization, Operation


def follow_up(operation: Operation, *, actor: str) -> None:
    """Run for each `order_intent` or `payment_check` event of an operation that is final.

    If the provider is down, the card or authorisation stays due for `sync_due`.
    """
    with suppress(ProviderUnreadable):
        if operation.type != Operation.Type.CARD_SPEND:
            converge(operation.subject_id)
            sync_card(operation.subject_id, actor=actor)
            return
        authorization = CardAuthorization.objects.select_related("card__merchant").get(
            card_id=operation.subject_id, reference=operation.handler_request["authorization"]
        )
        if authorization.next_sync_at is not None or operation.contradicted_by:
            sync_authorization(authorization, actor=actor)
