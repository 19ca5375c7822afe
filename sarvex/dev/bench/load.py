"""A lightweight load generator: raw HTTP/1.1 over keep-alive connections, on one asyncio loop.

It shares the CPU with the server under test. So it sends prepared bytes, and parses only a
response's status, length and replay header.
"""

from __future__ import annotations

import asyncio
import time
from array import array
from collections import Counter, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial

REPLAYED = b"idempotent-replayed: true"
LOST = 0  # in place of a status: the connection ended

# Returns the request that follows a whole HTTP response, or None.
FollowUp = Callable[[bytes], bytes | None]


@dataclass
class Result:
    """The result of a load run. Times are in seconds, and `cpu` is the generator's own."""

    seconds: float = 0.0
    cpu: float = 0.0
    latencies: array[float] = field(default_factory=lambda: array("d"))
    statuses: Counter[int] = field(default_factory=Counter)
    replays: int = 0

    @property
    def answers(self) -> int:
        """The number of finished requests, with any status."""
        return len(self.latencies)

    def errors(self, *, replays: bool) -> int:
        """Count the responses that are not 200, or whose replay header differs from `replays`."""
        expected = self.replays if replays else self.answers - self.replays
        return self.answers - min(self.statuses[200], expected)

    def add(self, other: Result) -> None:
        self.seconds += other.seconds
        self.cpu += other.cpu
        self.latencies.extend(other.latencies)
        self.statuses.update(other.statuses)
        self.replays += other.replays

    def per_second(self) -> float:
        return self.answers / self.seconds if self.seconds else 0.0

    def latency(self, share: float) -> float:
        """Return the latency at this quantile, in milliseconds."""
        return quantile(sorted(self.latencies), share) * 1000


def quantile(ordered: list[float], share: float) -> float:
    """Return a quantile of a sorted list, or 0 if it is empty."""
    return ordered[min(int(len(ordered) * share), len(ordered) - 1)] if ordered else 0.0


def post(path: str, body: bytes, headers: dict[str, str]) -> bytes:
    lines = [f"POST {path} HTTP/1.1", "Host: 127.0.0.1", "Content-Type: application/json"]
    lines += [f"{name}: {value}" for name, value in headers.items()]
    lines += [f"Content-Length: {len(body)}", "", ""]
    return "\r\n".join(lines).encode() + body


def run_load(
    port: int,
    requests: Iterator[bytes],
    *,
    connections: int = 16,
    seconds: float = 3600.0,
    rate: float | None = None,
    then: FollowUp | None = None,
) -> Result:
    """Send requests until they run out or the time is up.

    Each connection sends its next request when it has a response. With `rate`, requests are evenly
    spaced instead, and latency counts from each one's scheduled time. With `then`, a second request
    follows each response immediately, and only that one is counted.
    """
    return asyncio.run(_LoadRun(port, requests, seconds, rate, then).run(connections))


def send_burst(port: int, requests: list[tuple[str, bytes]]) -> dict[str, Result]:
    """Send requests at once, in order, each on a connection of its own that is already open.

    Each comes with the name of its group; returns each group's result.
    """
    return asyncio.run(_send_burst(port, requests))


async def _send_burst(port: int, requests: list[tuple[str, bytes]]) -> dict[str, Result]:
    loop = asyncio.get_running_loop()
    runs = {group: _LoadRun(port, iter(()), 0.0, None) for group in dict(requests)}
    clients = []
    for group, _ in requests:
        _, client = await loop.create_connection(
            partial(_Connection, runs[group]), "127.0.0.1", port
        )
        runs[group].open += 1
        clients.append(client)
    await asyncio.sleep(0.2)  # for the server to accept them
    for client, (_, request) in zip(clients, requests, strict=True):
        client.send(request, time.perf_counter())
    for run in runs.values():
        await run.over.wait()
    return {group: run.result for group, run in runs.items()}


