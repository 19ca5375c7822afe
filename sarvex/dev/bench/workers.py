"""Purchases while the workers, the scheduler and the webhook sender run: latency and CPU."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from celery import Celery
from kombu import pools

from sarvex.dev.bench.goods import MOST_PER_SECOND, Goods
from sarvex.dev.bench.load import Result, pour
from sarvex.dev.bench.outbox import wait_for_workers
from sarvex.dev.bench.provider import provider_delay
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import TWO_BY_FOUR, Process, Server, Stack
from sarvex.dev.bench.webhooks import live_shop
from sarvex.dev.console import say
from sarvex.dev.refusals import Refused

MERCHANT = "bench-webhooks"
LINES = ("worker", "long-worker", "webhooks", "beat")
PROVIDER_MS = 300
RATE = 50  # purchases a second
CONNECTIONS = 100  # enough for two seconds of purchases, so the generator holds none back
POLL_INTERVAL = 0.5  # seconds
TIMEOUT = 900.0  # seconds for a backlog to drain

# Each purchase leaves a recovery event that is due a minute later. Its delivery is work too.
MAKE_DUE = """
UPDATE idempotency_outboxevent SET due_at = now()
WHERE delivered_at IS NULL AND attempts = 0 AND due_at > now()
"""
# What is still to do, as queries that return a row while there is some.
BACKLOGS = {
    "the outbox": "SELECT FROM idempotency_outboxevent"
    " WHERE delivered_at IS NULL AND parked_at IS NULL ORDER BY due_at LIMIT 1",
    "webhooks": "SELECT FROM orders_webhookdelivery WHERE status <> 'delivered' LIMIT 1",
    "search indexing": "SELECT FROM orders_order WHERE search IS NULL"
    " ORDER BY created_at DESC LIMIT 1",
    "audit sealing": "SELECT WHERE (SELECT max(id) FROM audit_mutationattempt)"
    " > (SELECT coalesce(max(last_id), 0) FROM audit_link)",
}
NOTIFIED = """
SELECT (SELECT count(*) FROM orders_order WHERE merchant_id = %(merchant)s),
       (SELECT count(*) FROM orders_webhookdelivery WHERE merchant_id = %(merchant)s)
"""


@dataclass(frozen=True)
class Workers:
    """The background processes, and a merchant whose endpoint receives every event."""

    stack: Stack
    goods: Goods
    processes: dict[str, Process]

    def drain(self) -> None:
        """Return when all work that purchases left behind is done."""
        database, deadline = self.goods.database, time.monotonic() + TIMEOUT
        database.execute(MAKE_DUE)
        with Celery(broker=self.stack.redis_url) as queue:  # beat would wait up to a minute
            queue.send_task("audit.seal_trail", ignore_result=True)
        pools.reset()
        for name, query in BACKLOGS.items():
            while database.execute(query).rowcount:
                if time.monotonic() > deadline:
                    raise Refused(f"the workers did not finish {name}")
                time.sleep(POLL_INTERVAL)


@dataclass(frozen=True)
class CpuRound:
    """One round's purchases, and each process's CPU milliseconds per purchase."""

    result: Result
    cpu_ms: dict[str, float]


@contextmanager
def running(stack: Stack) -> Iterator[Workers]:
    """Run the background processes, with no backlog at the start or at the end."""
    stack.environment["SARVEX_WEBHOOK_ALLOW_PRIVATE"] = "1"
    with live_shop() as url, ExitStack() as started:
        goods = Goods(stack, MERCHANT)
        stack.python("-m", "sarvex.dev.bench.shops", url, MERCHANT)
        processes: dict[str, Process] = {
            line: started.enter_context(stack.running(line, line)) for line in LINES
        }
        wait_for_workers(stack, 2)
        workers = Workers(stack, goods, processes)
        workers.drain()
        yield workers
        workers.drain()
        [(orders, webhooks)] = goods.database.execute(NOTIFIED, {"merchant": MERCHANT}).fetchall()
        if webhooks < orders:
            raise Refused(f"only {webhooks} webhooks were sent for {orders} orders")


def measure_latency(workers: Workers, web: Server, sandbox: Server, size: Size) -> list[Result]:
    """Buy at a fixed rate from a slow provider; return each round's results."""
    goods = workers.goods

    def buy(seconds: float) -> Result:
        return pour(web.port, goods.fresh(), connections=CONNECTIONS, seconds=seconds, rate=RATE)

    goods.stock(int(RATE * (size.lead_in + size.target_rounds * size.paced)) + 1)
    goods.vacuum()
    rounds = []
    with provider_delay(sandbox, PROVIDER_MS):
        buy(size.lead_in)
        for number in range(size.target_rounds):
            rounds.append(result := buy(size.paced))
            p50, p99 = result.latency(0.5), result.latency(0.99)
            say(f"round {number + 1}: p50 {p50:.1f} ms, p99 {p99:.1f} ms with the provider's time")
    return rounds


def measure_cpu(workers: Workers, sandbox: Server, size: Size) -> list[CpuRound]:
    """Buy as in the comparison's fresh row, and count CPU until the backlog is drained."""
    stack, goods, rounds = workers.stack, workers.goods, []
    with stack.running("web-2x4", "web", replaced=TWO_BY_FOUR) as web:
        web.wait("/readyz")
        processes = {"web": web, "sandbox": sandbox, **workers.processes, **stack.processes}
        goods.stock(int(MOST_PER_SECOND * size.warm_up))
        pour(web.port, goods.fresh(), seconds=size.warm_up)
        workers.drain()
        for number in range(size.target_rounds):
            goods.stock(int(MOST_PER_SECOND * size.seconds))
            goods.vacuum()
            before = {name: process.cpu() for name, process in processes.items()}
            result = pour(web.port, goods.fresh(), seconds=size.seconds)
            workers.drain()
            cpu_ms = {
                name: 1000 * (process.cpu() - before[name]) / (result.answers or 1)
                for name, process in processes.items()
            }
            rounds.append(CpuRound(result, cpu_ms))
            say(f"round {number + 1}: {sum(cpu_ms.values()):.2f} ms of CPU a purchase")
    return rounds
