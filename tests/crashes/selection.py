"""Select the crash matrix cells that the test suite runs.

`make crash-matrix` runs all of them.
"""

from __future__ import annotations

import random
import shutil
import subprocess
from functools import cache
from itertools import cycle

from sarvex.dev.servers import CHECKOUT
from tests.crashes.cells import BANK, CART, CELLS, FOLLOW_UPS, PROTOCOLS, SECOND_REQUEST, Cell
from tests.crashes.point_names import POINTS
from tests.crashes.spending.table import SPENDING

# Test a Stripe purchase once at every crash point, cycling through the follow-ups.
PURCHASES = tuple(zip(POINTS, cycle(FOLLOW_UPS)))
# The crash points and follow-ups for the other Stripe scenarios.
OTHER_SCENARIOS = (
    ("web: provider acted", "same key"),
    ("look-up: provider working", "new key"),
)
# Providers differ in their look-ups, which the contract suite checks for every operation.
OTHER_PROVIDERS = (
    ("complete", "web: provider acted", "new key"),
    (SECOND_REQUEST, "web: provider acted", "same key"),
    ("refund", "web: provider acted", "same key"),
)
# Cover every operation type under a mandate, and every follow-up.
SPENDING_CELLS = (
    Cell("spending: purchase", "web: accepted, not sent", "new key"),
    Cell("spending: payout", "worker: outcome received, not settled", "same key"),
    Cell("spending: payout", "web: provider acted", "no retry", "paypal"),
    Cell("spending: payout", "web: accepted, not sent", "staff repeat", "paypal"),
    Cell("spending: onboarding", "web: provider acted", "staff"),
    Cell("spending: card issue", "web: outcome received, not settled", "no retry"),
    Cell("spending: activation", "web: provider acted", "same key"),
    Cell("spending: freeze", "web: accepted, not sent", "no retry"),
    Cell("spending: unfreeze", "web: settle not committed", "event"),
    Cell("spending: close on revoke", "worker: provider acted", "no retry"),
    Cell("spending: card payment", "web: approved, response not sent", "no retry"),
)
PROTOCOL_CELLS = (
    Cell("protocol: mcp", "web: provider acted", "new key"),
    Cell(CART, "web: accepted, not sent", "same key"),
    Cell(CART, "web: settle not committed", "new key"),
    Cell("protocol: ucp", "web: outcome received, not settled", "same key"),
    Cell("protocol: ucp over mcp", "web: settled, response not sent", "same key"),
    Cell("protocol: page", "web: provider acted", "new key"),
    Cell("protocol: page", "web: accepted, not sent", "new key"),
    Cell(BANK, "web: provider acted", "new key"),
    Cell("protocol: acp", "web: accepted, not sent", "same key"),
)
SAMPLE_SIZE = 2
COMMON_CELLS = (
    Cell("complete", "web: accepted, not sent", "no retry"),
    Cell("complete", "web: provider acted", "same key"),
    Cell("complete", "worker: outcome received, not settled", "new key"),
    Cell("refund", "web: provider acted", "same key"),
)


def selected_cells() -> list[Cell]:
    """Return the cells to run, in matrix order."""
    return [cell for cell in CELLS if is_always_run(cell) or cell in _sample()]


def description() -> str:
    """Describe the cells sampled for this commit, and how to rerun one."""
    names = "\n".join(f"  {cell}" for cell in _sample())
    return (
        f"crash matrix: {len(selected_cells())} of {len(CELLS)} cells, with these sampled for this"
        f' commit; to repeat one: make crash-matrix TIMES=1 ONLY="its name"\n{names}'
    )


def is_always_run(cell: Cell) -> bool:
    if cell in COMMON_CELLS:
        return True
    if cell.scenario in SPENDING:
        return cell in SPENDING_CELLS
    if cell.scenario in PROTOCOLS:
        return cell in PROTOCOL_CELLS
    if cell.provider != "stripe":
        return (cell.scenario, cell.point, cell.follow_up) in OTHER_PROVIDERS
    always = PURCHASES if cell.scenario == "complete" else OTHER_SCENARIOS
    return (cell.point, cell.follow_up) in always


@cache
def _sample() -> list[Cell]:
    """Sample the remaining cells at random, with the commit hash as the seed."""
    others = [cell for cell in CELLS if not is_always_run(cell)]
    return sorted(random.Random(_commit()).sample(others, SAMPLE_SIZE))


def _commit() -> str:
    """Return the current commit, or an empty string without git or a repository."""
    if not shutil.which("git"):
        return ""
    command = ["git", "rev-parse", "HEAD"]
    result = subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False)
    return result.stdout.strip()
