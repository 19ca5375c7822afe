"""Benchmark presets: a full run, a quick estimate and a smoke test."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Size:
    """The durations, repetitions and data volumes of a run."""

    rounds: int  # each round runs every workload once, so that all have the same conditions
    target_rounds: int  # the same for the speed targets, which report the median
    warm_up: float  # seconds before each row
    seconds: float  # of each row in each round
    idle: float  # seconds without a request; most periodic tasks run within a minute
    bursts: int
    first_purchases: int  # in each of the two warm-ups of a new installation
    cpu_purchases: int  # in each turn that measures the whole stack's CPU
    latency_seconds: float  # seconds of each kind of purchase in each round
    warm_up_rounds: int  # before latency counts; recovery events are due after 62 seconds
    duplicates: int  # a multiple of 50
    purchases: int  # in the larger database; the smaller has a tenth
    memory_early: int  # requests before the first memory reading
    memory_late: int  # and before the second
    away: float  # seconds of each row in each state of Redis in each round
    backlog: int  # events, at least
    paced: float  # seconds of each load at a fixed rate
    reservations: int  # under the older mandate
    products: int  # in the smaller import; the larger, and the search, have ten times as many
    stuck_orders: int  # waiting for the store that hangs
    page_warm_up: int  # rounds that do not count: data is on disk, and statements unprepared
    page_rounds: int
    merchants: int  # for the second measurement of the staff's pages


FULL = Size(
    rounds=3,
    target_rounds=5,
    warm_up=1.0,
    seconds=6.0,
    idle=60.0,
    bursts=5,
    first_purchases=100,
    cpu_purchases=250,
    latency_seconds=10.0,
    warm_up_rounds=3,
    duplicates=500,
    purchases=1_000_000,
    memory_early=5_000,
    memory_late=50_000,
    away=3.0,
    backlog=10_000,
    paced=20.0,
    reservations=100_000,
    products=10_000,
    stuck_orders=200,
    page_warm_up=5,
    page_rounds=25,
    merchants=5_000,
)
QUICK = Size(
    rounds=1,
    target_rounds=1,
    warm_up=1.0,
    seconds=3.0,
    idle=10.0,
    bursts=2,
    first_purchases=100,
    cpu_purchases=250,
    latency_seconds=5.0,
    warm_up_rounds=0,
    duplicates=500,
    purchases=5_000,
    memory_early=1_000,
    memory_late=5_000,
    away=2.0,
    backlog=3_000,
    paced=5.0,
    reservations=10_000,
    products=2_000,
    stuck_orders=50,
    page_warm_up=1,
    page_rounds=5,
    merchants=5_000,
)
TINY = Size(
    rounds=1,
    target_rounds=1,
    warm_up=0.1,
    seconds=0.3,
    idle=0.5,
    bursts=1,
    first_purchases=10,
    cpu_purchases=20,
    latency_seconds=1.0,
    warm_up_rounds=0,
    duplicates=50,
    purchases=100,
    memory_early=20,
    memory_late=60,
    away=0.3,
    backlog=50,
    paced=0.5,
    reservations=100,
    products=100,
    stuck_orders=5,
    page_warm_up=0,
    page_rounds=1,
    merchants=5,
)
