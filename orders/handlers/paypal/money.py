"""PayPal's currencies, and its amounts as decimal text."""

from __future__ import annotations

from orders.currencies import MAX_AMOUNT
from orders.handlers.amounts import AmountRules, InexactAmount
from orders.handlers.paypal.errors import unreadable
from orders.handlers.paypal.fields import text

# https://developer.paypal.com/api/rest/reference/currency-codes/
CURRENCIES = """
    aud brl cad chf cny czk dkk eur gbp hkd huf ils jpy mxn myr nok nzd php pln sek sgd thb twd usd
"""
# PayPal's own maximum, 999999999999999.99, is higher than Sarvex's.
AMOUNTS = AmountRules(
    currencies=frozenset(CURRENCIES.split()), exponents={"huf": 0, "twd": 0}, maximum=MAX_AMOUNT
)


def to_money(amount: int, currency: str) -> dict[str, str]:
    """Return PayPal's money object for an amount that `AMOUNTS` allows."""
    return {"currency_code": currency.upper(), "value": AMOUNTS.to_text(amount, currency)}


def from_money(money: object) -> tuple[int, str]:
    """Return the amount in minor units and the currency. Raises `PayPalError`."""
    currency = text(money, "currency_code").lower()
    if not currency:
        raise unreadable()
    try:
        return AMOUNTS.from_text(text(money, "value"), currency), currency
    except InexactAmount as error:
        raise unreadable() from error
