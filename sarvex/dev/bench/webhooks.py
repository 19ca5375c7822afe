"""Measure webhook delivery, and whether an unresponsive endpoint delays the others."""

from __future__ import annotations

import asyncio
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from threading import Thread

from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.outbox import Lag
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Stack, wait_until
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError

SHOPS = [f"shop-{number}" for number in range(50)]
DEAD = "dead-shop"
RATE = 100  # events a second while the lag is measured

# Payloads are padded to the size of an order document.
BACKLOG = """
INSERT INTO idempotency_outboxevent
    (event_id, topic, merchant, subject, sequence, payload, traceparent, created_at, due_at,
     attempts, last_error)
SELECT 'backlog-' || number, 'sync.order.created', 'shop-' || number %% %s, 'backlog-' || number, 1,
       jsonb_build_object('object', 'order', 'pad', repeat('x', 900)), '', now(), now(), 0, ''
FROM generate_series(1, %s) AS number
"""
# Undelivered events, except those of the unresponsive shop.
LEFT = """
SELECT (SELECT count(*) FROM idempotency_outboxevent
        WHERE merchant <> %(dead)s AND topic LIKE 'sync.%%' AND delivered_at IS NULL)
     + (SELECT count(*) FROM orders_webhookdelivery
        WHERE merchant_id <> %(dead)s AND status <> 'delivered')
"""
# From an event's transaction to the shop's response.
LAGS = """
SELECT count(*),
       percentile_cont(0.5) WITHIN GROUP (ORDER BY lag),
       percentile_cont(0.99) WITHIN GROUP (ORDER BY lag)
FROM (
    SELECT extract(epoch FROM attempt.attempted_at - outbox.created_at)
        + attempt.duration_ms / 1000.0 AS lag
    FROM orders_webhookattempt AS attempt
    JOIN orders_webhookdelivery AS delivery ON delivery.id = attempt.delivery_id
    JOIN orders_merchantevent AS event ON event.id = delivery.event_id
    JOIN idempotency_outboxevent AS outbox ON outbox.event_id = event.event_id
    WHERE attempt.response_status = 204 AND outbox.id > %s
) AS answered
"""


@dataclass(frozen=True)
class Webhooks:
    """The time for two processes to send a backlog, and the lag with and without a hung shop."""

    backlog: int
    seconds: float
    alone: Lag
    with_dead_endpoint: Lag


def measure(stack: Stack, goods: Workloads, size: Size) -> Webhooks:
    """Send fifty shops a backlog, then a steady stream, then the same with a hung shop added."""
    with live_shop() as live, _dead_shop() as dead:
        stack.environment["SARVEX_WEBHOOK_ALLOW_PRIVATE"] = "1"
        stack.call("shops.with_endpoints", live, SHOPS)
        stack.call("shops.with_endpoints", dead, [DEAD])
        with stack.running("webhooks", "webhooks"), stack.running("webhooks-2", "webhooks"):
            _wait_until_delivered(goods)
            seconds = _drain(goods, size.backlog)
            alone = _lag(stack, goods, size, SHOPS)
            with_dead_endpoint = _lag(stack, goods, size, [*SHOPS, DEAD])
    return Webhooks(size.backlog, seconds, alone, with_dead_endpoint)


def _drain(goods: Workloads, events: int) -> float:
    """Commit a backlog of events, and return the seconds until all are delivered."""
    goods.database.execute(BACKLOG, [len(SHOPS), events])
    started_at = time.monotonic()
    _wait_until_delivered(goods)
    seconds = time.monotonic() - started_at
    print_status(f"webhooks: {events} in {seconds:.1f} s")
    return seconds


def _lag(stack: Stack, goods: Workloads, size: Size, merchant_ids: list[str]) -> Lag:
    """Write events at a steady rate, and return how long the live shops waited for theirs."""
    goods.vacuum()
    newest = goods.database.execute("SELECT max(id) FROM idempotency_outboxevent").fetchone()
    rate = stack.call("announcer.announce", RATE, size.paced, merchant_ids)
    _wait_until_delivered(goods)
    row = goods.database.execute(LAGS, newest).fetchone()
    if row is None or not row[0]:
        raise DevError("no webhook was delivered")
    lag = Lag(row[0], float(row[1]), float(row[2]), rate)
    print_status(f"webhooks' lag at {rate:.0f}/s: p50 {lag.p50:.3f} s, p99 {lag.p99:.3f} s")
    return lag


def _wait_until_delivered(goods: Workloads) -> None:
    error = "timed out waiting for webhook delivery"
    wait_until(lambda: goods.database.execute(LEFT, {"dead": DEAD}).fetchone() == (0,), error)


class _Receiver(asyncio.Protocol):
    """A minimal HTTP server that returns 204 for every complete request."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport, self.received = transport, b""

    def data_received(self, data: bytes) -> None:
        self.received += data
        head, end, body = self.received.partition(b"\r\n\r\n")
        at = head.lower().find(b"content-length:")
        if end and len(body) >= int(head[at + 15 :].partition(b"\r\n")[0]):
            self.received = b""
            self.transport.write(b"HTTP/1.1 204 No Content\r\n\r\n")


@contextmanager
def live_shop() -> Iterator[str]:
    """Serve all live shops from a thread of this process, which has nothing else to do."""
    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(loop.create_server(_Receiver, "127.0.0.1", 0, backlog=512))
    thread = Thread(target=loop.run_forever)
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        server.close()
        loop.close()


@contextmanager
def _dead_shop() -> Iterator[str]:
    """Accept connections, and never respond."""
    with socket.create_server(("127.0.0.1", 0), backlog=512) as server:
        yield f"http://127.0.0.1:{server.getsockname()[1]}/"
