"""The crash cells of `make test`. `test_matrix.py` runs the others."""

from __future__ import annotations

import pytest

from tests.crashes.run_cell import run_cell
from tests.crashes.selection import SMOKE
from tests.shop import open_shop


@pytest.mark.parametrize("cell", SMOKE, ids=str)
def test_recovers_from_a_crash(stack, stripe, cell):
    run_cell(stack, open_shop("crash"), cell)
