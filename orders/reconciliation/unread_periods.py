"""Find the lost payments of a provider that `after_restore` skipped, and let mandates resume."""

from __future__ import annotations

from copy import copy

from django.db import transaction

from audit.record import record
from orders.anomalies.anomaly_kinds import ORPHAN_CHARGE
from orders.clock import database_now
from orders.core.audit_entries import change_entry
from orders.models import UnreadPeriod
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.reconciliation import after_restore
from orders.reconciliation.restored_mandates import ACTOR, mark_counted, uncounted_payments


def read_skipped() -> list[str]:
    """Read each skipped provider of the open merchants, and return lines for the operator."""
    lines = []
    for period in UnreadPeriod.objects.filter(merchant__restored_since=None).order_by("id"):
        try:
            lines += _read(period)
        except after_restore.ReconciliationIncomplete as error:
            lines.append(f"{period}: not counted: {error}")
        else:
            end_period(period, is_read=True)
            lines.append(f"{period}: counted")
    return lines


def end_period(period: UnreadPeriod, *, is_read: bool) -> None:
    """Delete the period last, so that an interrupted run can be resumed."""
    period.merchant.refresh_from_db()
    others = UnreadPeriod.objects.filter(merchant=period.merchant).exclude(id=period.id)
    if not (others.exists() or period.merchant.restored_since):
        mark_counted(period.merchant, actor=ACTOR)
    with transaction.atomic(durable=True):
        UnreadPeriod.objects.filter(id=period.id).delete()
        facts, now = {"handler": period.handler, "is_read": is_read}, database_now()
        name, merchant_id = "end_unread_period", period.merchant_id
        record([change_entry(name, actor=ACTOR, now=now, facts=facts, merchant_id=merchant_id)])


def _read(period: UnreadPeriod) -> list[str]:
    merchant = copy(period.merchant)  # as it was while closed, which also finds lost payouts
    merchant.restored_since, merchant.closed_at = period.since, period.closed_at
    listed = {period.handler: after_restore.listed_until(merchant, period.handler)}
    after_restore.check_account(merchant, period.handler)
    progress = after_restore.reconcile_slice(
        merchant,
        listed,
        period.since,
        period.closed_at + MAX_CLOCK_SKEW,
        is_last=False,
        actor=ACTOR,
    )
    older = after_restore.reconcile_unfinished(
        merchant, [period.handler], until=progress.until, actor=ACTOR
    )
    findings = [*progress.findings, *older.findings, *uncounted_payments(merchant)]
    return [
        f"{merchant.id}: {finding.line()}" for finding in findings if finding.kind != ORPHAN_CHARGE
    ]
