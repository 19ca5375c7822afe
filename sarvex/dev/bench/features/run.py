"""Run each row in two processes in turn, so that both sizes meet the same conditions."""

from __future__ import annotations

import os
import re
import signal
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from multiprocessing import get_context
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import django
import psycopg

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.dev.bench.budget import MAIL
from sarvex.dev.bench.features.report import Comparison, Reading
from sarvex.dev.bench.features.rows import MERCHANT, Row, all_rows
from sarvex.dev.bench.sizes import Size, Volume
from sarvex.dev.bench.stack import Stack
from sarvex.dev.console import print_status, progress
from sarvex.dev.tether import set_parent_death_signal

if TYPE_CHECKING:
    from sarvex.dev.bench.features.measure import Bench

ROWS_PER_STATUS = 50
_bench: Bench  # in each of the two processes


def measure(stack: Stack, size: Size, only: str) -> tuple[list[Comparison], dict[str, str]]:
    """Return the rows' figures, and the error of each row that failed."""
    comparisons, errors = [], {}
    with ExitStack() as started:
        sides = [
            started.enter_context(_process(stack, number, volume))
            for number, volume in enumerate((size.volume, size.volume.larger()), 1)
        ]
        rows = [row for row in sides[0].submit(all_rows).result() if re.search(only, row.name)]
        started.enter_context(progress("measuring the features"))
        for number, row in enumerate(rows, 1):
            try:
                comparisons.append(_compare(sides, row, size.repeats))
            except Exception as error:  # noqa: BLE001 (the other rows are still worth measuring)
                errors[row.name] = repr(error)
            if number % ROWS_PER_STATUS == 0:
                print_status(f"{number} of {len(rows)} rows")
    return comparisons, errors


def _compare(sides: list[ProcessPoolExecutor], row: Row, repeats: int) -> Comparison:
    costs = [side.submit(_call, "cost", row, repeats).result() for side in sides]
    peaks = [side.submit(_call, "memory", row) for side in sides]  # slow, so both run at once
    wait(peaks)
    small, large = (Reading(*cost, *peak.result()) for cost, peak in zip(costs, peaks, strict=True))
    return Comparison(row.name, row.grows_with, small, large)


@contextmanager
def _process(stack: Stack, number: int, volume: Volume) -> Iterator[ProcessPoolExecutor]:
    """Start Django on a copy of a kept database, with a Redis database of its own."""
    with ExitStack() as started:
        with progress(f"preparing {volume}"):
            kept = stack.kept(str(volume.orders))
            _seed(kept, volume.orders)
            copy = started.enter_context(kept.copy(f"features_{number}"))
            copy.environment |= MAIL | {"REDIS_URL": f"{stack.redis_url[:-1]}{number}"}
            copy.environment["SARVEX_REVOCATION_DIR"] = started.enter_context(TemporaryDirectory())
            process = started.enter_context(ProcessPoolExecutor(1, get_context("spawn")))
            process.submit(_start, copy, volume).result()
        yield process


def _seed(stack: Stack, purchases: int) -> None:
    """Seed the purchases that a kept database lacks."""
    with psycopg.connect(stack.database_url) as database:
        count = "SELECT count(*) FROM orders_checkoutsession WHERE merchant_id = %s"
        [(seeded,)] = database.execute(count, [MERCHANT]).fetchall()
    if seeded < purchases:
        print_status(f"seeding {purchases - seeded:,} purchases")
        stack.manage("seed_orders", str(purchases - seeded), "--jobs=2", "--yes")
    else:
        print_status(f"reusing {seeded:,} purchases")


def _start(stack: Stack, volume: Volume) -> None:
    global _bench
    set_parent_death_signal(signal.SIGTERM)
    os.environ.update(stack.environment, DJANGO_SETTINGS_MODULE="sarvex.settings")
    with (stack.logs / "features.log").open("a") as log:
        for stream in (1, 2):
            os.dup2(log.fileno(), stream)
    raise_gc_threshold()  # as the servers do
    django.setup()
    from sarvex.dev.bench.features.measure import Bench  # imports models

    _bench = Bench(volume, stack.processes["PostgreSQL"])


def _call(method: str, *arguments: Any) -> Any:
    return getattr(_bench, method)(*arguments)
