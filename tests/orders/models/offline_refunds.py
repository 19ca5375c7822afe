"""Violations of the constraints on offline refunds."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.utils import timezone

from orders.models import OfflineRefund
from tests.audit.rules import Violation
from tests.orders.models.rows import an_order

RULE = "offline_refunds_have_amount_note_and_author"


def an_offline_refund(**fields: Any) -> OfflineRefund:
    valid = {"amount": 100, "note": "Bank transfer", "recorded_by": "staff:ann"}
    return OfflineRefund.objects.create(
        order=an_order(), created_at=timezone.now(), **(valid | fields)
    )


VIOLATIONS = [
    Violation(RULE, "no amount", partial(an_offline_refund, amount=0)),
    Violation(RULE, "no note", partial(an_offline_refund, note="")),
    Violation(RULE, "no author", partial(an_offline_refund, recorded_by="")),
]
