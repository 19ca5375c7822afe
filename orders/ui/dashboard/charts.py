"""The geometry of a bar chart. Positions are percentages, so text keeps its size at any width."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

MAX_TIME_TICKS = 4  # as many as fit a phone
MAX_INTERVALS = 4
MIN_HEIGHT = 1.0  # a small value stays visible beside a large one
BAR_SHARE, MAX_BAR_WIDTH = 0.72, 12.0
SUFFIXES = ((10**12, "T"), (10**9, "B"), (10**6, "M"), (10**3, "K"))


@dataclass(frozen=True, slots=True, kw_only=True)
class Point:
    """One bucket's value in the unit of the axis; None if it has none to draw."""

    value: float | None
    text: str
    period: str
    tick: str
    url: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Bar:
    """A bar, and the full-height slot around it that takes clicks."""

    point: Point
    slot_x: str
    slot_width: str
    x: str
    y: str
    width: str
    height: str


@dataclass(frozen=True, slots=True)
class Tick:
    label: str
    position: str
    is_zero: bool = False


@dataclass(frozen=True, slots=True)
class Chart:
    bars: list[Bar]
    value_ticks: list[Tick]
    time_ticks: list[Tick]


def bar_chart(points: Sequence[Point], *, suffix: str = "") -> Chart:
    """Lay out one bar for each point with a value. The value axis always includes zero."""
    values = [point.value for point in points if point.value]
    ticks = axis_values(min([0, *values]), max([0, *values]))
    low, high = ticks[0], ticks[-1]
    slot = 100 / len(points)
    width = min(slot * BAR_SHARE, MAX_BAR_WIDTH)

    def y_of(value: float) -> float:
        return 100 * (high - value) / (high - low)

    bars = []
    for index, point in enumerate(points):
        if point.value is None:
            continue
        height = max(abs(y_of(point.value) - y_of(0)), MIN_HEIGHT if point.value else 0)
        bars.append(
            Bar(
                point=point,
                slot_x=_percent(index * slot),
                slot_width=_percent(slot),
                x=_percent((index + 0.5) * slot - width / 2),
                y=_percent(y_of(0) - height if point.value > 0 else y_of(0)),
                width=_percent(width),
                height=_percent(height),
            )
        )
    every = math.ceil(len(points) / MAX_TIME_TICKS)
    return Chart(
        bars,
        [Tick(compact(tick) + suffix, _percent(y_of(tick)), tick == 0) for tick in ticks],
        [
            Tick(points[index].tick, _percent((index + 0.5) * slot))
            for index in reversed(range(len(points) - 1, -1, -every))
        ],
    )


def axis_values(low: float, high: float) -> list[int]:
    """Return round, evenly spaced whole numbers that span `low` to `high`."""
    min_step = max((high - low) / MAX_INTERVALS, 1)
    magnitude = 10 ** math.floor(math.log10(min_step))
    step = next(magnitude * factor for factor in (1, 2, 5, 10) if magnitude * factor >= min_step)
    first, last = math.floor(low / step), math.ceil(high / step)
    return [step * index for index in range(first, max(last, first + 1) + 1)]


def compact(number: int) -> str:
    """Return an axis label such as 500, 1.5K or -2M."""
    size, suffix = next(((size, name) for size, name in SUFFIXES if abs(number) >= size), (1, ""))
    return f"{number / size:g}{suffix}"


def _percent(value: float) -> str:
    return f"{value:.2f}%"
