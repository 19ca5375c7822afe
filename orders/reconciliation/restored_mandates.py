"""Suspend and report the mandates that a database restore may have widened.

No provider knows of a lost revocation, so only the merchant can confirm that a mandate is right.
"""

from __future__ import annotations

from django.db import transaction

from idempotency.rows import write
from orders.buyers.budgets import claim_of, lock_budgets
from orders.clock import database_now
from orders.core.revocation_log import muted
from orders.core.spending.budget_pauses import EARLIER, RESTORE, REVIEW, UNCOUNTED, pauses_of
from orders.core.spending.lost_spends import Orphan, mandate_of
from orders.core.spending.mandate_usage import read_usages
from orders.currencies import format_amount
from orders.mandates.change_mandate import RESUME, SUSPEND, apply_change
from orders.models import ConfirmationIntent, Consent, Mandate, Merchant, OrphanCharge, OrphanPayout
from orders.models.operation_ids import mandate_id_suffix
from orders.reconciliation.discrepancies import Discrepancy

ACTOR = "system:after-restore"
ACTIVE, SUSPENDED, NOT_COUNTED = "mandate_active", "mandate_suspended", "payment_not_counted"


def suspend_mandates(merchant: Merchant, *, actor: str) -> None:
    """Suspend each mandate until its lost payments are counted and its owner resumes it."""
    now, claim = database_now(), claim_of(merchant.id, actor)
    # These may have been withdrawn or used since.
    consents = Consent.objects.filter(connection__buyer__merchant=merchant)
    consents.filter(mandate=None, ended_at=None).update(ended_at=now)
    approvals = merchant.confirmation_intents.filter(status=ConfirmationIntent.Status.APPROVED)
    approvals.filter(expires_at__gt=now).update(expires_at=now)
    for mandate_id in Mandate.unended(merchant.id, now).order_by("id").values_list("id", flat=True):
        with muted(), transaction.atomic(durable=True):
            [mandate] = lock_budgets(Mandate.objects.filter(id=mandate_id))
            pauses = {UNCOUNTED} if merchant.restored_since else set()
            if mandate.owner_id:
                pauses.add(RESTORE)
            elif mandate.status == Mandate.Status.ACTIVE or pauses_of(mandate) == {UNCOUNTED}:
                pauses.add(REVIEW)
            elif not pauses_of(mandate):
                pauses.add(EARLIER)
            apply_change(mandate, SUSPEND, claim, pauses=pauses, now=now)


def pause_until_counted(merchant: Merchant, *, actor: str) -> None:
    """Even a mandate that the operator keeps may have been spent at a provider that is unread."""
    now, claim = database_now(), claim_of(merchant.id, actor)
    mandates = Mandate.unended(merchant.id, now).exclude(pauses__contains=[UNCOUNTED])
    for mandate_id in mandates.order_by("id").values_list("id", flat=True):
        with muted(), transaction.atomic(durable=True):
            [mandate] = lock_budgets(Mandate.objects.filter(id=mandate_id))
            stays_paused = mandate.status != Mandate.Status.ACTIVE and not pauses_of(mandate)
            pauses = {UNCOUNTED, EARLIER} if stays_paused else {UNCOUNTED}
            apply_change(mandate, SUSPEND, claim, pauses=pauses, now=now)


def mark_counted(merchant: Merchant, *, actor: str) -> None:
    """Let the mandates be resumed. A budget whose buyer has consented again resumes now."""
    uncounted = merchant.mandates.filter(pauses__contains=[UNCOUNTED])
    claim = claim_of(merchant.id, actor)
    while ids := list(uncounted.values_list("id", flat=True)):  # a new budget can inherit the pause
        for mandate_id in ids:
            with transaction.atomic(durable=True):
                [mandate] = lock_budgets(Mandate.objects.filter(id=mandate_id))
                if mandate.pauses == [UNCOUNTED]:
                    apply_change(mandate, RESUME, claim, pauses={UNCOUNTED}, now=database_now())
                mandate.pauses = sorted(set(mandate.pauses) - {UNCOUNTED})
                write([mandate])


def review_mandates(merchant: Merchant, *, suspend: bool, actor: str) -> list[Discrepancy]:
    """Report each active or suspended mandate, suspending it first if `suspend` is set."""
    if suspend:
        suspend_mandates(merchant, actor=actor)
    mandates = list(Mandate.unended(merchant.id, database_now()).order_by("id"))
    usages = read_usages([mandate.id for mandate in mandates], now=database_now())
    findings = []
    for mandate in mandates:
        held, spent = (
            format_amount(amount, mandate.currency) for amount in usages[mandate.id].total
        )
        detail = (
            f"Agent {mandate.agent} has spent {spent} and holds {held}. A lowered limit, suspension"
            " or revocation that no log has is lost."
        )
        kind = ACTIVE if mandate.status == Mandate.Status.ACTIVE else SUSPENDED
        findings.append(Discrepancy(kind=kind, reference=mandate.id, detail=detail))
    return findings


def uncounted_payments(merchant: Merchant) -> list[Discrepancy]:
    """Report each lost payment that may have had a mandate, but counts towards none."""
    if not merchant.mandates.exists():
        return []
    orphans: list[Orphan] = [
        *OrphanCharge.held().filter(merchant=merchant),
        *OrphanPayout.held().filter(merchant=merchant),
    ]
    findings = []
    for orphan in orphans:
        digits = mandate_id_suffix(orphan.operation_name)
        if digits != "" and mandate_of(orphan) is None:
            cause = "its mandate was lost too" if digits else "an earlier release named none"
            detail = f"No mandate counts {format_amount(orphan.amount, orphan.currency)}: {cause}."
            findings.append(Discrepancy(kind=NOT_COUNTED, reference=str(orphan), detail=detail))
    return findings
