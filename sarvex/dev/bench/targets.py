"""The speed targets: each one's figure, and whether it is met."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from statistics import median

from sarvex.dev.bench import budget, duplicates, oauth, product_search, slow_shop
from sarvex.dev.bench.goods import FRESH, WARM
from sarvex.dev.bench.installation import BACKGROUND
from sarvex.dev.bench.load import Result
from sarvex.dev.bench.memory import Memory
from sarvex.dev.bench.phases import Figures
from sarvex.dev.bench.throughput import IDEMKIT, NAIVE, Row
from sarvex.dev.bench.whole_stack import AGENT, MERCHANT, PROVIDER_MS, Cost, Latency, Measurements

MAX_CPU_RATIO = 1.25  # of an agent's purchase to a merchant-priced one
MIN_IDEMKIT_RATIO = 0.85
MAX_BACKGROUND_SHARE = 0.15
MAX_JOURNAL_SHARE = 0.03
MAX_ADDED_SHARE = 0.2  # of the provider's time, at p99
MAX_IDLE_MIB = 400
MIN_REPLAY_RATIO = 4
MAX_DUPLICATES_RATIO = 2
MAX_SEARCH_MS = 50
MAX_OAUTH_RATIO = 1.1
MAX_BUDGET_RATIO = 1.25
MAX_ROUND_TRIPS = 3.5  # three, with room for noise
MAX_MIB = 400
MAX_GROWTH = 0.05  # of memory that counts as flat


@dataclass(frozen=True)
class Target:
    """One line of the closing table. `is_met` is None if the baseline is unavailable."""

    name: str
    measured: str
    target: str
    is_met: bool | None
    errors: int = 0

    @property
    def verdict(self) -> str:
        """A figure that includes failed requests meets no target."""
        if self.errors:
            return f"missed ({self.errors} errors)"
        return {True: "met", False: "missed", None: "-"}[self.is_met]


def targets(figures: Figures) -> Iterator[Target]:
    """Yield a line for each target that was measured, beginning with the headline's."""
    rows = {row.name: row for row in figures.rows}
    yield from _headline(figures, rows)
    yield from _others(figures, rows)


def _headline(figures: Figures, rows: dict[str, Row]) -> Iterator[Target]:
    purchases = figures.purchases
    if purchases:
        yield from _cpu(purchases.costs)
    if rows:
        name = "new purchases / idemkit"
        yield _throughput(name, rows[FRESH], rows.get(IDEMKIT), MIN_IDEMKIT_RATIO)
    if purchases and purchases.latencies:
        yield _latency(AGENT, purchases.latencies[AGENT])
    if purchases:
        yield _idle_memory(purchases)


def _others(figures: Figures, rows: dict[str, Row]) -> Iterator[Target]:
    if figures.purchases and figures.purchases.latencies:
        yield _latency(MERCHANT, figures.purchases.latencies[MERCHANT])
    if WARM in rows:
        yield _throughput("warm replays / naive view", rows[WARM], rows[NAIVE], MIN_REPLAY_RATIO)
    if figures.duplicates:
        yield _duplicates(figures.duplicates)
    if figures.searches:
        yield from _searches(figures.searches)
    yield from map(_oauth, figures.tokens)
    if figures.budgets:
        yield _budget(figures.budgets)
    if shop := figures.shop:
        name, waited_ms = (
            "wait in search, cart and completion / shop's delay",
            shop.delayed_ms - shop.prompt_ms,
        )
        yield _ratio(name, waited_ms, slow_shop.DELAY_MS, MAX_ROUND_TRIPS)
    if figures.memory:
        yield from _memory(figures.memory)


def _searches(searches: product_search.Searches) -> Iterator[Target]:
    for kind in product_search.KINDS:
        total = searches.total(kind)
        name, p50 = f"{kind} search among {searches.products:,} products, p50", total.latency(0.5)
        is_met = p50 <= MAX_SEARCH_MS
        yield Target(name, f"{p50:.1f} ms", f"<= {MAX_SEARCH_MS} ms", is_met, _errors([total]))


def notes(figures: Figures) -> Iterator[str]:
    """Yield the details that the table has no room for."""
    if figures.duplicates:
        repeated = _statuses(each.duplicates for each in figures.duplicates)
        others = _statuses(each.beside for each in figures.duplicates)
        yield f"responses in all rounds, duplicates: {repeated}; purchases beside them: {others}"
    if figures.searches:
        times = sorted((each.latency(0.5), q) for q, each in figures.searches.by_query.items())
        yield f"search by query, p50 ms: {', '.join(f'{query} {ms:.0f}' for ms, query in times)}"
    if costs := figures.budgets:
        ms = costs.api_key.cpu_ms
        yield f"the budget's purchase with a token and an API key instead: {ms:.1f} ms CPU"
    if purchases := figures.purchases:
        for name, cost in purchases.costs.items():
            parts = ", ".join(f"{part} {cost.cpu_ms(part):.2f}" for part in cost.cpu)
            yield f"{name}: saturated at {cost.result.per_second():.0f}/s; CPU in ms: {parts}"
        parts = ", ".join(f"{part} {mib:.0f}" for part, mib in purchases.idle_mib.items())
        yield f"idle memory (PSS) in MiB: {parts}"
        parts = ", ".join(f"{name} {count}" for name, count in purchases.locking_paths.items())
        yield f"phases that took locks: {parts or 'none'}"


