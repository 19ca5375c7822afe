"""Formatting, parsing and validation of amounts in each currency."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from orders.currencies import (
    TABLE,
    InvalidAmount,
    amount_limit_error,
    amounts_in,
    decimal_text,
    format_amount,
    read_amount,
)


class TestAnAmount:
    @pytest.mark.parametrize(
        ("amount", "currency", "text"),
        [
            (12345, "kwd", "12.345 KWD"),
            (1230, "kwd", "1.230 KWD"),
            (5800, "jpy", "5,800 JPY"),
            (9899, "jpy", "9,899 JPY"),
            (1234567, "usd", "12,345.67 USD"),
            (5, "usd", "0.05 USD"),
            (-5, "usd", "-0.05 USD"),
            (0, "eur", "0.00 EUR"),
            (17500, "huf", "175.00 HUF"),
            (500, "isk", "5 ISK"),
            (550, "isk", "5.50 ISK"),
            (500, "ugx", "5 UGX"),
            (500, "mga", "500 MGA"),
            (1999, "bgn", "19.99 BGN"),  # withdrawn; old orders are still shown
        ],
    )
    def test_is_shown_with_the_decimals_of_its_currency(
        self, amount: int, currency: str, text: str
    ) -> None:
        assert format_amount(amount, currency) == text
        assert decimal_text(amount, currency) == text.replace(",", "").split()[0]

    @pytest.mark.parametrize(
        ("text", "currency", "amount"),
        [
            ("12", "usd", 1200),
            ("12.3", "usd", 1230),
            (" 12.34 ", "usd", 1234),
            ("0.05", "usd", 5),
            ("5800", "jpy", 5800),
            ("1.23", "kwd", 1230),
            ("1.234", "bhd", 1234),
            ("5", "isk", 500),
            ("5", "mga", 5),
            ("10,50", "usd", 1050),
            ("2,500", "usd", 250000),
            ("2.500", "eur", 250000),
            ("2,500", "jpy", 2500),
            ("1,234.50", "usd", 123450),
            ("1.234,50", "eur", 123450),
            ("1.234.567,8", "eur", 123456780),
            ("1 234,50", "eur", 123450),
            ("1\u202f234,50 €", "eur", 123450),
            ("1'234.50", "chf", 123450),
            ("1’234.50 CHF", "chf", 123450),
            ("€35", "eur", 3500),
            ("35 usd", "usd", 3500),
            ("USD 35.00", "usd", 3500),
            ("$35", "cad", 3500),
            ("349 kr", "sek", 34900),
            ("1,234", "kwd", 1234),
            ("1,234.500 KWD", "kwd", 1234500),
        ],
    )
    def test_is_parsed_into_minor_units(self, text: str, currency: str, amount: int) -> None:
        assert read_amount(text, currency) == amount

    @pytest.mark.parametrize(
        ("text", "currency"),
        [
            ("1.2345", "usd"),
            ("0.125", "usd"),
            ("1234.567", "usd"),
            ("1.5", "jpy"),
            ("35.00", "jpy"),
            ("1.2345", "bhd"),
            ("5.50", "isk"),
        ],
    )
    def test_with_too_many_decimals_is_refused_and_never_rounded(
        self, text: str, currency: str
    ) -> None:
        with pytest.raises(InvalidAmount, match=f"Amounts in {currency.upper()} have .*decimal"):
            read_amount(text, currency)

    @pytest.mark.parametrize(
        "text",
        ["", " ", ".", "1.", ".5", "-1", "+1", "1e3", "0x1", "1_0", "1 0", "1,00,000", "1,234,50",
         "1.234.50", "\u00b2", "NaN", "12.3.4", "$5 USD", "9" * 16],
    )  # fmt: skip
    def test_must_be_a_plain_number(self, text: str) -> None:
        with pytest.raises(InvalidAmount, match="Write the amount in USD"):
            read_amount(text, "usd")

    @pytest.mark.parametrize("text", ["35 EUR", "€35", "35 kr", "35 xyz"])
    def test_of_another_currency_is_refused(self, text: str) -> None:
        with pytest.raises(InvalidAmount, match="Write the amount in USD, not in"):
            read_amount(text, "usd")

    def test_without_a_currency_is_parsed_for_each_that_fits(self) -> None:
        amounts = amounts_in("2,500")

        assert "usd" in amounts[250000]
        assert "jpy" in amounts[2500]
        assert "jpy" not in amounts_in("35.00")[3500]
        assert amounts_in("35 usd") == {3500: ["usd"]}
        assert amounts_in("W-1047") == amounts_in("35 apples") == {}

    @given(st.sampled_from(sorted(TABLE)), st.integers(0, 10**10))
    def test_survives_formatting_and_parsing(self, currency: str, units: int) -> None:
        row = TABLE[currency]
        amount = units * 10 ** (row.exponent - row.decimals)

        assert read_amount(decimal_text(amount, currency), currency) == amount
        assert read_amount(format_amount(amount, currency), currency) == amount


class TestAmountValidation:
    @pytest.mark.parametrize(
        ("amount", "currency"),
        [
            (0, "usd"),
            (49, "usd"),
            (29, "gbp"),
            (17499, "huf"),
            (1_000_000_000_000, "usd"),
            (12345, "kwd"),
            (3550, "isk"),
            (99, "ugx"),
        ],
    )
    def test_rejects_unchargeable_amounts(self, amount: int, currency: str) -> None:
        assert amount_limit_error(amount, currency, charge=True)

    @pytest.mark.parametrize(
        ("amount", "currency"),
        [
            (50, "usd"),
            (30, "gbp"),
            (17555, "huf"),
            (999_999_999_999, "usd"),
            (12340, "kwd"),
            (9899, "jpy"),
            (100, "ugx"),
            (1, "xof"),
        ],
    )
    def test_accepts_chargeable_amounts(self, amount: int, currency: str) -> None:
        assert amount_limit_error(amount, currency, charge=True) is None

    @pytest.mark.parametrize(
        ("amount", "currency", "is_rejected"),
        [
            (1, "usd", False),
            (0, "usd", True),
            (1, "jpy", False),
            (1230, "kwd", False),
            (1234, "kwd", True),
            (5, "kwd", True),
            (150, "isk", True),
            (100, "isk", False),
        ],
    )
    def test_has_no_minimum_charge_for_prices_and_refunds(
        self, amount: int, currency: str, is_rejected: bool
    ) -> None:
        assert bool(amount_limit_error(amount, currency)) == is_rejected

    def test_error_states_the_valid_amounts(self) -> None:
        assert amount_limit_error(49, "usd", charge=True) == (
            "Must be from 0.50 USD to 9,999,999,999.99 USD, not 0.49 USD."
        )
        assert amount_limit_error(12345, "kwd") == (
            "Must be a multiple of 0.010 KWD for card payments, not 12.345 KWD."
        )
