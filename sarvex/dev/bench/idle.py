"""Measure the CPU usage of an idle stack."""

from __future__ import annotations

import time

from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.outbox import background
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Process, Stack
from sarvex.dev.console import print_status


def measure(
    stack: Stack, goods: Workloads, started: dict[str, Process], size: Size
) -> dict[str, float]:
    """Start the background processes too, and return each process's share of a core."""
    with background(stack, ("worker", "long-worker")) as workers:
        goods.vacuum()  # otherwise autovacuum runs during the measurement
        time.sleep(size.idle / 4)  # let the startup work finish
        processes = {**started, **workers, **stack.processes}
        before = {name: process.cpu() for name, process in processes.items()}
        time.sleep(size.idle)
        shares = {
            name: (process.cpu() - before[name]) / size.idle for name, process in processes.items()
        }
    print_status(f"idle: {sum(shares.values()):.1%} of a core")
    return shares
