"""The table that `make bench` prints."""

from __future__ import annotations

from itertools import groupby
from statistics import median

from sarvex.dev.bench import outbox, pages, redis_outage, spending, targets, turns, webhooks
from sarvex.dev.bench.load import Result
from sarvex.dev.bench.phases import BURST, PROVIDER_MS, Burst, Figures, Stores
from sarvex.dev.bench.throughput import IDEMKIT, NAIVE, Row

INSTALL_IDEMKIT = ".venv/bin/pip install -r requirements/bench.txt"
PAGE_BUDGET = 0.3  # seconds


def lines(figures: Figures) -> list[str]:
    return [
        *_comparison(figures.rows),
        *_idle(figures.idle),
        *_bursts(figures.bursts),
        *_without_redis(figures.without_redis),
        *(_outbox(figures.deliveries) if figures.deliveries else []),
        *(_webhooks(figures.webhooks) if figures.webhooks else []),
        *(_stores(figures.stores) if figures.stores else []),
        *_protocols(figures.protocols),
        *(_spending(figures.spending) if figures.spending else []),
        *_page_timings(figures.waits),
        *_targets(figures),
    ]


def _comparison(rows: list[Row]) -> list[str]:
    """Each row's ratio to the first, its rate and latencies, and the CPU of one request."""
    if not rows:
        return []
    ratio = "/ naive" if rows[0].name == NAIVE else "ratio"
    table = [
        "2 workers x 4 threads, 16 connections, a provider without latency; CPU in ms a request",
        f"{'':16}{ratio:>8}{'req/s':>8}{'p50 ms':>8}{'p99 ms':>8}{'errors':>8}{'CPU':>8}"
        + "".join(f"{name:>12}" for name in rows[0].cpu)
        + f"{'generator':>12}",
    ]
    baseline = rows[0].result.per_second() or 1.0
    for row in rows:
        result = row.result
        per_request = 1000 / (result.answers or 1)
        table.append(
            f"{row.name:16}{result.per_second() / baseline:>8.2f}{result.per_second():>8.0f}"
            f"{result.latency(0.5):>8.1f}{result.latency(0.99):>8.1f}{row.errors:>8}"
            f"{sum(row.cpu.values()) * per_request:>8.2f}"
            + "".join(f"{seconds * per_request:>12.2f}" for seconds in row.cpu.values())
            + f"{result.cpu * per_request:>12.2f}"
        )
    if IDEMKIT not in {row.name for row in rows}:
        table.append(f"{IDEMKIT:16} not installed: {INSTALL_IDEMKIT}")
    return table


def _idle(shares: dict[str, float]) -> list[str]:
    """The idle stack's CPU usage, in total and by process."""
    if not shares:
        return []
    each = ", ".join(f"{name} {share:.2%}" for name, share in shares.items())
    return [f"idle stack: {sum(shares.values()):.2%} of a core ({each})"]


def _without_redis(rows: list[redis_outage.Row]) -> list[str]:
    """Latencies with Redis healthy, stopped and hung. "more" is the increase in the median."""
    if not rows:
        return []
    outages = (redis_outage.STOPPED, redis_outage.HUNG)
    table = [
        f"{redis_outage.CONNECTIONS} connections, p50 and p99 in ms; more: of p50, without Redis",
        f"{'':15}{'Redis healthy':>18}"
        + "".join(f"{state:>18}{'more':>8}" for state in outages)
        + f"{'errors':>8}",
    ]
    for row in rows:
        line = f"{row.name:15}{_latencies(row.results[redis_outage.HEALTHY])}"
        for state in outages:
            line += f"{_latencies(row.results[state])}{row.more(state):>+8.1f}"
        table.append(f"{line}{row.errors:>8}")
    return table


def _latencies(result: Result) -> str:
    return f"{result.latency(0.5):>9.1f}{result.latency(0.99):>9.1f}"


def _bursts(bursts: list[Burst]) -> list[str]:
    if not bursts:
        return []
    results = [burst.result for burst in bursts]
    line = (
        f"burst of {BURST}, provider takes {PROVIDER_MS} ms:"
        f" {median(result.seconds for result in results):.3f} s,"
        f" {min(result.statuses[200] for result in results)} answers,"
        f" {min(result.replays for result in results)} replays,"
        f" {max(burst.charges for burst in bursts)} charge (median of {len(bursts)})"
    )
    return [line]


def _outbox(deliveries: outbox.Deliveries) -> list[str]:
    """The outbox's throughput and delivery lag."""
    drain, done = deliveries.drain, deliveries.completes
    backlog = (
        f"outbox, 2 worker processes: {drain.events / drain.seconds:.0f} deliveries/s"
        f" ({drain.events} events in {drain.seconds:.1f} s)"
    )
    requests = (
        f"outbox lag under {outbox.RATE} completes/s: {_lag(deliveries.completion_lag)}"
        f" ({done.per_second():.0f}/s reached, p50 {done.latency(0.5):.1f} ms,"
        f" p99 {done.latency(0.99):.1f} ms, {done.answers - done.statuses[200]} errors)"
    )
    events = (
        f"outbox lag under the events alone of {outbox.RATE} completes/s:"
        f" {_lag(deliveries.event_lag)} ({deliveries.announced:.0f}/s reached)"
    )
    return [backlog, requests, events]


