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
        (("pl-PL", "nl-Latn-BE", "de"), "nl-BE"),
        (("pl-PL", None, "nl"), "en"),
        (("fil", "nl"), "en"),
        (("", None, "*", "nl"), "nl"),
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
        assert local_time(moment) == "2. Jänner 2027 um 00:05 MEZ"
        assert labelled_links(links) == [("Impressum", links["imprint"])]
        assert format_amount(123456, "eur") == "1,234.56 EUR"

    assert local_time(moment) == "2 January 2027, 00:05 CET"


@pytest.mark.parametrize(
    ("locale", "zone", "month", "text"),
    [
        ("fr", "Europe/Paris", 1, "1er janvier 2027 à 09:05 CET"),
        ("fr", "Europe/Paris", 7, "1er juillet 2027 à 09:05 CEST"),
        ("fr", "UTC", 1, "1er janvier 2027 à 09:05 UTC"),
        ("fr-CA", "America/Toronto", 1, "1er janvier 2027 à 09 h 05 HNE"),
        ("de", "Europe/London", 7, "1. Juli 2027 um 09:05 BST"),
        ("nl", "America/New_York", 1, "1 januari 2027 om 09:05 EST"),
        ("es", "America/Bogota", 1, "1 de enero de 2027, 14:05 UTC"),
        ("it", "Europe/Rome", 1, "1 gennaio 2027 alle ore 09:05 CET"),
        ("en", "Asia/Dubai", 1, "1 January 2027, 05:05 UTC"),
    ],
)
def test_a_time_names_its_zone_without_an_offset(locale, zone, month, text):
    with use_locale(locale):
        shown = local_time(datetime(2027, month, 1, 9, 5, tzinfo=ZoneInfo(zone)))

    assert shown.split() == text.split()
