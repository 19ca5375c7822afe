"""A monthly limit is read as its buyer means it."""

import pytest

from orders.api.buyer.budgets.budget_limits import limit_text, read_monthly_limit
from orders.base.locales import use_locale
from orders.currencies import InvalidAmount


@pytest.mark.parametrize(
    ("locale", "text", "currency", "amount"),
    [
        ("de", "100,00", "eur", 10_000),
        ("de", "1.000", "eur", 100_000),
        ("de", "100.50", "eur", 10_050),
        ("fr", "1\u202f000,50 €", "eur", 100_050),
        ("nl", "€ 1.000,-", "eur", 100_000),
        ("de-CH", "1’000.50", "chf", 100_050),
        ("de", "1.000", "kwd", 1_000_000),
        ("de", "1,000", "kwd", 1000),
        ("en", "1,000", "kwd", 1_000_000),
        ("it", "5.000", "jpy", 5000),
    ],
)
def test_reads_local_numbers_and_its_own_default(locale, text, currency, amount):
    with use_locale(locale):
        assert read_monthly_limit(text, currency) == amount
        assert read_monthly_limit(limit_text(amount, currency), currency) == amount


@pytest.mark.parametrize("text", ["100,000", "viel", "-5", "100 USD", ""])
def test_explains_an_unclear_amount_in_german(text):
    with use_locale("de"), pytest.raises(InvalidAmount, match="zum Beispiel 1234,00"):
        read_monthly_limit(text, "eur")