def _webhooks(figures: webhooks.Webhooks) -> list[str]:
    """Webhook throughput and lag, with and without an unresponsive endpoint."""
    alone, with_dead = figures.alone, figures.with_dead_endpoint
    backlog = (
        f"webhooks, 2 processes: {figures.backlog / figures.seconds:.0f} deliveries/s to"
        f" {len(webhooks.SHOPS)} shops ({figures.backlog} events in {figures.seconds:.1f} s)"
    )
    lags = (
        f"webhooks' lag at {alone.rate:.0f} events/s: {_lag(alone)}; beside a dead shop:"
        f" {_lag(with_dead)} ({with_dead.p50 / alone.p50:.2f}"
        f" and {with_dead.p99 / alone.p99:.2f} times)"
    )
    return [backlog, lags]


def _stores(figures: Stores) -> list[str]:
    """How soon a store has a paid order, what catalogue prices cost, and how imports scale."""
    lags = {"alone": figures.lags.alone}
    lags["beside a hanging store"] = figures.lags.with_hung_store
    baseline, (small, large) = figures.completions[0].cpu_ms or 1.0, figures.imports
    ratio = large.seconds / small.seconds
    return [
        *(
            f"order paid in the store, {name}: {_lag(lag)} (target: 2 s),"
            f" {lag.events} orders at {lag.rate:.1f}/s"
            for name, lag in lags.items()
        ),
        *(
            f"completion, {row.name}: {row.cpu_ms:.2f} ms CPU ({row.cpu_ms / baseline - 1:+.1%}),"
            f" {row.result.per_second():.0f}/s, {row.result.errors(replays=False)} errors"
            for row in figures.completions
        ),
        *(
            f"import of {run.products:,} products: {run.seconds:.2f} s,"
            f" {run.progress_lines} progress lines, at most {run.longest_silence:.2f} s apart"
            for run in figures.imports
        ),
        f"import of ten times the products: {ratio:.1f} times as long (target: 12)",
    ]


def _protocols(rows: list[turns.Cost]) -> list[str]:
    """The CPU of a completion through each protocol against a native one."""
    return [
        f"completion, {row.name}: {row.cpu_ms:.2f} ms CPU"
        f" ({row.cpu_ms / (rows[0].cpu_ms or 1.0) - 1:+.1%}, target: +20%),"
        f" {row.result.errors(replays=False)} errors"
        for row in rows
    ]


def _spending(figures: spending.Spending) -> list[str]:
    """The CPU of purchases under mandates against those without, and authorisation latency."""
    purchases = [
        f"purchase, {_load(row.rate)}, {row.name}: {row.cpu_ms:.2f} ms CPU"
        f" ({row.cpu_ms / (rows[0].cpu_ms or 1.0) - 1:+.1%}),"
        f" {row.result.per_second():.0f}/s, {row.result.errors(replays=False)} errors"
        for rows in figures.purchases
        for row in rows
    ]
    authorizations = [
        f"card authorisations on one card, {_load(row.rate)}:"
        f" p50 {row.result.latency(0.5):.1f} ms, p99 {row.result.latency(0.99):.1f} ms,"
        f" {row.result.per_second():.0f}/s, {row.result.answers - row.approved} not approved"
        for row in figures.authorizations
    ]
    return [*purchases, *authorizations]


def _load(rate: int | None) -> str:
    return "paced" if rate else "saturated"


def _lag(lag: outbox.Lag) -> str:
    return f"p50 {lag.p50:.3f} s, p99 {lag.p99:.3f} s"


def _page_timings(waits: list[pages.PageTiming]) -> list[str]:
    """Each page's response times, in one table for each number of merchants."""
    table = []
    for merchants, group in groupby(waits, lambda wait: wait.merchants):
        table.append(f"{'median':>8}{'worst':>8}  ms over HTTP; merchants: {merchants:,}")
        table += [f"{w.median * 1000:>8.0f}{w.worst * 1000:>8.0f}  {w.name}" for w in group]
    if waits:
        slow = [wait for wait in waits if wait.median >= PAGE_BUDGET]
        table.append(f"{len(slow)} of {len(waits)} medians reach {PAGE_BUDGET * 1000:.0f} ms")
        table += [f"  {wait.name} (merchants: {wait.merchants:,})" for wait in slow]
    return table


def _targets(figures: Figures) -> list[str]:
    """The closing table: each target's figure, and whether it is met."""
    rows = [(row.name, row.measured, row.target, row.verdict) for row in targets.targets(figures)]
    if not rows:
        return []
    rows.insert(0, ("speed target", "measured", "target", "result"))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    table = ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]
    return [*targets.notes(figures), "", *table]
