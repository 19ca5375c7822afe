"""Purchases on a whole installation: their CPU, their latency, and the memory left afterwards."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from sarvex.dev.bench import installation
from sarvex.dev.bench.load import Result
from sarvex.dev.bench.provider import provider_delay
from sarvex.dev.bench.purchases import AgentPurchases, MerchantPurchases, Purchases
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.console import print_status

AGENT, MERCHANT = "agent's purchase", "merchant-priced purchase"
PROVIDER_MS = 300
IDLE_SECONDS = 5  # before memory is read


@dataclass
class Cost:
    """All turns of one kind of purchase, with the CPU seconds of each part of the stack."""

    result: Result = field(default_factory=Result)
    cpu: dict[str, float] = field(default_factory=lambda: defaultdict(float))
    errors: int = 0
    # The part of `cpu` that wrote the journal after the rounds, and for how many orders.
    booking_cpu: float = 0
    booked: int = 0

    def cpu_ms(self, part: str = "") -> float:
        """Return the milliseconds per purchase of one part, or of all."""
        seconds = self.cpu[part] if part else sum(self.cpu.values())
        return 1000 * seconds / (self.result.answers or 1)


@dataclass
class Latency:
    """Each round's completions at a slow provider, at `rate` purchases a second."""

    rate: float
    rounds: list[Result] = field(default_factory=list)
    errors: int = 0


@dataclass
class Measurements:
    """Results by kind of purchase."""

    costs: dict[str, Cost] = field(default_factory=dict)
    latencies: dict[str, Latency] = field(default_factory=dict)
    idle_mib: dict[str, float] = field(default_factory=dict)  # PSS by service
    locking_paths: Counter[str] = field(default_factory=Counter)  # by phase and reason


def measure(stack: Stack, sandbox: Server, size: Size, *, with_latency: bool) -> Measurements:
    """Measure each kind of purchase."""
    measured = Measurements()
    with installation.running(stack) as current:
        loads = {AGENT: AgentPurchases(current), MERCHANT: MerchantPurchases(current)}
        earlier = current.locking_paths()
        measured.costs = _costs(loads, size)
        time.sleep(IDLE_SECONDS)
        measured.idle_mib = current.pss_mib()
        if with_latency:
            measured.latencies = _latencies(loads, measured.costs, sandbox, size)
        measured.locking_paths = current.locking_paths() - earlier
    return measured


def _costs(loads: dict[str, Purchases], size: Size) -> dict[str, Cost]:
    for load in loads.values():
        load.open_checkouts(2 * size.first_purchases)
        load.warm_up(size.first_purchases)
        # PostgreSQL planned for empty tables. Now every connection must plan once more.
        load.goods.vacuum()
    for load in loads.values():
        load.warm_up(size.first_purchases)
        load.installation.book()
    costs = {name: Cost() for name in loads}
    for number in range(size.target_rounds):
        for name in reversed(loads) if number % 2 else loads:
            load, cost = loads[name], costs[name]
            before = load.installation.cpu()
            result = load.buy(size.cpu_purchases)
            load.installation.drain()
            unbooked = sum(load.installation.cpu().values())
            cost.booked += load.installation.book()
            cost.booking_cpu += sum(load.installation.cpu().values()) - unbooked
            used = {part: cpu - before[part] for part, cpu in load.installation.cpu().items()}
            for part, seconds in used.items():
                cost.cpu[part] += seconds
            cost.result.add(result)
            cost.errors = max(load.failures(), cost.result.errors(replays=False))
            cpu_ms = Cost(result, used).cpu_ms()
            print_status(
                f"round {number + 1}: {name}: {cpu_ms:.1f} ms of CPU, {result.per_second():.0f}/s"
            )
    return costs


def _latencies(
    loads: dict[str, Purchases], costs: dict[str, Cost], sandbox: Server, size: Size
) -> dict[str, Latency]:
    """Buy in turns, each kind at half the rate that it reached while its CPU was measured."""
    latencies = {name: Latency(costs[name].result.per_second() / 2) for name in loads}
    failures = {name: load.failures() for name, load in loads.items()}
    with provider_delay(sandbox, PROVIDER_MS):
        for number in range(-size.warm_up_rounds, size.target_rounds):
            for name, latency in latencies.items():
                result = loads[name].buy_at(latency.rate, seconds=size.latency_seconds)
                if number >= 0:
                    latency.rounds.append(result)
                    p50, p99 = result.latency(0.5), result.latency(0.99)
                    print_status(f"round {number + 1}: {name}: p50 {p50:.1f} ms, p99 {p99:.1f} ms")
    for name, latency in latencies.items():
        loads[name].installation.drain()
        errors = sum(result.errors(replays=False) for result in latency.rounds)
        latency.errors = max(loads[name].failures() - failures[name], errors)
    return latencies
