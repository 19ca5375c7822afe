"""Reconcile a merchant's payouts with the provider, in case webhooks were missed."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta

import structlog
from django.conf import settings
from django.db.models import F

from orders.clock import database_now
from orders.currencies import format_amount
from orders.handlers.base import SETTLED_MANUALLY, ProviderUnreadable
from orders.handlers.payouts import PayoutProvider, PayoutState, ProviderPayout, provider_for
from orders.handlers.registry import handler_for
from orders.models import Beneficiary, Merchant, OrphanPayout, Payout
from orders.payments.look_up import is_in_flight
from orders.payouts.recipients import refresh_beneficiary
from orders.payouts.sync import Sync, sync_payout

log = structlog.get_logger(__name__)

SYNCED, MISMATCH, UNREADABLE = "payout_synced", "payout_mismatch", "payout_unreadable"
ORPHANED, LATE = "orphan_payout", "late_payout"
KINDS = {
    Sync.SETTLED: SYNCED,
    Sync.RETURNED: SYNCED,
    Sync.MISMATCH: MISMATCH,
    Sync.ORPHANED: ORPHANED,
    Sync.LATE: LATE,
    Sync.UNIDENTIFIED: UNREADABLE,
}
# How long a paid payout is read again, at a provider that lists no returns.
RETURN_WINDOW = timedelta(days=35)


@dataclass(frozen=True, slots=True, kw_only=True)
class PayoutDiscrepancy:
    """A discrepancy in the provider's payout `reference`. `detail` is a message for staff."""

    kind: str
    reference: str
    detail: str
    operation_id: str = ""

    @property
    def repaired(self) -> bool:
        """Whether Sarvex's records now match the provider's."""
        return self.kind == SYNCED

    @property
    def is_detectable_locally(self) -> bool:
        """Whether an `OrphanPayout` or a contradicted operation records the discrepancy."""
        return self.kind in (ORPHANED, LATE)


def reconcile_payouts(
    merchant: Merchant, handler: str, begin: datetime, end: datetime, actor: str
) -> list[PayoutDiscrepancy]:
    """Sync the payouts made or returned in a period, and the accounts that are still onboarding.

    Raises:
        ProviderUnreadable: a list is incomplete. Changes synced so far are kept.
    """
    if handler not in settings.PAYOUT_PROVIDERS:
        return []
    beneficiaries = Beneficiary.objects.filter(merchant=merchant, handler=handler)
    # Most merchants make no payouts, and their keys may not read any. But a restore can have
    # lost the first beneficiary along with its payouts.
    is_used = beneficiaries.exists()
    if not (is_used or merchant.restored_since):
        return []
    provider, discrepancies = provider_for(handler_for(handler, merchant)), []
    try:
        for reference, current in _payouts(provider, merchant, handler, begin, end):
            discrepancy = _reconcile_payout(merchant, handler, reference, current, actor=actor)
            if discrepancy and discrepancy.kind == MISMATCH:  # the list may be older than the row
                newer = provider.read_payout(reference)
                discrepancy = _reconcile_payout(merchant, handler, reference, newer, actor=actor)
            if discrepancy:
                discrepancies.append(discrepancy)
    except ProviderUnreadable:
        if is_used or discrepancies:
            raise
        log.warning("payouts_not_listed", merchant=merchant.id, handler=handler)
    for beneficiary in beneficiaries.filter(status=Beneficiary.Status.ONBOARDING):
        with suppress(ProviderUnreadable):
            refresh_beneficiary(beneficiary)
    return discrepancies


def _payouts(
    provider: PayoutProvider, merchant: Merchant, handler: str, begin: datetime, end: datetime
) -> Iterator[tuple[str, ProviderPayout | None]]:
    """Yield each payout to compare once, with None for one that cannot be read."""
    paid = Payout.objects.filter(
        merchant=merchant,
        beneficiary__handler=handler,
        status=Payout.Status.PAID,
        amount_returned__lt=F("amount"),
        created_at__gte=begin if provider.lists_returns else begin - RETURN_WINDOW,
        created_at__lt=end,
    )
    manually_failed = Payout.objects.filter(
        merchant=merchant,
        beneficiary__handler=handler,
        status=Payout.Status.FAILED,
        status_reason=SETTLED_MANUALLY,
        updated_at__gte=begin - RETURN_WINDOW,
    ).exclude(provider_reference="")
    orphans = OrphanPayout.held().filter(merchant=merchant, handler=handler)
    unlisted = set(paid.values_list("provider_reference", flat=True))
    unlisted.update(orphans.values_list("provider_reference", flat=True))
    if provider.lists_returns:
        unlisted.update(provider.payouts_returned(begin, end))
    for listed in provider.payouts_made(begin, end):
        unlisted.discard(listed.reference)
        if listed.operation_id:
            yield listed.reference, listed
    for reference in sorted(unlisted):
        yield reference, provider.read_payout(reference)
    # The provider did not know these when staff failed them, so that is no discrepancy.
    for reference in manually_failed.values_list("provider_reference", flat=True):
        if current := provider.read_payout(reference):
            yield reference, current


def _reconcile_payout(
    merchant: Merchant, handler: str, reference: str, current: ProviderPayout | None, *, actor: str
) -> PayoutDiscrepancy | None:
    if current is None:
        detail = "The payout could not be read from the provider."
        return PayoutDiscrepancy(kind=UNREADABLE, reference=reference, detail=detail)
    attempts, now = merchant.operations.filter(root_id=current.operation_id), database_now()
    was_in_flight = any(is_in_flight(attempt, now=now) for attempt in attempts)
    result = sync_payout(merchant, handler, current, actor=actor)
    has_just_ended = was_in_flight or current.state is PayoutState.PENDING
    if result not in KINDS or (result is Sync.SETTLED and has_just_ended):
        return None
    amount = format_amount(current.amount, current.currency)
    return PayoutDiscrepancy(
        kind=KINDS[result],
        reference=reference,
        detail=f"The provider has a {current.state} payout of {amount}: {result}.",
        operation_id=current.operation_id,
    )
