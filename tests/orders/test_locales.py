"""Buyers' locales, and how amounts and dates are written in them."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from orders.base.legal_links import labelled_links
from orders.base.locales import first_locale, local_time, use_locale
from orders.currencies import format_amount, local_amount


@pytest.mark.parametrize(
    ("tags", "locale"),
    [
        (("de_at", "fr"), "de-AT"),
        (("pl-PL", None, "nl-Latn-BE"), "nl-BE"),
        (("de-US",), "de"),
        (("de_DE_formal",), "de-DE"),
        (("es-419",), "es-419"),
        (("", "../de", "deutsch"), "en"),
    ],
)
def test_first_translated_locale_is_used(tags, locale):
    assert first_locale(*tags) == locale


@pytest.mark.parametrize(
    ("locale", "amount", "currency", "text"),
    [
        ("de", 123456, "eur", "1.234,56 €"),
        ("fr", -123456, "eur", "-1 234,56 €"),
        ("nl", 1500, "eur", "€ 15,00"),
        ("de", 1500, "jpy", "1.500 ¥"),
        ("de", 12345, "kwd", "12,345 KWD"),
        ("de", 150050, "huf", "1.500,50 HUF"),
        ("de", 150000, "isk", "1.500 ISK"),
        ("en-GB", 123456, "eur", "1,234.56 EUR"),
    ],
)
def test_amount_follows_the_locale_and_is_never_rounded(locale, amount, currency, text):
    with use_locale(locale):
        assert local_amount(amount, currency).split() == text.split()


def test_locale_changes_only_text_for_buyers():
    moment = datetime(2027, 1, 2, 0, 5, tzinfo=ZoneInfo("Europe/Vienna"))
    links = {"imprint": "https://shop.example/imprint"}

    with use_locale("de-AT"):
        assert local_time(moment) == "2. Jänner 2027, 00:05 MEZ"
        assert labelled_links(links) == [("Impressum", links["imprint"])]
        assert format_amount(123456, "eur") == "1,234.56 EUR"

    assert local_time(moment) == "2 January 2027, 00:05 CET"
