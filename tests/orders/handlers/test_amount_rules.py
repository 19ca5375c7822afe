"""Conversion between Sarvex's minor units and a provider's, and the provider's limits."""

import pytest

from orders.currencies import TABLE, amount_limit_error
from orders.handlers.amounts import DEFAULT_AMOUNTS, STRIPE_AMOUNTS, AmountRules, InexactAmount

RULES = AmountRules(exponents={"clp": 2, "huf": 0}, minimums={"eur": 100})


@pytest.mark.parametrize(
    ("amount", "currency", "minor", "text"),
    [
        (1505, "usd", 1505, "15.05"),
        (-5, "usd", -5, "-0.05"),
        (1500, "jpy", 1500, "1500"),
        (1234, "kwd", 1234, "1.234"),
        (150000, "isk", 1500, "1500"),
        (1500, "mga", 150000, "1500.00"),
        (1500, "clp", 150000, "1500.00"),
        (150000, "huf", 1500, "1500"),
    ],
)
def test_converts_exactly_in_both_directions(amount, currency, minor, text):
    assert (RULES.to_minor(amount, currency), RULES.to_text(amount, currency)) == (minor, text)
    assert RULES.from_minor(minor, currency) == RULES.from_text(text, currency) == amount


@pytest.mark.parametrize(
    ("method", "value", "currency"),
    [
        ("to_minor", 150050, "huf"),
        ("to_text", 150050, "isk"),
        ("from_minor", 150050, "clp"),
        ("from_minor", True, "usd"),
        ("from_minor", "15", "usd"),
        ("from_text", "15.005", "usd"),
        ("from_text", "1e3", "usd"),
        ("from_text", "NaN", "usd"),
        ("from_text", "", "usd"),
        ("from_text", 15.0, "usd"),
    ],
)
def test_never_rounds_or_guesses(method, value, currency):
    with pytest.raises(InexactAmount):
        getattr(RULES, method)(value, currency)


@pytest.mark.parametrize(
    ("amount", "currency", "is_accepted"),
    [(1, "usd", True), (99, "eur", False), (1234, "kwd", True), (150050, "huf", False)],
)
def test_applies_only_the_providers_own_limits(amount, currency, is_accepted):
    assert (RULES.limit_error(amount, currency, charge=True) is None) == is_accepted


def test_rejects_a_currency_that_the_provider_lacks():
    rules = AmountRules(currencies=frozenset({"usd"}))

    assert rules.limit_error(100, "kwd") == "The payment provider does not support KWD."


@pytest.mark.parametrize("charge", [True, False])
def test_defaults_are_the_limits_of_earlier_releases(charge):
    for currency in TABLE:
        for amount in (1, 49, 50, 1234, 17500, 99_999_999):
            expected = amount_limit_error(amount, currency, charge=charge)
            assert STRIPE_AMOUNTS.limit_error(amount, currency, charge=charge) == expected
            error = DEFAULT_AMOUNTS.limit_error(amount, currency, charge=charge)
            assert bool(error) == bool(expected)


@pytest.mark.parametrize(
    ("rules", "currency", "maximum"),
    [
        (DEFAULT_AMOUNTS, "usd", 99_999_999),
        (DEFAULT_AMOUNTS, "inr", 999_999_999),
        (DEFAULT_AMOUNTS, "cop", 9_999_999_999),
        (DEFAULT_AMOUNTS, "idr", 999_999_999_999),
        (AmountRules(), "idr", 99_999_999),
        (AmountRules(maximum=10**10, maximums={"jpy": 500}), "jpy", 500),
        (AmountRules(maximum=10**17), "usd", 999_999_999_999),
    ],
)
def test_a_handler_has_a_higher_maximum_only_if_it_declares_one(rules, currency, maximum):
    assert rules.limit_error(maximum, currency) is None
    assert rules.limit_error(maximum + 1, currency)
