"""Currencies: Sarvex's minor units, how amounts are written, and the default amount limits.

A minor unit follows ISO 4217, except for three currencies that have been stored in Stripe's units
since the first release (https://docs.stripe.com/currencies): ISK and UGX are in hundredths that end
in 00, and MGA is whole. Handlers convert to their provider's units with `handlers/amounts.py`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal

from babel.numbers import format_currency
from iso4217 import Currency as Iso

from orders.base.locales import active_formats
from orders.base.typed_text import plain_digits

# The maximum of a handler that declares none. Stripe accepts it for every payment method.
DEFAULT_MAXIMUM = 99_999_999
# The upper bound of any amount, in minor units of any currency: the 12 digits of a card payment.
MAX_AMOUNT = 999_999_999_999
# The smallest charges that Stripe documents, in minor units. Refunds can be smaller.
MINIMUMS = {
    "usd": 50, "aed": 200, "ars": 50, "aud": 50, "brl": 50, "cad": 50, "chf": 50, "cop": 50,
    "czk": 1500, "dkk": 250, "eur": 50, "gbp": 30, "hkd": 400, "huf": 17500, "idr": 50, "ils": 50,
    "inr": 50, "jpy": 50, "krw": 50, "mxn": 1000, "myr": 200, "nok": 300, "nzd": 50, "php": 50,
    "pln": 200, "ron": 200, "rub": 50, "sek": 300, "sgd": 50, "thb": 1000, "zar": 50,
}  # fmt: skip
# Currencies whose unit at Stripe is not ISO's: code → decimals of the unit.
STRIPE_EXPONENTS = {"isk": 2, "ugx": 2, "mga": 0}
# Currencies with decimals that some provider charges only in whole units: PayPal (HUF, TWD),
# Adyen (CVE, IDR) and Braintree (LAK). Other providers accept fractions, so `step` allows them.
WHOLE_UNITS = frozenset({"cve", "huf", "idr", "lak", "twd"})

# Currency symbols. Any other name is read as an ISO code.
_DOLLARS = ("usd", "aud", "cad", "hkd", "mxn", "nzd", "sgd", "twd")
_SYMBOLS = {
    "$": _DOLLARS, "us$": ("usd",), "€": ("eur",), "£": ("gbp",), "¥": ("jpy", "cny"),
    "kr": ("dkk", "isk", "nok", "sek"), "kr.": ("dkk", "isk", "nok", "sek"), "fr.": ("chf",),
    "zł": ("pln",), "kč": ("czk",), "ft": ("huf",), "r$": ("brl",), "₹": ("inr",), "₩": ("krw",),
    "₺": ("try",), "₪": ("ils",), "₫": ("vnd",), "฿": ("thb",), "₴": ("uah",), "元": ("cny",),
    "円": ("jpy",), "sfr": ("chf",), "sfr.": ("chf",),
}  # fmt: skip
_SPACES = re.compile(r"[\s\u00a0\u2009\u202f]+")
_MARKS = str.maketrans("’", "'")
_NAME = r"(?:[^\W\d_]{2,3}\.?|(?:US|R)?\$|[€£¥₹₩₺₪₫฿₴元円])"
_AMOUNT = re.compile(
    rf"(?P<before>{_NAME} ?)?(?P<number>[0-9](?:[0-9 .,']{{0,20}}[0-9])?)(?P<after> ?{_NAME})?",
    re.IGNORECASE,
)
_PLAIN = re.compile(r"(?P<whole>[0-9]{1,15})(?:[.,](?P<part>[0-9]+))?")
_GROUPED = re.compile(
    r"(?P<whole>[1-9][0-9]{0,2}(?P<mark>[ .,'])[0-9]{3}(?:(?P=mark)[0-9]{3}){0,3})"
    r"(?:(?!(?P=mark))[.,](?P<part>[0-9]+))?"
)


@dataclass(frozen=True, slots=True)
class Currency:
    """A currency's precision and amount limits.

    `exponent` is the number of decimal places in a stored amount, and `decimals` is the number
    displayed. Every amount must be a multiple of `step`.
    """

    code: str
    exponent: int
    decimals: int
    step: int
    minimum: int
    maximum: int = MAX_AMOUNT

    def pricing_step(self, prices: Iterable[int]) -> int:
        """Return the multiple to which discounts and taxes on these prices are rounded.

        A price with a fraction keeps the fine `step`, as it may be a net price with a whole total.
        """
        unit: int = 10**self.exponent
        is_whole = self.code in WHOLE_UNITS and not any(price % unit for price in prices)
        return unit if is_whole else self.step

    def limit_error(self, amount: int, *, charge: bool) -> str | None:
        """Return why an amount is outside these limits, or None. Only a charge has a minimum."""
        minimum, maximum = (
            self.minimum if charge else self.step,
            self.maximum - self.maximum % self.step,
        )
        if minimum <= amount <= maximum and not amount % self.step:
            return None
        amount_text, lowest, highest, step = (
            format_amount(units, self.code) for units in (amount, minimum, maximum, self.step)
        )
        if not minimum <= amount <= self.maximum:
            return f"Must be from {lowest} to {highest}, not {amount_text}."
        return f"Must be a multiple of {step} for card payments, not {amount_text}."


class InvalidAmount(ValueError):
    """The input is not a valid amount in the currency. The message can be shown to the user."""


def _row(code: str, iso_decimals: int) -> Currency:
    exponent = STRIPE_EXPONENTS.get(code, iso_decimals)
    decimals = min(exponent, iso_decimals)
    step = 10 if exponent == 3 else 10 ** (exponent - decimals)
    # Nothing smaller than one step can be charged anywhere.
    minimum = max(MINIMUMS.get(code, 1), step)
    return Currency(code, exponent, decimals, step, minimum)


# Funds, metals, bond units and test codes have no minor units, and are not used for prices.
_ISO_EXPONENTS = {iso.code.lower(): int(iso.exponent) for iso in Iso if iso.exponent is not None}
TABLE: dict[str, Currency] = {code: _row(code, digits) for code, digits in _ISO_EXPONENTS.items()}


def get_currency(code: str) -> Currency:
    """Return a currency. Withdrawn currencies still occur in old orders, and use two decimals."""
    return TABLE.get(code) or _row(code, 2)


def iso_exponent(code: str) -> int:
    """Return ISO 4217's number of decimals, or 2 for a withdrawn currency."""
    return _ISO_EXPONENTS.get(code, 2)


