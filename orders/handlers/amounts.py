"""A provider's currencies and amount limits, and exact conversion to and from its units.

Sarvex's own minor units are those of `orders.currencies`. They are the same for every provider.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from fractions import Fraction

from orders import currencies
from orders.currencies import DEFAULT_MAXIMUM, MAX_AMOUNT

DECIMAL = re.compile(r"-?[0-9]{1,18}(\.[0-9]{1,9})?")


class InexactAmount(ValueError):
    """An amount is malformed, or cannot be expressed in the other unit without rounding."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AmountRules:
    """The amounts that a provider accepts. Limits and steps are in Sarvex's minor units."""

    currencies: frozenset[str] | None = None  # None allows every currency
    # The provider's number of decimals, where it differs from ISO 4217.
    exponents: Mapping[str, int] = field(default_factory=dict)
    minimums: Mapping[str, int] = field(default_factory=dict)  # for charges only
    maximum: int = DEFAULT_MAXIMUM  # for the currencies that `maximums` omits
    maximums: Mapping[str, int] = field(default_factory=dict)
    steps: Mapping[str, int] = field(default_factory=dict)

    def limit_error(self, amount: int, currency: str, *, charge: bool = False) -> str | None:
        """Return why the provider cannot move this amount, or None."""
        if self.currencies is not None and currency not in self.currencies:
            return f"The payment provider does not support {currency.upper()}."
        row = currencies.get_currency(currency)
        step = self.step(currency)
        minimum = max(self.minimums.get(currency, 1), step)
        maximum = min(self.maximums.get(currency, self.maximum), MAX_AMOUNT)
        return replace(row, step=step, minimum=minimum, maximum=maximum).limit_error(
            amount, charge=charge
        )

    def step(self, currency: str) -> int:
        """Return the number that every amount must be a multiple of."""
        row = currencies.get_currency(currency)
        decimals = min(self.exponents.get(currency, row.decimals), row.decimals)
        return max(self.steps.get(currency, 1), int(10 ** (row.exponent - decimals)))

    def to_minor(self, amount: int, currency: str) -> int:
        """Convert to the provider's minor units. Raises `InexactAmount`."""
        return _whole(amount * self._scale(currency))

    def from_minor(self, value: object, currency: str) -> int:
        """Convert from the provider's minor units. Raises `InexactAmount`."""
        if type(value) is not int:
            raise InexactAmount("The amount is not an integer.")
        return _whole(value / self._scale(currency))

    def to_text(self, amount: int, currency: str) -> str:
        """Convert to decimal text with the provider's decimals. Raises `InexactAmount`."""
        exponent = self._exponent(currency)
        whole, fraction = divmod(abs(self.to_minor(amount, currency)), 10**exponent)
        return f"{'-' if amount < 0 else ''}{whole}" + (
            f".{fraction:0{exponent}}" if exponent else ""
        )

    def from_text(self, text: object, currency: str) -> int:
        """Convert from decimal text in major units. Raises `InexactAmount`."""
        if not (isinstance(text, str) and DECIMAL.fullmatch(text)):
            raise InexactAmount("The amount is not a decimal number.")
        return _whole(Fraction(text) * 10 ** currencies.get_currency(currency).exponent)

    def _exponent(self, currency: str) -> int:
        return self.exponents.get(currency, currencies.iso_exponent(currency))

    def _scale(self, currency: str) -> Fraction:
        return Fraction(10) ** (
            self._exponent(currency) - currencies.get_currency(currency).exponent
        )


def _whole(amount: Fraction) -> int:
    if amount.denominator != 1:
        raise InexactAmount("The amount would have to be rounded.")
    return amount.numerator


# Earlier releases applied these to every handler, so they hold for handlers that declare none.
DEFAULT_AMOUNTS = AmountRules(
    exponents=currencies.STRIPE_EXPONENTS,
    minimums=currencies.MINIMUMS,
    maximums={"idr": MAX_AMOUNT, "cop": 9_999_999_999, "inr": 999_999_999},
    steps={code: row.step for code, row in currencies.TABLE.items()},
)
# Stripe takes 12 digits for most cards (https://docs.stripe.com/currencies). Only Stripe knows
# whether a token is an American Express card or a Link account, for which it takes fewer.
STRIPE_AMOUNTS = replace(DEFAULT_AMOUNTS, maximum=MAX_AMOUNT, maximums={})
