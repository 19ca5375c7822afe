"""Run the benchmark's phases in order, each with its baseline."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import islice

from sarvex.dev.bench import (
    budget,
    catalogue,
    duplicates,
    idle,
    memory,
    oauth,
    outbox,
    pages,
    product_search,
    protocols,
    redis_outage,
    scale,
    slow_shop,
    spending,
    store_sync,
    throughput,
    turns,
    webhooks,
    whole_stack,
)
from sarvex.dev.bench.goods import ACCOUNT, FRESH, WARM, Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.provider import provider_delay
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.throughput import IDEMKIT, NAIVE
from sarvex.dev.console import print_status, progress

BURST = 50
PROVIDER_MS = 250
HEADLINE = ("cpu", "idemkit", "latency", "idle-memory")
TARGETS = (
    *HEADLINE,
    "throughput",
    "duplicates",
    "scale",
    "memory",
    "search",
    "oauth",
    "budget",
    "shop",
)
WHOLE_STACK = {"cpu", "latency", "idle-memory"}
# Each has its own option. A full run measures them in this order.
PARTS = {
    "--redis": "latency while Redis is stopped or hung",
    "--outbox": "the outbox",
    "--webhooks": "webhook delivery",
    "--stores": "stores and the catalogue",
    "--protocols": "the agent protocols",
    "--spending": "mandates and cards",
}
Service = tuple[Workloads, Server, Server]  # with the web server and the sandbox


@dataclass(frozen=True)
class Burst:
    """The result of fifty concurrent requests for one checkout."""

    result: Result
    charges: int


@dataclass(frozen=True)
class Stores:
    """The first of `completions` is merchant-priced, and the first of `imports` is the smaller."""

    lags: store_sync.StoreLags
    completions: list[turns.Cost]
    imports: list[catalogue.Import]


@dataclass
class Figures:
    """The results of all phases."""

    idle: dict[str, float] = field(default_factory=dict)  # each process's share of a core
    rows: list[throughput.Row] = field(default_factory=list)
    bursts: list[Burst] = field(default_factory=list)
    purchases: whole_stack.Measurements | None = None
    duplicates: list[duplicates.Round] = field(default_factory=list)
    scale: tuple[scale.ScaleResult, scale.ScaleResult] | None = None
    memory: list[tuple[memory.Memory, memory.Memory]] = field(default_factory=list)
    searches: product_search.Searches | None = None
    tokens: list[oauth.Pair] = field(default_factory=list)
    budgets: budget.Costs | None = None
    shop: slow_shop.Purchase | None = None
    without_redis: list[redis_outage.Row] = field(default_factory=list)
    deliveries: outbox.Deliveries | None = None
    webhooks: webhooks.Webhooks | None = None
    stores: Stores | None = None
    protocols: list[turns.Cost] = field(default_factory=list)  # the first is the native API
    spending: spending.Spending | None = None
    waits: list[pages.PageTiming] = field(default_factory=list)


def measure(stack: Stack, size: Size) -> Figures:
    """Measure everything."""
    figures = _whole_stack(stack, size, TARGETS)
    with _service(stack) as (goods, web, sandbox):
        with progress("measuring the idle stack"):
            figures.idle = idle.measure(stack, goods, {"web": web, "sandbox": sandbox}, size)
        _targets(figures, stack, (goods, web, sandbox), size, TARGETS, compared=throughput.ROWS)
        with progress("measuring bursts"):
            figures.bursts = [_burst(web, goods, sandbox) for _ in range(size.bursts)]
        for name in PARTS:
            _part(figures, name, stack, (goods, web, sandbox), size)
    return figures


def measure_targets(stack: Stack, size: Size, names: Collection[str]) -> Figures:
    """Measure only these of the `TARGETS`."""
    figures = _whole_stack(stack, size, names)
    if set(names) - WHOLE_STACK:
        with _service(stack) as service:
            _targets(figures, stack, service, size, names)
    return figures


def _whole_stack(stack: Stack, size: Size, names: Collection[str]) -> Figures:
    """Measure the targets that need whole installations, while nothing else runs."""
    if not WHOLE_STACK.intersection(names):
        return Figures()
    with progress("measuring whole purchases"), _sandbox(stack) as sandbox:
        measured = whole_stack.measure(stack, sandbox, size, with_latency="latency" in names)
    return Figures(purchases=measured)


def _targets(
    figures: Figures,
    stack: Stack,
    service: Service,
    size: Size,
    names: Collection[str],
    *,
    compared: Collection[str] = (NAIVE, IDEMKIT, FRESH, WARM),
) -> None:
    goods, web, sandbox = service
    if "throughput" in names or "idemkit" in names:
        with progress("measuring throughput"):
            rows = compared if "throughput" in names else (IDEMKIT, FRESH)
            figures.rows = throughput.measure(stack, goods, sandbox, size, rows)
    if "duplicates" in names:
        with progress("measuring purchases beside duplicates"):
            figures.duplicates = duplicates.measure(goods, web, sandbox, size)
    if "memory" in names:
        with progress("measuring memory"):
            figures.memory = memory.measure(stack, goods, size)
    if "scale" in names:
        with progress(f"measuring beside {size.purchases:,} purchases"):
            figures.scale = scale.measure(stack, size)
    if "search" in names:
        with progress("measuring product search"):
            figures.searches = product_search.measure(stack, web, size)
    if "oauth" in names:
        with progress("measuring OAuth tokens against API keys"):
            figures.tokens = oauth.measure(stack, web, size)
    if "budget" in names:
        with progress("measuring purchases from a budget"):
            figures.budgets = budget.measure(stack, sandbox, size)
    if "shop" in names:
        with progress("measuring purchases at a slow shop"):
            figures.shop = slow_shop.measure(stack, web, sandbox, size)


def measure_part(stack: Stack, size: Size, name: str) -> Figures:
    """Measure only one of the `PARTS`."""
    if name == "--webhooks":  # needs no web server
        with progress(f"measuring {PARTS[name]}"):
            return Figures(webhooks=webhooks.measure(stack, Workloads(stack), size))
    figures = Figures()
    with _service(stack) as (goods, web, sandbox):
        if name == "--redis":  # needs purchases to replay
            goods.stock(1_000)
            run_load(web.port, islice(goods.fresh(), 1_000))
        _part(figures, name, stack, (goods, web, sandbox), size)
    return figures


def _part(figures: Figures, name: str, stack: Stack, service: Service, size: Size) -> None:
    goods, web, sandbox = service
    with progress(f"measuring {PARTS[name]}"):
        match name:
            case "--redis":
                figures.without_redis = redis_outage.measure(stack, goods, web, size)
            case "--outbox":
                figures.deliveries = outbox.measure(stack, goods, web, size)
            case "--webhooks":
                figures.webhooks = webhooks.measure(stack, goods, size)
            case "--stores":
                figures.stores = _stores(stack, goods, web, sandbox, size)
            case "--protocols":
                figures.protocols = protocols.measure(stack, goods, web, size)
            case "--spending":
                figures.spending = spending.measure(stack, goods, web, sandbox, size)


@contextmanager
def _sandbox(stack: Stack) -> Iterator[Server]:
    with stack.running("sandbox", "sandbox") as sandbox:
        sandbox.wait("/healthz")
        stack.environment["STRIPE_API_BASE"] = sandbox.url
        stack.environment["SARVEX_WEBHOOK_ALLOW_PRIVATE"] = "1"  # for the simulated stores
        yield sandbox


@contextmanager
def _service(stack: Stack) -> Iterator[Service]:
    """Run the web server with its own settings, and the sandbox that it charges at."""
    goods = Workloads(stack)
    with _sandbox(stack) as sandbox, stack.running("web", "web") as web:
        web.wait("/readyz")
        yield goods, web, sandbox


def _stores(stack: Stack, goods: Workloads, web: Server, sandbox: Server, size: Size) -> Stores:
    return Stores(
        lags=store_sync.measure(stack, goods, web, sandbox, size),
        completions=catalogue.measure_completions(stack, goods, web, size),
        imports=catalogue.measure_imports(stack, goods, size),
    )


def _burst(web: Server, goods: Workloads, sandbox: Server) -> Burst:
    """Send fifty duplicate requests at once, with a slow provider."""
    goods.stock(1)
    request = next(goods.fresh())
    with provider_delay(sandbox, PROVIDER_MS) as control:
        before = control.summary(ACCOUNT).charges
        result = run_load(web.port, iter([request] * BURST), connections=BURST)
        charges = control.summary(ACCOUNT).charges - before
    print_status(f"burst of {BURST}: {result.seconds:.3f} s, {charges} charge")
    return Burst(result, charges)
