"""A limit's use as a bar: spent, held, left and overspent."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from orders.core.rules.mandate_rules import PERIODS
from orders.core.spending.mandate_usage import PER_PURCHASE, PURCHASES, Limit, Usage, limits_of
from orders.currencies import format_amount
from orders.models import Mandate

# The minimum width of a segment, in percent, so that a small amount stays visible.
MIN_WIDTH = 1.0


@dataclass(frozen=True, slots=True)
class Part:
    """A segment and its legend. `x` and `width` are percentages, as SVG attribute values."""

    kind: str  # spent, held, left or over
    text: str
    x: str = ""
    width: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Bar:
    """The use of one limit. Without a limit, `has_limit` is false and only the legend is shown."""

    title: str
    parts: list[Part]
    has_limit: bool = True
    resets_at: datetime | None = None


def bars_of(mandate: Mandate, usage: Usage) -> list[Bar]:
    """Return a bar for each cumulative limit, the shortest period first."""
    limits = [limit for limit in limits_of(mandate, usage) if limit.type != PER_PURCHASE]
    return [_bar(mandate, usage, limit) for limit in reversed(limits)]


def main_bar(mandate: Mandate, usage: Usage) -> Bar:
    """Return the bar of the amount limit with the least room, or the totals if there is none."""
    limits = [limit for limit in limits_of(mandate, usage) if limit.type in PERIODS]
    if limits:
        tightest = min(limits, key=lambda limit: limit.limit - limit.held - limit.spent)
        return _bar(mandate, usage, tightest)
    sums = {"spent": usage.total.spent, "held": usage.total.held}
    parts = [
        Part(kind, f"{format_amount(amount, mandate.currency)} {kind}")
        for kind, amount in sums.items()
    ]
    return Bar(title="No total or periodic limit", parts=parts, has_limit=False)


def _bar(mandate: Mandate, usage: Usage, limit: Limit) -> Bar:
    is_count = limit.type == PURCHASES
    used = limit.spent + limit.held
    scale, over = max(limit.limit, used), max(used - limit.limit, 0)
    has_ended = mandate.has_ended(usage.at)

    def text(value: int) -> str:
        return f"{value:,}" if is_count else format_amount(value, mandate.currency)

    def part(kind: str, label: str, start: int, value: int) -> Part:
        width = max(100 * value / scale, MIN_WIDTH) if value else 0
        x = min(100 * start / scale, 100 - width)
        return Part(kind, f"{text(value)} {label}", f"{x:.2f}%", f"{width:.2f}%")

    parts = [part("spent", "used" if is_count else "spent", 0, limit.spent)]
    if not is_count:
        parts.append(part("held", "held", limit.spent, limit.held))
    if over:
        parts.append(part("over", "over the limit", limit.limit, over))
    else:
        parts.append(part("left", "unused" if has_ended else "left", used, limit.left))
    unit = PERIODS.get(limit.type) or ("purchase" if limit.limit == 1 else "purchases")
    return Bar(
        title=f"{text(limit.limit)} {unit}",
        parts=parts,
        resets_at=None if has_ended else limit.resets_at,
    )
