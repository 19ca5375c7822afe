"""Measure the latency of the same requests with Redis healthy, stopped and hung.

A stopped Redis refuses connections immediately, while a hung one costs a timeout. After either
failure, each web process skips Redis for a backoff period. The results include those first
failures.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from itertools import islice

from sarvex.dev import valkey
from sarvex.dev.bench.goods import COLD, FRESH, WARM, Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError
from sarvex.dev.server_paths import ServerPaths, server_paths

HEALTHY, STOPPED, HUNG = "healthy", "stopped", "hung"
# Low enough that requests rarely queue, which would hide the cost of Redis.
CONNECTIONS = 4
RECOVERY_DELAY = 6.0  # seconds; longer than the backoff, SARVEX_REDIS_REST
MAX_PER_SECOND = 1_000  # checkouts to prepare for each second of load


@dataclass
class Row:
    """One workload's results for each state of Redis."""

    name: str
    results: dict[str, Result] = field(
        default_factory=lambda: {state: Result() for state in (HEALTHY, STOPPED, HUNG)}
    )
    errors: int = 0

    def more(self, state: str) -> float:
        """Return the increase in median latency over a healthy Redis, in milliseconds."""
        return self.results[state].latency(0.5) - self.results[HEALTHY].latency(0.5)


def measure(stack: Stack, goods: Workloads, web: Server, size: Size) -> list[Row]:
    """Alternate the workloads and states, so that all run under the same conditions."""
    rows = [Row(name) for name in (FRESH, WARM, COLD)]
    paths = server_paths(stack.home)
    states: dict[str, Callable[[ServerPaths], AbstractContextManager[None]]] = {
        HEALTHY: lambda _: nullcontext(),
        STOPPED: stopped,
        HUNG: hung,
    }
    for number in range(size.rounds):
        for state, enter_state in states.items():
            goods.stock(int(MAX_PER_SECOND * size.away))
            goods.vacuum()
            time.sleep(RECOVERY_DELAY)
            # Refill the replay cache, and reconnect every process to it.
            run_load(web.port, islice(goods.warm(), 2 * min(len(goods.sent), 1000)))
            with enter_state(paths):
                for row in rows:
                    _run_workload(row, state, goods, web, size)
            fresh = rows[0].results[state].latency(0.5)
            print_status(f"round {number + 1}: Redis {state:8} p50 {fresh:.1f} ms for fresh keys")
    return rows


def _run_workload(row: Row, state: str, goods: Workloads, web: Server, size: Size) -> None:
    """Run one workload. Without Redis, warm and cold replays are the same."""
    workloads: dict[str, Callable[[], Iterator[bytes]]] = {
        FRESH: goods.fresh,
        WARM: goods.warm,
        COLD: goods.cold if state == HEALTHY else goods.warm,
    }
    result = run_load(web.port, workloads[row.name](), connections=CONNECTIONS, seconds=size.away)
    row.errors += result.errors(replays=row.name != FRESH)
    row.results[state].add(result)


@contextmanager
def stopped(places: ServerPaths) -> Iterator[None]:
    """Stop Redis until the block ends."""
    valkey.stop(places)
    try:
        yield
    finally:
        valkey.start(places, tethered=True)


@contextmanager
def hung(places: ServerPaths) -> Iterator[None]:
    """Suspend Redis until the block ends. It accepts connections, but does not respond."""
    server = valkey.running(places)
    if server is None:
        raise DevError("Valkey is not running")
    os.kill(server.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(server.pid, signal.SIGCONT)
