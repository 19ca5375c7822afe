"""The audit entries that limit and revoke renewals. They are found by their indexed key."""

from __future__ import annotations

from datetime import datetime

from django.db.models import QuerySet

from audit.models import MutationAttempt
from orders.core import audit_entries
from orders.models import Beneficiary

ACTOR = "system:onboarding"


def renewal_entries(beneficiary: Beneficiary, key: str, actor: str) -> QuerySet[MutationAttempt]:
    return MutationAttempt.objects.filter(
        merchant_id=beneficiary.merchant_id, idempotency_key=key, actor=actor
    )


def audit_entry(
    mutation_type: str, beneficiary: Beneficiary, key: str, actor: str, *, now: datetime
) -> MutationAttempt:
    facts = {"beneficiary_id": beneficiary.id}
    entry = audit_entries.change_entry(
        mutation_type, actor=actor, now=now, facts=facts, merchant_id=beneficiary.merchant_id
    )
    entry.idempotency_key = key
    return entry
