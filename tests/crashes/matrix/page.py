"""Generate docs/contributors/crash-matrix.md from the recorded runs."""

from __future__ import annotations

import os
import platform
import re
from collections.abc import Sequence
from pathlib import Path
from string import Template
from typing import Any

from tests.crashes.cells import CELLS
from tests.crashes.matrix.record import Record, Run, Storm

TEMPLATE = Path(__file__).with_name("page.md.in")


def describe_machine(postgres: str, stacks: int) -> dict[str, Any]:
    """Describe the machine and the versions that a run uses."""
    return {
        "python": platform.python_version(),
        "postgres": postgres.split()[0],
        "cores": os.cpu_count(),
        "stacks": stacks,
    }


def text(record: Record, previous: str = "") -> str:
    """Return the page. With no recorded storms, it keeps those of the `previous` page."""
    template = Template(TEMPLATE.read_text("utf-8"))
    return template.substitute(cells=_cells(record), storms=_storms(record.storms(), previous))


def _cells(record: Record) -> str:
    by_cell = record.runs()
    runs = [run for cell in CELLS for run in by_cell.get(cell, [])]
    if not runs:
        return "No runs are recorded."
    machines = dict.fromkeys(
        "Python {python}, PostgreSQL {postgres}, {stacks} stacks on {cores} cores".format(**machine)
        for machine in record.begun()
    )
    summary = (
        f"**{_passed(runs)} runs passed, covering {len({run.cell for run in runs}):,} of"
        f" {len(CELLS):,} cells.** {_origin(runs)}\n{'; '.join(machines)}."
    )
    by_staff = sum(run.outcome == "resolved by staff" for run in runs)
    slowest = max((run.seconds for run in runs if run.held), default=0)
    recovery = (
        f"Staff had to resolve the operation in {by_staff:,} runs."
        f" The slowest run took {slowest:.1f} s."
    )
    failures = [f"**Failed:** {run.cell}" for run in runs if not run.held]
    return "\n\n".join([summary, recovery, *failures])


def _storms(storms: list[Storm], previous: str) -> str:
    if not storms:
        kept = re.search(r"\*\*\S+ storms passed.*", previous)
        return kept[0] if kept else "No storms are recorded."
    return (
        f"**{_passed(storms)} storms passed.**"
        f" With {sum(storm.struck for storm in storms):,} kills,"
        f" {sum(storm.requests for storm in storms):,} keys led to"
        f" {sum(storm.charges for storm in storms):,} charges and"
        f" {sum(storm.orders for storm in storms):,} orders. {_origin(storms)}"
    )


def _passed(runs: Sequence[Run | Storm]) -> str:
    return f"{sum(run.held for run in runs):,}/{len(runs):,}"


def _origin(runs: Sequence[Run | Storm]) -> str:
    commits = ", ".join(dict.fromkeys(f"`{run.commit}`" for run in runs))
    return f"Commit {commits}, {max(run.at for run in runs)[:10]}."
