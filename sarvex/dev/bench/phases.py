"""Run the benchmark's phases in order, each with its baseline."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from sarvex.dev.bench import (
    budget,
    duplicates,
    memory,
    oauth,
    product_search,
    slow_shop,
    throughput,
    whole_stack,
)
from sarvex.dev.bench.goods import FRESH, Workloads
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.throughput import IDEMKIT
from sarvex.dev.console import progress

HEADLINE = ("cpu", "idemkit", "latency", "idle-memory")
TARGETS = (
    *HEADLINE,
    "throughput",
    "duplicates",
    "memory",
    "search",
    "oauth",
    "budget",
    "shop",
)
WHOLE_STACK = {"cpu", "latency", "idle-memory"}
Service = tuple[Workloads, Server, Server]  # with the web server and the sandbox


@dataclass
class Figures:
    """The results of all phases."""

    rows: list[throughput.Row] = field(default_factory=list)
    purchases: whole_stack.Measurements | None = None
    duplicates: list[duplicates.Round] = field(default_factory=list)
    memory: list[tuple[memory.Memory, memory.Memory]] = field(default_factory=list)
    searches: product_search.Searches | None = None
    tokens: list[oauth.Pair] = field(default_factory=list)
    budgets: budget.Costs | None = None
    shop: slow_shop.Purchase | None = None


def measure(stack: Stack, size: Size, names: Collection[str]) -> Figures:
    """Measure these of the `TARGETS`."""
    figures = _whole_stack(stack, size, names)
    if set(names) - WHOLE_STACK:
        with _service(stack) as service:
            _targets(figures, stack, service, size, names)
    return figures


def _whole_stack(stack: Stack, size: Size, names: Collection[str]) -> Figures:
    """Measure the targets that need whole installations, while nothing else runs."""
    if not WHOLE_STACK.intersection(names):
        return Figures()
    with progress("measuring whole purchases"), running_sandbox(stack) as sandbox:
        measured = whole_stack.measure(stack, sandbox, size, with_latency="latency" in names)
    return Figures(purchases=measured)


def _targets(
    figures: Figures, stack: Stack, service: Service, size: Size, names: Collection[str]
) -> None:
    goods, web, sandbox = service
    if "throughput" in names or "idemkit" in names:
        with progress("measuring throughput"):
            rows = throughput.ROWS if "throughput" in names else (IDEMKIT, FRESH)
            figures.rows = throughput.measure(stack, goods, sandbox, size, rows)
    if "duplicates" in names:
        with progress("measuring purchases beside duplicates"):
            figures.duplicates = duplicates.measure(goods, web, sandbox, size)
    if "memory" in names:
        with progress("measuring memory"):
            figures.memory = memory.measure(stack, goods, size)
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


@contextmanager
def running_sandbox(stack: Stack) -> Iterator[Server]:
    with stack.running("sandbox", "sandbox") as sandbox:
        sandbox.wait("/healthz")
        stack.environment["STRIPE_API_BASE"] = sandbox.url
        stack.environment["SARVEX_WEBHOOK_ALLOW_PRIVATE"] = "1"  # for the simulated stores
        yield sandbox


@contextmanager
def _service(stack: Stack) -> Iterator[Service]:
    """Run the web server with its own settings, and the sandbox that it charges at."""
    goods = Workloads(stack)
    with running_sandbox(stack) as sandbox, stack.running("web", "web") as web:
        web.wait("/readyz")
        yield goods, web, sandbox
