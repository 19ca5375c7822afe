"""The address rules that every store and protocol shares."""

from __future__ import annotations

import pytest

from orders.base.geography.addresses import (
    address_lines,
    missing_fields,
    normalized,
    store_address,
    wrong_fields,
)
from orders.base.geography.countries import countries, country_code, state_code, states


def address(text: str) -> dict[str, str]:
    names = ("line1", "city", "state", "postal_code", "country")
    return dict(zip(names, text.split("|"), strict=True))


@pytest.mark.parametrize(
    ("country", "spellings", "code"),
    [
        ("US", ["NY", "ny", "US-NY", "N.Y.", " new  york ", "New York State"], "NY"),
        ("US", ["Washington, D.C.", "District of Columbia"], "DC"),
        ("US", ["CO", "Colorado"], "CO"),
        ("US", ["PR", "Puerto Rico"], "PR"),
        ("US", ["AE", "Armed Forces Europe"], "AE"),
        ("CA", ["Québec", "QUEBEC", "PQ"], "QC"),
        ("CA", ["Colombie-Britannique", "B.C."], "BC"),
        ("JP", ["東京都", "Tokyo", "JP-13"], "13"),
        ("IE", ["Co. Cork", "County Cork", "cork"], "CO"),
        ("BR", ["Sao Paulo"], "SP"),
        ("ES", ["Malaga"], "MA"),
        ("IT", ["Milano", "Milan"], "MI"),
        ("MX", ["Ciudad de Mexico", "Mexico City", "CDMX"], "CMX"),
        ("IN", ["Telangana", "TS"], "TG"),
        ("US", ["CY", "", "State", "CA-ON"], None),
        ("DE", ["Bayern"], None),
        ("ZZ", ["NY"], None),
        ("../us", ["NY"], None),
    ],
)
def test_state_codes(country, spellings, code):
    assert {state_code(country, spelling) for spelling in spellings} == {code}


def test_every_listed_state_is_found_by_its_code():
    assert states("US")["NY"] == "New York"
    assert states("DE") == states("ZZ") == {}
    for country in countries():
        assert [state_code(country, code) for code in states(country)] == list(states(country))


@pytest.mark.extended
def test_every_country_has_its_own_name():
    assert [country_code(country.name) for country in countries().values()] == list(countries())


def test_finds_a_country_by_its_everyday_name():
    names = ["England", "Scotland", "The Netherlands", "UAE", "Russia", "Türkiye", "Grenada"]
    assert list(map(country_code, names)) == ["GB", "GB", "NL", "AE", "RU", "TR", "GD"]


def test_normalizes_codes_and_drops_blanks():
    assert normalized(address("1 High St| |||UK")) == {"line1": "1 High St", "country": "GB"}
    assert normalized(address("||new york||US")) == {"state": "NY", "country": "US"}


@pytest.mark.parametrize(
    ("entered", "received"),
    [
        ("new york|100011234|U.S.A.", "NY|10001-1234|US"),
        ("NY| 10001 1234|us", "NY|10001-1234|US"),
        ("Québec|h3c0l9|Canada", "QC|H3C 0L9|CA"),
        ("Kent|ct11aa|UK", "Kent|CT1 1AA|GB"),
        ("Bayern|D-80331|Germany", "Bayern|80331|DE"),
        ("Tokyo|〒1000001|JP", "Tokyo|100-0001|JP"),
        ("Utrecht|3511ab|NL", "Utrecht|3511 AB|NL"),
        ("Attica|10557|EL", "Attica|105 57|GR"),
        ("Paris|75001|FR", "Paris|75001|FR"),
        ("Paris|75 001|FR", "Paris|75001|FR"),
        ("Utrecht|NL-3511 AB|NL", "Utrecht|3511 AB|NL"),
        ("Dublin|Dublin 2|IE", "Dublin|Dublin 2|IE"),
        ("CY|6103|US", "CY|6103|US"),
        ("Doha|n/a|qatar", "Doha|n/a|QA"),
    ],
)
def test_a_store_receives_the_usual_spelling(entered, received):
    assert "|".join(store_address(address(f"||{entered}")).values()) == received


