"""New purchases and replays, compared with a naive view with and without `idemkit`."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from importlib.util import find_spec

from sarvex.dev.bench.goods import COLD, FRESH, MAX_PER_SECOND, WARM, Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import TWO_BY_FOUR, Process, Server, Stack
from sarvex.dev.console import print_status

NAIVE, IDEMKIT = "naive view", "naive + idemkit"
ROWS = (NAIVE, IDEMKIT, FRESH, WARM, COLD)


@dataclass
class Row:
    """One workload's results over all rounds."""

    name: str
    result: Result = field(default_factory=Result)
    cpu: dict[str, float] = field(default_factory=lambda: defaultdict(float))  # of each process
    errors: int = 0
    rounds: list[Result] = field(default_factory=list)


def measure(
    stack: Stack, goods: Workloads, sandbox: Server, size: Size, names: Collection[str]
) -> list[Row]:
    """Measure these of the `ROWS` in turns."""
    settings = {"DJANGO_SETTINGS_MODULE": "sarvex.dev.bench.naive_settings"}
    with (
        stack.running("web-2x4", "web", replaced=TWO_BY_FOUR) as sarvex,
        stack.running("naive", "web", replaced=TWO_BY_FOUR, **settings) as naive,
    ):
        workloads: dict[str, tuple[Server, Callable[[], Iterator[bytes]]]] = {
            NAIVE: (naive, lambda: goods.purchases("/naive")),
            IDEMKIT: (naive, lambda: goods.purchases("/idemkit")),
            FRESH: (sarvex, goods.fresh),
            WARM: (sarvex, goods.warm),
            COLD: (sarvex, goods.cold),
        }
        workloads = {name: workload for name, workload in workloads.items() if name in names}
        if find_spec("idemkit"):
            stack.python("-m", "idemkit.cli", "init-pg", stack.database_url)
        else:
            del workloads[IDEMKIT]
        for server in (sarvex, naive):
            server.wait("/readyz")
        rows = {name: Row(name) for name in workloads}
        # Fill the tables first. PostgreSQL scans a table that was empty when last analysed.
        for web, requests in workloads.values():
            goods.stock(int(MAX_PER_SECOND * size.warm_up))
            run_load(web.port, requests(), seconds=size.warm_up)
        for number in range(size.target_rounds):
            for name, (web, requests) in workloads.items():
                goods.stock(int(MAX_PER_SECOND * (size.warm_up + size.seconds)))
                goods.vacuum()
                run_load(web.port, requests(), seconds=size.warm_up)
                processes = {"web": web, "sandbox": sandbox, **stack.processes}
                result = _measured(rows[name], web.port, processes, requests(), size)
                rate, p99 = result.per_second(), result.latency(0.99)
                print_status(f"round {number + 1}: {name:15} {rate:6.0f}/s, p99 {p99:.1f} ms")
    return list(rows.values())


def _measured(
    row: Row, port: int, processes: dict[str, Process], requests: Iterator[bytes], size: Size
) -> Result:
    before = {name: process.cpu() for name, process in processes.items()}
    result = run_load(port, requests, seconds=size.seconds)
    for name, process in processes.items():
        row.cpu[name] += process.cpu() - before[name]
    row.errors += result.errors(replays=row.name in {WARM, COLD})
    row.result.add(result)
    row.rounds.append(result)
    return result