def is_currency(code: str) -> bool:
    """Whether this is the lower-case code of a currency that prices can be in."""
    return code in TABLE


def amount_limit_error(amount: int, currency: str, *, charge: bool = False) -> str | None:
    """Return why an amount is outside the default limits, or None. Handlers can declare others."""
    return get_currency(currency).limit_error(amount, charge=charge)


def decimal_text(amount: int, currency: str) -> str:
    """Return minor units as plain decimal text, for machines and exports: 12345 kwd is 12.345."""
    return _decimals(amount, currency, grouping="")


def format_amount(amount: int, currency: str) -> str:
    """Format minor units for display: 1234567 usd is `12,345.67 USD`."""
    return f"{_decimals(amount, currency, grouping=',')} {currency.upper()}"


def local_amount(amount: int, currency: str) -> str:
    """Format minor units for a buyer: `12.345,67 €` in German, and `format_amount` in English."""
    formats = active_formats()
    if formats is None:
        return format_amount(amount, currency)
    # Babel's own number of decimals would round some currencies.
    number = decimal_text(amount, currency)
    digits = f"0.{'0' * len(number.partition('.')[2])}".rstrip(".")
    pattern = formats.currency_formats["standard"].pattern.replace("0.00", digits)
    return format_currency(
        Decimal(number), currency.upper(), pattern, formats, currency_digits=False
    )


def _decimals(amount: int, currency: str, *, grouping: str) -> str:
    row = get_currency(currency)
    whole, fraction = divmod(abs(amount), 10**row.exponent)
    sign = "-" if amount < 0 else ""
    digits = f"{fraction:0{row.exponent}}" if row.exponent else ""
    if not int(digits[row.decimals :] or 0):
        digits = digits[: row.decimals]
    text = f"{whole:,}".replace(",", grouping)
    return f"{sign}{text}.{digits}" if digits else f"{sign}{text}"


def read_amount(text: str, currency: str) -> int:
    """Parse user input into minor units, without rounding.

    A point or comma can be the decimal separator (`10.50`, `10,50`) or the thousands separator
    (`1,234.50`, `1.234,50`, `2,500`). A currency code or symbol is optional.

    Raises:
        InvalidAmount: the text is not a number, names another currency or has too many decimals.
    """
    row = get_currency(currency)
    match = _AMOUNT.fullmatch(_SPACES.sub(" ", plain_digits(text).strip()).translate(_MARKS))
    number = _number(match["number"], row.decimals) if match else None
    if match is None or number is None or (match["before"] and match["after"]):
        raise InvalidAmount(
            f"Write the amount in {row.code.upper()} in digits,"
            f" such as {decimal_text(1234 * 10**row.exponent, currency)}."
        )
    name = (match["before"] or match["after"] or "").strip().lower()
    if name and row.code not in _SYMBOLS.get(name, (name,)):
        raise InvalidAmount(f"Write the amount in {row.code.upper()}, not in {name.upper()}.")
    whole, digits = number
    if len(digits) > row.decimals:
        allowed = f"at most {row.decimals}" if row.decimals else "no"
        raise InvalidAmount(f"Amounts in {row.code.upper()} have {allowed} decimals.")
    return int(whole + digits.ljust(row.exponent, "0"))


def amounts_in(text: str) -> dict[int, list[str]]:
    """Parse the text in every currency. Return the currency codes by amount in minor units."""
    amounts: dict[int, list[str]] = {}
    if not any(map(str.isdigit, text)):
        return amounts
    for code in TABLE:
        try:
            amounts.setdefault(read_amount(text, code), []).append(code)
        except InvalidAmount:
            continue
    return amounts


def _number(text: str, decimals: int) -> tuple[str, str] | None:
    """Return the digits before and after the decimal point, or None if the text is not a number.

    A single separator before three digits marks thousands, unless the currency has three decimals.
    """
    plain = _PLAIN.fullmatch(text)
    if plain and (len(plain["part"] or "") != 3 or decimals == 3):
        return plain["whole"], plain["part"] or ""
    grouped = _GROUPED.fullmatch(text)
    if grouped:
        return re.sub(r"\D", "", grouped["whole"]), grouped["part"] or ""
    return (plain["whole"], plain["part"] or "") if plain else None
