"""The crash matrix covers every operation type."""

from __future__ import annotations

from orders.models import Operation
from tests.crashes.cells import CELLS
from tests.crashes.selection import SPENDING_CELLS, is_always_run


def test_every_operation_type_has_cells():
    assert {cell.operation_type for cell in CELLS} == set(Operation.Type.values)


def test_every_test_run_covers_every_operation_type():
    always_run = [cell for cell in CELLS if is_always_run(cell)]

    assert {cell.operation_type for cell in always_run} == set(Operation.Type.values)
    assert set(SPENDING_CELLS) <= set(always_run)
