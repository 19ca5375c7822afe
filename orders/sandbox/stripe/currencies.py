"""Stripe's currencies and amount limits (https://docs.stripe.com/currencies)."""

from __future__ import annotations

from .errors import invalid
from .forms import names

SUPPORTED = names(
    "usd aed afn all amd ang aoa ars aud awg azn bam bbd bdt bgn bhd bif bmd bnd bob brl bsd bwp "
    "byn bzd cad cdf chf clp cny cop crc cve czk djf dkk dop dzd egp etb eur fjd fkp gbp gel ghs "
    "gip gmd gnf gtq gyd hkd hnl htg huf idr ils inr isk jmd jod jpy kes kgs khr kmf krw kwd kyd "
    "kzt lak lbp lkr lrd lsl mad mdl mga mkd mmk mnt mop mur mvr mwk mxn myr mzn nad ngn nio nok "
    "npr nzd omr pab pen pgk php pkr pln pyg qar ron rsd rub rwf sar sbd scr sek sgd shp sle sos "
    "srd std szl thb tjs tnd top try ttd twd tzs uah ugx uyu uzs vnd vuv wst xaf xcd xof xpf yer "
    "zar zmw"
)
# Amounts in these currencies must end in 0.
THREE_DECIMALS = frozenset({"bhd", "jod", "kwd", "omr", "tnd"})
# Zero-decimal currencies that Stripe represents with two decimals.
WHOLE_UNITS = frozenset({"isk", "ugx"})
# Minimum charge amounts. For other currencies, Stripe converts the settlement currency's minimum,
# which the sandbox does not simulate.
MIN_BY_CURRENCY = {
    "usd": 50, "aed": 200, "ars": 50, "aud": 50, "brl": 50, "cad": 50, "chf": 50, "cop": 50,
    "czk": 1500, "dkk": 250, "eur": 50, "gbp": 30, "hkd": 400, "huf": 17500, "idr": 50, "ils": 50,
    "inr": 50, "jpy": 50, "krw": 50, "mxn": 1000, "myr": 200, "nok": 300, "nzd": 50, "php": 50,
    "pln": 200, "ron": 200, "rub": 50, "sek": 300, "sgd": 50, "thb": 1000, "zar": 50,
}  # fmt: skip
MAX_FOR_CARDS, MAX_FOR_AMEX, MAX_FOR_OTHER_METHODS = 999_999_999_999, 999_999_999, 99_999_999
# Higher maximums for other methods than cards.
MAX_BY_CURRENCY = {"idr": 999_999_999_999, "cop": 9_999_999_999, "inr": 999_999_999}


def check_currency(currency: str) -> str:
    """Return the code in lower case. Raises `Refused` for an unsupported currency."""
    code = currency.lower()
    if code not in SUPPORTED:
        raise invalid(f"Invalid currency: {currency}", param="currency")
    return code


def check_amount(amount: int, currency: str, *, method_type: str = "card", brand: str = "") -> None:
    """Validate a charge amount, also for its payment method once it is known. Raises `Refused`."""
    minimum = MIN_BY_CURRENCY.get(currency, 1)
    if amount < minimum:
        raise invalid(
            f"Amount must be at least {minimum} in the minor unit of {currency}",
            param="amount",
            code="amount_too_small",
        )
    maximum = MAX_FOR_AMEX if brand == "amex" else MAX_FOR_CARDS
    if method_type != "card":
        maximum = MAX_BY_CURRENCY.get(currency, MAX_FOR_OTHER_METHODS)
    if amount > maximum:
        raise invalid(
            f"Amount must be no more than {maximum} in the minor unit of {currency}",
            param="amount",
            code="amount_too_large",
        )
    check_divisible(amount, currency)


def check_divisible(amount: int, currency: str, *, param: str = "amount") -> None:
    """Require a multiple of 10 for `THREE_DECIMALS`, and of 100 for `WHOLE_UNITS`."""
    step = 10 if currency in THREE_DECIMALS else 100 if currency in WHOLE_UNITS else 1
    if amount % step:
        raise invalid(f"Invalid amount: in {currency} it must be divisible by {step}", param=param)