class _LoadRun:
    def __init__(
        self,
        port: int,
        requests: Iterator[bytes],
        seconds: float,
        rate: float | None,
        then: FollowUp | None = None,
    ) -> None:
        self.port, self.requests = port, requests
        self.seconds, self.rate, self.then = seconds, rate, then
        self.result = Result()
        self.deadline = 0.0
        self.open = 0
        self.idle: deque[_Connection] = deque()
        self.has_idle = asyncio.Event()
        self.over = asyncio.Event()

    async def run(self, connections: int) -> Result:
        loop = asyncio.get_running_loop()
        clients: list[_Connection] = []
        for _ in range(connections):
            _, client = await loop.create_connection(
                lambda: _Connection(self), "127.0.0.1", self.port
            )
            clients.append(client)
        self.open = len(clients)
        cpu, started_at = time.process_time(), time.perf_counter()
        self.deadline = started_at + self.seconds
        if self.rate is None:
            for client in clients:
                self.ready(client)
        else:
            self.idle.extend(clients)
            await self._pace(self.rate, started_at)
            for client in list(self.idle):
                client.close()
        await self.over.wait()
        self.result.seconds = time.perf_counter() - started_at
        self.result.cpu = time.process_time() - cpu
        return self.result

    async def _pace(self, rate: float, started_at: float) -> None:
        for number in range(int(self.seconds * rate)):
            due = started_at + number / rate
            await asyncio.sleep(max(due - time.perf_counter(), 0))
            while self.open and not self.idle:
                self.has_idle.clear()
                await self.has_idle.wait()
            request = next(self.requests, None) if self.idle else None
            if request is None:
                break
            self.idle.popleft().send(request, due)
        self.rate, self.deadline = None, 0.0  # close each connection after its current request

    def ready(self, client: _Connection) -> None:
        """Reuse or close a connection that has become idle."""
        if self.rate is not None:
            self.idle.append(client)
            self.has_idle.set()
            return
        now = time.perf_counter()
        request = next(self.requests, None) if now < self.deadline else None
        if request is None:
            client.close()
        else:
            client.send(request, now)

    def closed(self) -> None:
        self.open -= 1
        self.has_idle.set()
        if not self.open:
            self.over.set()


class _Connection(asyncio.Protocol):
    """One connection, with at most one request in flight."""

    transport: asyncio.Transport

    def __init__(self, run: _LoadRun) -> None:
        self.run = run
        self.sent_at = 0.0
        self.in_flight = self.is_follow_up = False
        self.received = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def send(self, request: bytes, at: float) -> None:
        self.sent_at, self.in_flight = at, True
        self.transport.write(request)

    def close(self) -> None:
        self.transport.close()

    def data_received(self, data: bytes) -> None:
        self.received = data = self.received + data if self.received else data
        end = data.find(b"\r\n\r\n")
        if end < 0:
            return
        head = data[:end].lower()
        if not _is_complete(data, head, end + 4):
            return
        self.received = b""
        if self.run.then and not self.is_follow_up and (request := self.run.then(data)):
            self.is_follow_up = True
            self.send(request, time.perf_counter())
            return
        self.is_follow_up = False
        self._record(int(head[9:12]), replayed=REPLAYED in head)
        self.run.ready(self)

    def connection_lost(self, exc: Exception | None) -> None:
        if self.in_flight:
            self._record(LOST, replayed=False)
        self.run.closed()

    def _record(self, status: int, *, replayed: bool) -> None:
        result = self.run.result
        result.latencies.append(time.perf_counter() - self.sent_at)
        result.statuses[status] += 1
        result.replays += replayed
        self.in_flight = False


def _is_complete(data: bytes, head: bytes, body_at: int) -> bool:
    """Whether the response is complete, according to its lower-case headers."""
    at = head.find(b"\r\ncontent-length:")
    if at < 0:
        return data.endswith(b"\r\n0\r\n\r\n")  # chunked; without pipelining, nothing follows
    end = head.find(b"\r\n", at + 2)
    return len(data) >= body_at + int(head[at + 17 : end if end > 0 else None])
