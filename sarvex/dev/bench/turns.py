"""Measure the CPU of several loads by running them in alternating turns."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from sarvex.dev.bench.load import Result
from sarvex.dev.bench.stack import Server, Stack

SLICES = 8  # of each round; short turns spread the machine's drift evenly over the rows


@dataclass
class Cost:
    """The requests of one load. `cpu` is the web server's and PostgreSQL's."""

    name: str
    result: Result = field(default_factory=Result, kw_only=True)
    cpu: float = field(default=0.0, kw_only=True)

    @property
    def cpu_ms(self) -> float:
        return 1000 * self.cpu / (self.result.answers or 1)


def run_round[Row: Cost](
    stack: Stack, web: Server, rows: Sequence[Row], send: Callable[[Row], Result]
) -> None:
    """Call `send` for each row `SLICES` times, and add up its results and CPU."""
    processes = [web, stack.processes["PostgreSQL"]]
    for index in range(SLICES):
        for row in reversed(rows) if index % 2 else rows:
            before = sum(process.cpu() for process in processes)
            row.result.add(send(row))
            row.cpu += sum(process.cpu() for process in processes) - before
