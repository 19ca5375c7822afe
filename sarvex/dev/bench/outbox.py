"""Measure the outbox's throughput, and its delivery lag under load."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from celery import Celery
from kombu import pools

from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack, wait_until
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError

RATE = 200  # completions per second while the lag is measured
POLL_INTERVAL = 0.25  # seconds between polls

LEFT = "SELECT count(*) FROM idempotency_outboxevent WHERE delivered_at IS NULL"
DUE = "UPDATE idempotency_outboxevent SET due_at = now() + %s::interval WHERE delivered_at IS NULL"
LAGS = """
SELECT count(*),
       percentile_cont(0.5) WITHIN GROUP (ORDER BY delivered_at - created_at),
       percentile_cont(0.99) WITHIN GROUP (ORDER BY delivered_at - created_at)
FROM idempotency_outboxevent WHERE topic = 'sync.order.created' AND id > %s
"""


@dataclass(frozen=True)
class Drain:
    """A backlog, emptied by two worker processes."""

    events: int
    seconds: float


@dataclass(frozen=True)
class Lag:
    """The seconds until events were delivered, at `rate` events a second."""

    events: int
    p50: float
    p99: float
    rate: float = 0.0


@dataclass(frozen=True)
class Deliveries:
    """The results for a backlog, for real completions, and for their events alone."""

    drain: Drain
    completes: Result
    completion_lag: Lag
    announced: float  # simulated completions per second
    event_lag: Lag


def measure(stack: Stack, goods: Workloads, web: Server, size: Size) -> Deliveries:
    """Drain a backlog, then measure the lag with real completions and with only their events."""
    goods.database.execute(DUE, ["1 hour"])
    _fill(goods, web, size)
    goods.redis.flushdb()  # drops old wake-ups
    with background(stack):
        drain = _drain(stack, goods)
        goods.stock(int(RATE * size.paced) + 1)
        completes, completion_lag = _measure_lag(
            goods, lambda: run_load(web.port, goods.fresh(), seconds=size.paced, rate=RATE)
        )
        announced, event_lag = _measure_lag(
            goods, lambda: stack.call("announcer.announce", RATE, size.paced, [])
        )
    print_status(f"lag, p99: {completion_lag.p99:.3f} s, {event_lag.p99:.3f} s beside events alone")
    return Deliveries(drain, completes, completion_lag, announced, event_lag)


def _fill(goods: Workloads, web: Server, size: Size) -> None:
    """Complete checkouts until the backlog is large enough. Each adds two events."""
    missing = size.backlog - _undelivered(goods)
    if missing > 0:
        goods.stock(missing // 2 + 1)
        run_load(web.port, goods.fresh())
    goods.database.execute(DUE, ["1 hour"])


def _drain(stack: Stack, goods: Workloads) -> Drain:
    goods.vacuum()
    backlog = _undelivered(goods)
    goods.database.execute(DUE, ["0"])
    queue = Celery(broker=stack.redis_url)
    started_at = time.monotonic()
    for _ in range(2):
        queue.send_task("idempotency.deliver_due", ignore_result=True)
    _wait_until_delivered(goods)
    drain = Drain(backlog, time.monotonic() - started_at)
    print_status(f"outbox: {backlog} events in {drain.seconds:.1f} s")
    return drain


def _measure_lag[Written](goods: Workloads, write: Callable[[], Written]) -> tuple[Written, Lag]:
    """Call `write`, and return its result with the delivery lag of its events."""
    goods.vacuum()
    newest = goods.database.execute("SELECT max(id) FROM idempotency_outboxevent").fetchone()
    written = write()
    _wait_until_delivered(goods, topic="sync.order.created")
    found = goods.database.execute(LAGS, newest).fetchone()
    if found is None or not found[0]:
        raise DevError("no event was delivered under load")
    count, p50, p99 = found
    return written, Lag(count, p50.total_seconds(), p99.total_seconds())


def _undelivered(goods: Workloads, topic: str = "") -> int:
    of_topic = " AND topic = %s" if topic else ""
    row = goods.database.execute(LEFT + of_topic, [topic] if topic else []).fetchone()
    return int(row[0]) if row else 0


def _wait_until_delivered(goods: Workloads, topic: str = "") -> None:
    error = "timed out waiting for the outbox to drain"
    wait_until(lambda: not _undelivered(goods, topic), error, interval=POLL_INTERVAL)


@contextmanager
def background(stack: Stack, workers: Sequence[str] = ("worker",)) -> Iterator[dict[str, Server]]:
    """Run these workers, the webhook sender and beat. Yield them once the workers respond."""
    with ExitStack() as started:
        names = (*workers, "webhooks", "beat")
        processes = {name: started.enter_context(stack.running(name, name)) for name in names}
        ping = Celery(broker=stack.redis_url).control.ping
        error = "the workers do not respond"
        wait_until(lambda: len(ping(timeout=1.0) or []) >= len(workers), error)
        pools.reset()  # Valkey may restart before the next call
        yield processes
