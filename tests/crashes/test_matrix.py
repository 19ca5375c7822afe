"""After a crash at any point, each request takes effect at most once."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.crashes.cells import Cell
from tests.crashes.run_cell import run_cell, shop_for
from tests.crashes.selection import selected_cells
from tests.crashes.stack import CrashStack

CELLS = selected_cells()


class TestTheCrashMatrix:
    @pytest.mark.parametrize("cell", CELLS, ids=str)
    def test_cell_passes(self, stack: CrashStack, stripe: SandboxControl, cell: Cell) -> None:
        run_cell(stack, shop_for(stack, cell), cell)
