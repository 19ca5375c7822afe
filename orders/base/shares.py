"""Divide amounts of money so that the parts add up exactly."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal


def prorate(amount: int, part: int, whole: int, step: int = 1) -> int:
    """Return `amount * part / whole`, rounded half up to a multiple of `step`; 0 if whole is 0."""
    return (2 * amount * part + whole * step) // (2 * whole * step) * step if whole else 0


def spread(amount: int, weights: Sequence[int], step: int = 1) -> list[int]:
    """Split an amount in proportion to the weights (largest remainder method).

    The shares are multiples of `step` if the amount is. Weights that are all zero count equally.
    """
    if amount % step:
        step = 1
    if not any(weights):
        weights = [1] * len(weights)
    steps, total = amount // step, sum(weights)
    shares = [steps * weight // total for weight in weights]
    by_remainder = sorted(range(len(weights)), key=lambda index: -(steps * weights[index] % total))
    for index in by_remainder[: steps - sum(shares)]:
        shares[index] += 1
    return [share * step for share in shares]


def spread_within(amount: int, limits: Sequence[int], step: int) -> list[int]:
    """Spread an amount so that no share exceeds its limit."""
    if amount == sum(limits):
        return list(limits)
    return spread(amount, limits, 1 if any(limit % step for limit in limits) else step)


def fitting_rates(
    net: int, tax: int, rates: Sequence[Decimal], step: int
) -> tuple[int, ...] | None:
    """Return the position of the one rate that gives `tax`, or all if only their sum does.

    `rates` are fractions. None if, to within rounding, no choice fits or several do.
    """
    choices = {*((index,) for index in range(len(rates))), tuple(range(len(rates)))}
    fitting = [
        choice
        for choice in choices
        if abs(net * sum((rates[index] for index in choice), Decimal()) - tax) <= step * len(choice)
    ]
    return fitting[0] if len(fitting) == 1 else None
