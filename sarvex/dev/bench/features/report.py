"""Compare each row's two readings, and print the table."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from sarvex.dev.bench.memory import MIB
from sarvex.dev.bench.sizes import FACTOR

MAX_PAGE_SECONDS = 0.3
MAX_GROWTH = 1.5  # the machine's speed varies between two readings
# Smaller figures count as these. PostgreSQL's CPU is read in ticks of 10 ms.
MIN_SECONDS, MIN_QUERIES, MIN_BYTES = 0.03, 10, MIB


@dataclass(frozen=True)
class Reading:
    seconds: float
    queries: int
    peak_bytes: int
    is_page: bool


@dataclass(frozen=True)
class Comparison:
    name: str
    grows_with: str
    small: Reading
    large: Reading

    @property
    def growth(self) -> float:
        """The worst ratio of the two sizes' figures, divided by the growth of the job.

        Only batches of orders or products may need more queries.
        """
        small, large = self.small, self.large
        job = 1 if self.grows_with == "nothing" else FACTOR
        batches = FACTOR if self.grows_with in ("orders", "products") else 1
        return max(
            large.seconds / max(small.seconds * job, MIN_SECONDS),
            large.queries / max(small.queries * batches, MIN_QUERIES),
            large.peak_bytes / max(small.peak_bytes * job, MIN_BYTES),
        )

    @property
    def misses(self) -> list[str]:
        is_slow = self.large.is_page and self.large.seconds > MAX_PAGE_SECONDS
        return ["GROWS"] * (self.growth > MAX_GROWTH) + ["SLOW"] * is_slow


def lines(comparisons: list[Comparison], errors: dict[str, str]) -> Iterator[str]:
    yield f"growth {'CPU ms':>13} {'queries':>13} {'peak MiB':>13}  {'job':9}{'misses':11}request"
    for row in sorted(comparisons, key=lambda row: -row.growth):
        small, large = row.small, row.large
        yield (
            f"{row.growth:6.2f} {small.seconds * 1000:6.0f} {large.seconds * 1000:6.0f}"
            f" {small.queries:6} {large.queries:6}"
            f" {small.peak_bytes / MIB:6.1f} {large.peak_bytes / MIB:6.1f}"
            f"  {row.grows_with:9}{' '.join(row.misses):11}{row.name}"
        )
    yield from (f"ERROR {name}: {error}" for name, error in errors.items())
    misses = [miss for row in comparisons for miss in row.misses]
    yield (
        f"{len(comparisons) + len(errors)} rows: {misses.count('GROWS')} grow faster than their"
        f" job, {misses.count('SLOW')} pages take over {MAX_PAGE_SECONDS * 1000:.0f} ms,"
        f" {len(errors)} errors"
    )
