"""Benchmark presets: a full run, a quick estimate and a smoke test."""

from __future__ import annotations

from dataclasses import astuple, dataclass

FACTOR = 10  # between the feature table's two sizes


@dataclass(frozen=True)
class Volume:
    """The data at one size of the feature table."""

    orders: int = 3_000
    lines: int = 10  # of an order
    refunds: int = 5  # of an order
    products: int = 1_000
    recent: int = 50  # one buyer's purchases at the sandbox, and the rows of a bulk shipment

    def larger(self) -> Volume:
        return Volume(*(FACTOR * count for count in astuple(self)))


@dataclass(frozen=True, kw_only=True)
class Size:
    """The durations, repetitions and data volumes of a run."""

    target_rounds: int  # each round runs every workload once; a target reports the median
    warm_up: float  # seconds before each row
    seconds: float  # of each row in each round
    first_purchases: int  # in each of the two warm-ups of a new installation
    cpu_purchases: int  # in each turn that measures the whole stack's CPU
    latency_seconds: float  # seconds of each kind of purchase in each round
    warm_up_rounds: int  # before latency counts; recovery events are due after 62 seconds
    duplicates: int  # a multiple of 50
    memory_early: int  # requests before the first memory reading
    memory_late: int  # and before the second
    products: int  # in the catalogue that `search` reads
    volume: Volume = Volume()  # the smaller size of the feature table
    repeats: int = 3  # of each of its rows


FULL = Size(
    target_rounds=5,
    warm_up=1.0,
    seconds=6.0,
    first_purchases=100,
    cpu_purchases=250,
    latency_seconds=10.0,
    warm_up_rounds=3,
    duplicates=500,
    memory_early=5_000,
    memory_late=50_000,
    products=100_000,
)
QUICK = Size(
    target_rounds=1,
    warm_up=1.0,
    seconds=3.0,
    first_purchases=100,
    cpu_purchases=250,
    latency_seconds=5.0,
    warm_up_rounds=0,
    duplicates=500,
    memory_early=1_000,
    memory_late=5_000,
    products=20_000,
)
TINY = Size(
    target_rounds=1,
    warm_up=0.1,
    seconds=0.3,
    first_purchases=10,
    cpu_purchases=20,
    latency_seconds=1.0,
    warm_up_rounds=0,
    duplicates=50,
    memory_early=20,
    memory_late=60,
    products=1_000,
    volume=Volume(orders=100, lines=2, refunds=1, products=70, recent=2),
    repeats=1,
)