@pytest.mark.parametrize(
    "text",
    [
        "Via Roma 1|Torino||10121|IT",
        "Calle Larios 2|Malaga||29005|ES",
        "Marienplatz 8|Munchen|Bayern|D-80331|DE",
        "1 High St|London||sw1a1aa|UK",
        "1 Rue Peel|Montreal|Quebec|h3c0l9|CA",
        "1 Main St|Boston|MA|02134-1234|US",
        "1 Main St|Boston|MA|021341234|US",
        "Unit 2050 Box 4190|APO|AP|96278|US",
        "1 Calle Luna|San Juan|PR|00901|US",
        "1 Calle Luna|San Juan||00901|PR",
        "1 Main St|Charlotte Amalie||00802|VI",
        "Prosta 1|Warszawa||00950|PL",
        "Brivibas 1|Riga||1010|LV",
        "Street 820|Doha|||QA",
        "1 Nathan Rd|Kowloon|||HK",
        "1 Nathan Rd||Kowloon|000000|HK",
        "1 Quay St|Galway|||IE",
        "1 Orchard Rd|||238801|SG",
        "1-1 Chiyoda|Tokyo||〒100-0001|JP",
    ],
)
def test_accepts_common_address_formats(text):
    assert missing_fields(address(text)) == wrong_fields(address(text)) == []


@pytest.mark.parametrize(
    ("text", "missing", "wrong"),
    [
        ("12 Mill Lane||||DE", ["city", "postal_code"], []),
        ("|Boston||02134|US", ["line1", "state"], []),
        ("1 Nathan Rd||||HK", ["city"], []),
        ("1 Elm St|Hartford|CY|06103|US", [], ["state"]),
        ("1 Elm St|Hartford|CT|6103|US", [], ["postal_code"]),
        ("Torstr. 1|Berlin||-|DE", [], ["postal_code"]),
        ("1 Elm St|Hartford|CT|06103|ZZ", [], ["country"]),
        ("1 Elm St||||", ["country"], []),
    ],
)
def test_names_the_fields_to_correct(text, missing, wrong):
    assert (missing_fields(address(text)), wrong_fields(address(text))) == (missing, wrong)


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("1 Main St|Boston|MA|02134|US", "1 Main St|Boston, MA 02134|United States"),
        ("||MA|02134|US", "MA 02134|United States"),
        ("Torstr. 1|München|Bayern|80331|DE", "Torstr. 1|80331 München|Bayern|Germany"),
        ("1 High St|London||N1 9GU|UK", "1 High St|London|N1 9GU|United Kingdom"),
        ("Seeweg 1|Zug||6300|CH", "Seeweg 1|6300 Zug|Switzerland"),
        ("1 Calle Luna|San Juan|PR|00901|PR", "1 Calle Luna|San Juan PR 00901|Puerto Rico"),
        ("1 Calle Luna|San Juan|PR||PR", "1 Calle Luna|San Juan|Puerto Rico"),
        ("1 Orchard Rd|Singapore||238801|SG", "1 Orchard Rd|SINGAPORE 238801|Singapore"),
        ("千代田1-1||東京都|100-0001|JP", "〒100-0001|東京都|千代田1-1|Japan"),
        (
            "1-1 Marunouchi|Chiyoda|Tokyo|100-0005|JP",
            "1-1 Marunouchi, Chiyoda, Tokyo|100-0005|Japan",
        ),
        ("100%N Rd|Town|North|123|ZZ", "100%N Rd|Town 123|North|ZZ"),
    ],
)
def test_lays_out_an_address_as_its_country_does(text, lines):
    assert address_lines(address(text)) == lines.split("|")


def test_no_layout_loses_a_field():
    fields = {"name": "Ann", "line1": "Lane", "line2": "Flat", "city": "Town", "state": "Shire"}
    for country in countries():
        text = " ".join(address_lines(fields | {"postal_code": "123", "country": country}))
        assert all(value in text for value in [*fields.values(), "123"]), country
