"""A factory for orphan charges, and violations of their constraints."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from orders.models import Operation, OrphanCharge
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant, a_name, an_operation


def an_orphan_charge(**fields: Any) -> OrphanCharge:
    """Insert a charge of 35.00 USD whose operation the database has lost."""
    fields.setdefault("merchant", a_merchant())
    orphan = OrphanCharge(
        **{
            "handler": "stripe",
            "reference": a_name("pi"),
            "operation_name": a_name("op"),
            "amount": 3500,
            "currency": "usd",
            "made_at": timezone.now(),
            **fields,
        }
    )
    orphan.save(force_insert=True)
    return orphan


def duplicate_charge() -> None:
    first = an_orphan_charge()
    an_orphan_charge(merchant=first.merchant, reference=first.reference)


def release_adopted_charge() -> None:
    """Release a charge that already has an order."""
    an_orphan_charge(operation=an_operation(), released_at=timezone.now())


def change_root_id() -> None:
    """Change the operation id that was sent to the provider."""
    Operation.objects.filter(id=an_operation().id).update(root_id=a_name("op"))


VIOLATIONS = [
    Violation("one_row_per_orphan_charge", "a duplicate", duplicate_charge),
    Violation(
        "released_orphan_charges_have_no_operation",
        "releasing an adopted charge",
        release_adopted_charge,
    ),
    Violation("operations_keep_their_names", "another root_id", change_root_id),
]
