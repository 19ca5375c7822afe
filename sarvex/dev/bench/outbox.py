"""Measure the outbox's throughput, and its delivery lag under load."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

from celery import Celery
from kombu import pools

from sarvex.dev.bench.goods import Goods
from sarvex.dev.bench.load import Result, pour
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.console import say
from sarvex.dev.refusals import Refused

RATE = 200  # completions per second while the lag is measured
LOOK = 0.25  # seconds between polls
PATIENCE = 600.0  # seconds for everything to be delivered

LEFT = "SELECT count(*) FROM idempotency_outboxevent WHERE delivered_at IS NULL"
DUE = "UPDATE idempotency_outboxevent SET due_at = now() + %s::interval WHERE delivered_at IS NULL"
LAGS = """
SELECT count(*),
       percentile_cont(0.5) WITHIN GROUP (ORDER BY delivered_at - created_at),
       percentile_cont(0.99) WITHIN GROUP (ORDER BY delivered_at - created_at)
FROM idempotency_outboxevent WHERE topic = 'sync.order.created' AND id > %s
"""


Written = TypeVar("Written")


@dataclass(frozen=True)
class Drain:
    """A backlog, emptied by two worker processes."""

    events: int
    seconds: float


@dataclass(frozen=True)
class Lag:
    """From an event's transaction to its delivery, in seconds."""

    events: int
    p50: float
    p99: float


@dataclass(frozen=True)
class Deliveries:
    """The results for a backlog, for real completions, and for their events alone."""

    drain: Drain
    completes: Result
    beside_completes: Lag
    announced: float  # simulated completions per second
    beside_events: Lag


def measure(stack: Stack, goods: Goods, web: Server, size: Size) -> Deliveries:
    """Drain a backlog, then measure the lag with real completions and with only their events."""
    goods.database.execute(DUE, ["1 hour"])
    _fill(goods, web, size)
    goods.redis.flushdb()  # drops old wake-ups
    with (
        stack.running("worker", "worker"),
        stack.running("webhooks", "webhooks"),
        stack.running("beat", "beat"),
    ):
        wait_for_workers(stack, 1)
        drain = _drain(stack, goods)
        goods.stock(int(RATE * size.paced) + 1)
        completes, beside_completes = _measure_lag(
            goods, lambda: pour(web.port, goods.fresh(), seconds=size.paced, rate=RATE)
        )
        announced, beside_events = _measure_lag(goods, lambda: _write_events(stack, size))
    say(f"lag, p99: {beside_completes.p99:.3f} s, {beside_events.p99:.3f} s beside events alone")
    return Deliveries(drain, completes, beside_completes, announced, beside_events)


def _fill(goods: Goods, web: Server, size: Size) -> None:
    """Complete checkouts until the backlog is large enough. Each adds two events."""
    missing = size.backlog - _undelivered(goods)
    if missing > 0:
        goods.stock(missing // 2 + 1)
        pour(web.port, goods.fresh())
    goods.database.execute(DUE, ["1 hour"])


def _drain(stack: Stack, goods: Goods) -> Drain:
    goods.vacuum()
    backlog = _undelivered(goods)
    goods.database.execute(DUE, ["0"])
    queue = Celery(broker=stack.redis_url)
    began = time.monotonic()
    for _ in range(2):
        queue.send_task("idempotency.deliver_due", ignore_result=True)
    _wait_until_delivered(goods)
    drain = Drain(backlog, time.monotonic() - began)
    say(f"outbox: {backlog} events in {drain.seconds:.1f} s")
    return drain


def _measure_lag(goods: Goods, write: Callable[[], Written]) -> tuple[Written, Lag]:
    """Call `write`, and return its result with the delivery lag of its events."""
    goods.vacuum()
    newest = goods.database.execute("SELECT max(id) FROM idempotency_outboxevent").fetchone()
    written = write()
    _wait_until_delivered(goods, topic="sync.order.created")
    found = goods.database.execute(LAGS, newest).fetchone()
    if found is None or not found[0]:
        raise Refused("no event was delivered under load")
    count, p50, p99 = found
    return written, Lag(count, p50.total_seconds(), p99.total_seconds())


def _write_events(stack: Stack, size: Size) -> float:
    """Write completion events at `RATE`, and return the rate that was reached."""
    arguments = ("-m", "sarvex.dev.bench.announcer", str(RATE), str(size.paced))
    return float(stack.python(*arguments))


def _undelivered(goods: Goods, topic: str = "") -> int:
    of_topic = " AND topic = %s" if topic else ""
    row = goods.database.execute(LEFT + of_topic, [topic] if topic else []).fetchone()
    return int(row[0]) if row else 0


def _wait_until_delivered(goods: Goods, topic: str = "") -> None:
    deadline = time.monotonic() + PATIENCE
    while _undelivered(goods, topic):
        if time.monotonic() > deadline:
            raise Refused("timed out waiting for the outbox to drain")
        time.sleep(LOOK)


def wait_for_workers(stack: Stack, count: int) -> None:
    """Wait until `count` workers respond to a ping."""
    queue = Celery(broker=stack.redis_url)
    deadline = time.monotonic() + PATIENCE
    while len(queue.control.ping(timeout=1.0) or []) < count:
        if time.monotonic() > deadline:
            raise Refused("the workers do not respond")
    pools.reset()  # Valkey may restart before the next call
