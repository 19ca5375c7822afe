"""Factories for audit entries."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any

from django.utils import timezone

from audit.models import MutationAttempt
from audit.record import new_mutation_id
from tests.audit.rules import sql

Phase = MutationAttempt.Phase


def an_audit_entry(**fields: Any) -> MutationAttempt:
    """Return an unsaved entry, by default of a new attempt."""
    now = timezone.now()
    phase = fields.setdefault("phase", Phase.ATTEMPTED)
    fields.setdefault("completed_at", now if phase == Phase.COMPLETED else None)
    return MutationAttempt(
        **{
            "mutation_id": new_mutation_id(),
            "mutation_type": "refund",
            "merchant_id": "acme",
            "actor": "agent:bot",
            "attempted_at": now,
            "local_status": "submitting",
            **fields,
        }
    )


def a_saved_entry(**fields: Any) -> MutationAttempt:
    entry = an_audit_entry(**fields)
    entry.save(force_insert=True)
    return entry


def days_ago(days: int) -> datetime:
    return timezone.now() - timedelta(days=days)


def set_prune_cutoff(before: datetime | None) -> None:
    """Allow this transaction to delete entries older than `before`, as pruning does."""
    cutoff = before.isoformat() if before else ""
    sql("SELECT set_config('sarvex.prune_audit_before', %s, true)", cutoff)
