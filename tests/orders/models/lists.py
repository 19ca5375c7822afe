"""Violations of the constraints on saved views and shipment batches."""

from __future__ import annotations

from uuid import uuid4

from orders.models import SavedView, ShipmentBatch, ShipmentLine
from tests.audit.rules import Violation


def duplicate_view_name() -> None:
    owner = f"staff:{uuid4().hex}"
    for _ in range(2):
        SavedView(owner=owner, name="Mine", query="state=disputed").save(force_insert=True)


def duplicate_line_number() -> None:
    batch = ShipmentBatch.objects.create(id=uuid4(), actor="staff:ann")
    for _ in range(2):
        ShipmentLine(batch=batch, number=1, text="W-1047").save(force_insert=True)


VIOLATIONS = [
    Violation("one_view_per_owner_and_name", "a duplicate name", duplicate_view_name),
    Violation("one_shipment_line_per_number", "a duplicate number", duplicate_line_number),
]
