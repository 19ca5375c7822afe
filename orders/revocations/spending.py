"""Reapply restrictions on mandates and cards. Each function yields a message per change."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from idempotency.rows import write
from orders.buyers.budgets import claim_of, lock_budgets, lock_owned
from orders.core.revocation_log import Kind
from orders.core.spending.budget_pauses import DECLINE_PAUSES, EARLIER
from orders.core.spending.lost_spends import count_lost, mandate_of, predecessor_of_lost
from orders.core.spending.mandate_usage import read_usage
from orders.mandates.change_limits import apply_limits, is_wider
from orders.mandates.change_mandate import REVOKE, SUSPEND, apply_change
from orders.models import Beneficiary, Card, Consent, LostSpend, Mandate, OrphanCharge, Revocation
from orders.models.operation_ids import mandate_id_suffix
from orders.payments.movements import card_status
from orders.payouts.renewal_links import revoke_renewals
from orders.reconciliation.restored_mandates import ACTOR


def suspend_mandate(entry: Revocation, now: datetime) -> Iterator[str]:
    for mandate in _lock(entry) or _lock_substitute(entry):
        pauses = set(entry.details["pauses"]) if mandate.owner_id else {EARLIER}
        if mandate.id != entry.details["mandate"]:
            pauses -= DECLINE_PAUSES  # they concern the other budget's payment method
            if not pauses:
                continue
        if mandate.is_revoked:
            mandate.pauses = sorted(pauses.union(mandate.pauses))
            write([mandate])
            yield f"kept a pause for the successor of the budget {mandate.id}"
            continue
        apply_change(mandate, SUSPEND, claim_of(entry.merchant_id, ACTOR), pauses=pauses, now=now)
        yield f"suspended the mandate {mandate.id}"


def revoke_mandate(entry: Revocation, now: datetime) -> Iterator[str]:
    for mandate in _lock(entry):
        apply_change(mandate, REVOKE, claim_of(entry.merchant_id, ACTOR), now=now)
        yield f"revoked the mandate {mandate.id}"


def end_consent(entry: Revocation, now: datetime) -> Iterator[str]:
    """The method that replaced this one is lost, so the budget has none."""
    if Consent.objects.filter(id=entry.details["consent"], ended_at=None).exists():
        yield from revoke_mandate(entry, now)


def count_lost_budget(entry: Revocation, now: datetime) -> Iterator[str]:
    """Count the payments that were found before this entry. Partial refunds are not deducted."""
    orphans = OrphanCharge.objects.filter(
        merchant=entry.merchant_id, released_at=None, operation__mandate=None
    )
    for orphan in orphans.exclude(operation_name__in=LostSpend.objects.values("operation_name")):
        digits = mandate_id_suffix(orphan.operation_name)
        if digits and entry.details["mandate"].endswith(digits) and (budget := mandate_of(orphan)):
            count_lost(orphan, amount=orphan.amount, returned=0, made_at=orphan.made_at)
            yield f"the payment {orphan} belongs to the mandate {budget.id}"


def lower_limits(entry: Revocation, now: datetime) -> Iterator[str]:
    for mandate in _lock(entry) or _lock_substitute(entry):
        lower = {
            name: limit
            for name, limit in entry.details["limits"].items()
            if is_wider(getattr(mandate, name), than=limit)
        }
        if lower:
            usage = read_usage(mandate.id, now=now)
            apply_limits(mandate, lower, usage, claim_of(entry.merchant_id, ACTOR), now=now)
            yield f"lowered {', '.join(lower)} of the mandate {mandate.id}"


def stop_card(entry: Revocation, now: datetime) -> Iterator[str]:
    cards = Card.objects.filter(id=entry.details["card"]).exclude(target=Card.Target.CLOSED)
    for card in map(card_status.lock_card, cards.values_list("id", flat=True)):
        if entry.kind == Kind.CLOSE_CARD:
            card.target = Card.Target.CLOSED
        else:
            card_status.freeze(card, Card.FrozenReason.REQUESTED)
        write(card_status.updated(card, now=now))
        yield f"the card {card.id} is {card.target}"


def end_renewals(entry: Revocation, now: datetime) -> Iterator[str]:
    beneficiaries = Beneficiary.objects.select_for_update(no_key=True)
    for beneficiary in beneficiaries.filter(id=entry.details["beneficiary"]):
        write(revoke_renewals(beneficiary, now=now))
        yield f"ended the onboarding links of {beneficiary.id}"


def _lock(entry: Revocation) -> list[Mandate]:
    mandates = Mandate.objects.filter(id=entry.details["mandate"])
    return lock_budgets(mandates.exclude(status=Mandate.Status.REVOKED))


def _lock_substitute(entry: Revocation) -> list[Mandate]:
    """Lock the newest successor of a lost or revoked budget, which passes restrictions on."""
    mandates, lost_id = Mandate.objects.filter(merchant=entry.merchant_id), entry.details["mandate"]
    earlier = mandates.filter(id=lost_id).first() or predecessor_of_lost(lost_id, among=mandates)
    if earlier is None or earlier.owner is None:
        return []
    owned = lock_owned(earlier.owner)
    return [row for row in owned if earlier.id in (row.id, *row.predecessors)][-1:]