def _cpu(costs: dict[str, Cost]) -> Iterator[Target]:
    agent, merchant = costs[AGENT], costs[MERCHANT]
    name, errors = f"CPU, {AGENT} / {MERCHANT}", agent.errors + merchant.errors
    yield _ratio(name, agent.cpu_ms(), merchant.cpu_ms(), MAX_CPU_RATIO, errors)
    share = merchant.cpu_ms(BACKGROUND) / merchant.cpu_ms()
    yield Target(
        f"background's share of a {MERCHANT}",
        f"{share:.1%} ({merchant.cpu_ms(BACKGROUND):.1f} ms of {merchant.cpu_ms():.1f} ms)",
        f"<= {MAX_BACKGROUND_SHARE:.0%}",
        share <= MAX_BACKGROUND_SHARE,
        merchant.errors,
    )
    if agent.booked:
        journal_ms = 1000 * agent.booking_cpu / agent.booked
        yield Target(
            f"journal's share of an {AGENT}",
            f"{journal_ms / agent.cpu_ms():.1%} ({journal_ms:.2f} ms of {agent.cpu_ms():.1f} ms)",
            f"<= {MAX_JOURNAL_SHARE:.0%}",
            journal_ms / agent.cpu_ms() <= MAX_JOURNAL_SHARE,
            agent.errors,
        )


def _ratio(name: str, ms: float, baseline_ms: float, maximum: float, errors: int = 0) -> Target:
    measured = f"{ms / baseline_ms:.2f} ({ms:.1f} ms against {baseline_ms:.1f} ms)"
    return Target(name, measured, f"<= {maximum}", ms <= maximum * baseline_ms, errors)


def _throughput(name: str, row: Row, baseline: Row | None, minimum: float) -> Target:
    if baseline is None:
        return Target(name, "idemkit is not installed", f">= {minimum}", None)
    ours, theirs = _rate(row.rounds), _rate(baseline.rounds)
    measured = f"{ours / theirs:.2f} ({ours:.0f}/s against {theirs:.0f}/s)"
    errors = row.errors + baseline.errors
    return Target(name, measured, f">= {minimum}", ours >= minimum * theirs, errors)


def _latency(kind: str, latency: Latency) -> Target:
    """The worst round counts, because a median of rounds would hide a stall."""
    p50 = median(result.latency(0.5) for result in latency.rounds) - PROVIDER_MS
    p99 = max(result.latency(0.99) for result in latency.rounds) - PROVIDER_MS
    return Target(
        f"added to {PROVIDER_MS} ms, {kind} at {latency.rate:.0f}/s, worst round's p99",
        f"{p99 / PROVIDER_MS:.1%} ({p99:.0f} ms; p50 {p50:.0f} ms)",
        f"<= {MAX_ADDED_SHARE:.0%}",
        p99 <= MAX_ADDED_SHARE * PROVIDER_MS,
        latency.errors,
    )


def _idle_memory(measured: Measurements) -> Target:
    name, mib = "idle memory (PSS), web and background", sum(measured.idle_mib.values())
    return Target(name, f"{mib:.0f} MiB", f"<= {MAX_IDLE_MIB} MiB", mib <= MAX_IDLE_MIB)


def _duplicates(rounds: list[duplicates.Round]) -> Target:
    alone = median(each.alone.latency(0.99) for each in rounds)
    beside = median(each.beside.latency(0.99) for each in rounds)
    return Target(
        f"others' p99 beside {rounds[0].duplicates.answers} duplicates / alone",
        f"{beside / alone:.2f} ({beside:.0f} ms against {alone:.0f} ms)",
        f"<= {MAX_DUPLICATES_RATIO}",
        beside <= MAX_DUPLICATES_RATIO * alone,
        sum(each.errors for each in rounds),
    )


def _oauth(pair: oauth.Pair) -> Target:
    token, key = pair.token.cpu_ms, pair.key.cpu_ms
    ratio = token / key if key else 0.0  # a tiny run can use less than one clock tick
    return Target(
        f"CPU with OAuth / with an API key, {pair.name}",
        f"{ratio:.2f} ({token:.2f} ms against {key:.2f} ms)",
        f"<= {MAX_OAUTH_RATIO}",
        0 < ratio <= MAX_OAUTH_RATIO,
        _errors([pair.token.result, pair.key.result]),
    )


def _budget(costs: budget.Costs) -> Target:
    name, errors = "CPU, purchase from a budget / with a token", _errors(c.result for c in costs)
    return _ratio(name, costs.budget.cpu_ms, costs.token.cpu_ms, MAX_BUDGET_RATIO, errors)


def _memory(rounds: list[tuple[Memory, Memory]]) -> Iterator[Target]:
    mib = median(late.mib for _, late in rounds)
    growth = median(late.mib / early.mib - 1 for early, late in rounds)
    errors = sum(early.errors + late.errors for early, late in rounds)
    first, last = (reading.requests for reading in rounds[0])
    name = f"web memory after {last:,} requests"
    yield Target(name, f"{mib:.0f} MiB", f"< {MAX_MIB} MiB", mib < MAX_MIB, errors)
    name = f"web memory growth since request {first:,}"
    yield Target(name, f"{growth:+.1%}", f"<= {MAX_GROWTH:.0%}", growth <= MAX_GROWTH, errors)


def _statuses(rounds: Iterable[Result]) -> str:
    counts = sum((result.statuses for result in rounds), Counter[int]())
    return ", ".join(f"{n} x {status or 'connection lost'}" for status, n in sorted(counts.items()))


def _rate(rounds: list[Result]) -> float:
    return median(result.per_second() for result in rounds)


def _errors(rounds: Iterable[Result]) -> int:
    return sum(result.errors(replays=False) for result in rounds)
