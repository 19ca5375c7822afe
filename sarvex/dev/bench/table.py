"""The table that `make bench` prints."""

from __future__ import annotations

from sarvex.dev.bench import targets
from sarvex.dev.bench.phases import Figures
from sarvex.dev.bench.throughput import IDEMKIT, NAIVE, Row

INSTALL_IDEMKIT = ".venv/bin/pip install -r requirements/bench.txt"


def lines(figures: Figures) -> list[str]:
    return [*_comparison(figures.rows), *_targets(figures)]


def _comparison(rows: list[Row]) -> list[str]:
    """Each row's ratio to the first, its rate and latencies, and the CPU of one request."""
    if not rows:
        return []
    ratio = "/ naive" if rows[0].name == NAIVE else "ratio"
    table = [
        "2 workers x 4 threads, 16 connections, a provider without latency; CPU in ms a request",
        f"{'':16}{ratio:>8}{'req/s':>8}{'p50 ms':>8}{'p99 ms':>8}{'errors':>8}{'CPU':>8}"
        + "".join(f"{name:>12}" for name in rows[0].cpu)
        + f"{'generator':>12}",
    ]
    baseline = rows[0].result.per_second() or 1.0
    for row in rows:
        result = row.result
        per_request = 1000 / (result.answers or 1)
        table.append(
            f"{row.name:16}{result.per_second() / baseline:>8.2f}{result.per_second():>8.0f}"
            f"{result.latency(0.5):>8.1f}{result.latency(0.99):>8.1f}{row.errors:>8}"
            f"{sum(row.cpu.values()) * per_request:>8.2f}"
            + "".join(f"{seconds * per_request:>12.2f}" for seconds in row.cpu.values())
            + f"{result.cpu * per_request:>12.2f}"
        )
    if IDEMKIT not in {row.name for row in rows}:
        table.append(f"{IDEMKIT:16} not installed: {INSTALL_IDEMKIT}")
    return table


def _targets(figures: Figures) -> list[str]:
    """The closing table: each target's figure, and whether it is met."""
    rows = [(row.name, row.measured, row.target, row.verdict) for row in targets.targets(figures)]
    if not rows:
        return []
    rows.insert(0, ("speed target", "measured", "target", "result"))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    table = ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]
    return [*targets.notes(figures), "", *table]
