"""Reconcile a merchant's payouts and cards. A merchant without any causes no provider call."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from django.conf import settings

from orders.anomalies.anomaly_kinds import NOT_RECONCILED, SPENDING_DIFFERS
from orders.cards.reconcile import reconcile_cards
from orders.handlers.base import ProviderUnreadable
from orders.handlers.payouts import provider_for
from orders.handlers.registry import handler_for
from orders.models import Merchant
from orders.payouts import reconcile as payouts
from orders.payouts.sync import Sync, sync_payout
from orders.reconciliation.discrepancies import Discrepancy

PAYOUT, CARD = "payout", "card"
CARD_SYNCED = "card_synced"
PAYOUT_KINDS = {payouts.MISMATCH: SPENDING_DIFFERS, payouts.UNREADABLE: NOT_RECONCILED}


def reconcile_spending(
    *, merchant: Merchant, handler: str, begin: datetime, end: datetime, actor: str
) -> Iterator[Discrepancy]:
    """Yield a period's payout and card discrepancies, and sync them where possible.

    Raises:
        ProviderUnreadable: a list is incomplete.
    """
    # A restore can have lost a merchant's first beneficiary, and with it every payout's reference.
    is_restored = merchant.restored_since is not None
    if is_restored or merchant.beneficiaries.filter(handler=handler).exists():
        for payout in payouts.reconcile_payouts(merchant, handler, begin, end, actor):
            yield Discrepancy(
                kind=PAYOUT_KINDS.get(payout.kind, payout.kind),
                reference=payout.reference,
                detail=payout.detail,
                operation_id=payout.operation_id,
                repaired=payout.repaired,
                is_detectable_locally=payout.is_detectable_locally,
                resource=PAYOUT,
            )
    may_be_lost = is_restored and merchant.mandates.exists()
    has_cards = merchant.cards.filter(handler=handler).exclude(reference="").exists()
    if handler not in settings.CARD_ISSUERS or not (has_cards or may_be_lost):
        return
    try:
        for card in reconcile_cards(merchant, begin, end, actor, handler=handler):
            yield Discrepancy(
                kind=CARD_SYNCED if card.repaired else SPENDING_DIFFERS,
                reference=card.reference,
                detail=card.detail,
                repaired=card.repaired,
                resource=CARD,
            )
    except ProviderUnreadable as error:
        if has_cards:
            raise
        # Most accounts have no Issuing, so this must not keep the merchant paused.
        yield Discrepancy(
            kind="cards_not_read",
            reference="",
            detail=f"Cards that the database has lost could not be looked for: {error}",
            is_detectable_locally=True,
        )


def payout_matches(merchant: Merchant, handler: str, reference: str, *, actor: str) -> bool:
    """Read and sync a payout again. Returns False if it still differs or cannot be read."""
    current = provider_for(handler_for(handler, merchant)).read_payout(reference)
    return (
        current is not None
        and sync_payout(merchant, handler, current, actor=actor) is not Sync.MISMATCH
    )
