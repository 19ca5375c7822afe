"""Record a CSV export in the audit log, before its first row is sent."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.masking import MASKED
from audit.record import record
from idempotency.responses import Claim
from orders.core import audit_entries


@transaction.atomic(durable=True)
def record_export(*, name: str, filters: dict[str, str], claim: Claim, now: datetime) -> None:
    """Write an audit entry with the exported list's name and filters."""
    # A search text is often a buyer's name or address, and an entry cannot be erased.
    facts = {"list": name, "filters": filters | {"q": MASKED} if "q" in filters else filters}
    record([audit_entries.decided(claim, "export_list", facts=facts, now=now)])
