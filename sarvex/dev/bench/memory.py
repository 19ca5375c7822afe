"""The web processes' memory after some requests, and after many."""

from __future__ import annotations

import time
from dataclasses import dataclass
from itertools import islice

from sarvex.dev.bench.goods import REPEATS, Workloads
from sarvex.dev.bench.load import run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.console import print_status

MIB = 2**20


@dataclass(frozen=True)
class Memory:
    """The web processes' memory after a number of requests, and how many of those failed."""

    requests: int
    mib: float
    errors: int


def measure(stack: Stack, goods: Workloads, size: Size) -> list[tuple[Memory, Memory]]:
    """Start a web server for each round; return each round's early and late reading."""
    rounds = []
    for number in range(size.target_rounds):
        with stack.running("web-memory", "web") as web:
            web.wait("/readyz")
            early = _read_after(web, goods, size.memory_early, sent=0)
            late = _read_after(web, goods, size.memory_late, sent=early.requests)
        rounds.append((early, late))
        print_status(f"round {number + 1}: {early.mib:.0f} MiB, then {late.mib:.0f} MiB")
    return rounds


def _read_after(web: Server, goods: Workloads, requests: int, *, sent: int) -> Memory:
    missing = requests - sent
    goods.stock(missing // (1 + REPEATS) + 1)
    result = run_load(web.port, islice(goods.mixed(), missing))
    time.sleep(1.0)  # let the background writers empty their queues
    return Memory(requests, web.memory() / MIB, errors=missing - result.statuses[200])
