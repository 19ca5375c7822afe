"""Count the payments and payouts that a restore has lost towards their mandates."""

from __future__ import annotations

from datetime import datetime

from django.db.models import QuerySet

from orders.core.revocation_log import Kind
from orders.core.spending.mandate_usage import day_of
from orders.handlers.modes import provider_mode
from orders.models import LostSpend, Mandate, Operation, OrphanCharge, OrphanPayout, Revocation
from orders.models.operation_ids import mandate_id_suffix

Orphan = OrphanCharge | OrphanPayout


def named_mandate(orphan: Orphan) -> Mandate | None:
    """Return the mandate that the lost operation's id names, unless it was lost too."""
    digits = mandate_id_suffix(orphan.operation_name)
    mandates = orphan.merchant.mandates.filter(currency=orphan.currency)
    return mandates.filter(id__endswith=digits).first() if digits else None


def mandate_of(orphan: Orphan) -> Mandate | None:
    """Return the `named_mandate`, or else its predecessor."""
    if not (digits := mandate_id_suffix(orphan.operation_name)):
        return None
    mandates = orphan.merchant.mandates.filter(currency=orphan.currency)
    return named_mandate(orphan) or predecessor_of_lost(digits, among=mandates)


def predecessor_of_lost(id_ending: str, *, among: QuerySet[Mandate]) -> Mandate | None:
    """Return the newest surviving budget that a lost one continued, according to the log."""
    entries = Revocation.objects.filter(
        kind=Kind.CONTINUE_BUDGET, details__mandate__endswith=id_ending
    )
    ids = [mandate_id for entry in entries for mandate_id in entry.details["predecessors"]]
    return among.filter(id__in=ids).order_by("id").last()


def count_lost(orphan: Orphan, *, amount: int, returned: int, made_at: datetime) -> None:
    """Count an orphan once, as its reservation would have."""
    mandate, merchant = mandate_of(orphan), orphan.merchant
    if mandate is None or merchant.excludes(livemode := provider_mode(orphan.handler, merchant)):
        return
    spent = max(amount - returned, 0) if mandate.refunds_restore else amount
    # A charge is held again if its refund fails. No lock orders a payout with its adoption.
    spends = LostSpend.objects
    store = spends.update_or_create if isinstance(orphan, OrphanCharge) else spends.get_or_create
    store(
        operation_name=orphan.operation_name,
        reference=str(orphan),
        defaults={
            "mandate": mandate,
            "day": day_of(made_at, mandate.time_zone),
            "amount": spent,
            "livemode": livemode,
        },
    )


def release_adopted_spend(operation: Operation) -> None:
    """Stop counting the orphan that an operation has adopted, if its reservation counts it."""
    if operation.mandate_id:
        _spends(operation.root_id, operation.reference).update(amount=0)


def release_lost(operation_name: str, reference: str, *, is_refund: bool = False) -> None:
    """Stop counting money that never moved, or whose refund restores the mandate's limit."""
    spends = _spends(operation_name, reference)
    (spends.filter(mandate__refunds_restore=True) if is_refund else spends).update(amount=0)


def _spends(operation_name: str, reference: str) -> QuerySet[LostSpend]:
    return LostSpend.objects.filter(operation_name=operation_name, reference=reference)
