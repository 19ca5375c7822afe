"""Compare purchase throughput in a large database and in one a tenth of its size."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import dataclass, field

import psycopg

from sarvex.dev.bench.goods import MAX_PER_SECOND, Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import TWO_BY_FOUR, Server, Stack
from sarvex.dev.console import print_status

MERCHANT = "seeded"


@dataclass
class ScaleResult:
    """Each round's results, with `purchases` existing purchases in the database."""

    purchases: int
    rounds: list[Result] = field(default_factory=list)


def seed(stack: Stack, purchases: int) -> None:
    """Seed the purchases that a kept database lacks."""
    with psycopg.connect(stack.database_url) as database:
        count = "SELECT count(*) FROM orders_checkoutsession WHERE merchant_id = %s"
        [(seeded,)] = database.execute(count, [MERCHANT]).fetchall()
    if seeded < purchases:
        print_status(f"seeding {purchases - seeded:,} purchases")
        stack.manage("seed_orders", str(purchases - seeded), "--jobs=2", "--yes")
    else:
        print_status(f"reusing {seeded:,} purchases")


def measure(stack: Stack, size: Size) -> tuple[ScaleResult, ScaleResult]:
    """Buy in both databases in turn; return the smaller's results, then the larger's.

    The seeded databases are kept for the next run, and only copies of them are written to.
    """
    small, large = ScaleResult(size.purchases // 10), ScaleResult(size.purchases)
    with ExitStack() as started:
        setups: list[tuple[ScaleResult, Workloads, Server]] = []
        for name, side in (("small", small), ("large", large)):
            kept = stack.kept(str(side.purchases))
            seed(kept, side.purchases)
            copy = started.enter_context(kept.copy(name))
            goods = Workloads(copy, MERCHANT, exists=True)
            web = started.enter_context(copy.running(f"web-{name}", "web", replaced=TWO_BY_FOUR))
            web.wait("/readyz")
            goods.stock(int(MAX_PER_SECOND * (size.warm_up + size.seconds)))
            run_load(web.port, goods.fresh(), seconds=size.warm_up)
            goods.vacuum()
            setups.append((side, goods, web))
        for number in range(size.target_rounds):
            for side, goods, web in setups[::-1] if number % 2 else setups:
                goods.stock(int(MAX_PER_SECOND * (size.warm_up + size.seconds)))
                run_load(web.port, goods.fresh(), seconds=size.warm_up)
                side.rounds.append(
                    result := run_load(web.port, goods.fresh(), seconds=size.seconds)
                )
                print_status(
                    f"round {number + 1}: {result.per_second():.0f}/s beside {side.purchases:,}"
                )
    return small, large
