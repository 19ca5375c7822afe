"""Export a list: who took away what, before the first row of it is sent."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.masking import MASKED
from audit.record import record
from idempotency.responses import Claim
from orders.core import audit_lines


@transaction.atomic(durable=True)
def note_export(*, name: str, filters: dict[str, str], claim: Claim, now: datetime) -> None:
    """Put into the trail that a list was taken away, and what it was narrowed to."""
    # A search text is often a buyer's name or address, and an entry cannot be erased.
    facts = {"list": name, "filters": filters | {"q": MASKED} if "q" in filters else filters}
    record([audit_lines.decided(claim, "export_list", facts=facts, now=now)])
