import pytest

from orders.base.geography.places import Street, abbreviated, is_reformatted
from tests.support.buyers.buyer import ADDRESS

HOME = ADDRESS | {"line2": "Apartment 2"}


def may_be_same_place(first, second):
    return Street.of(first).may_be(Street.of(second))


@pytest.mark.parametrize(
    ("change", "is_same"),
    [
        ({"name": "A. Buyer", "state": "MA", "postal_code": "02134-1234"}, True),
        ({"line1": "1 MAIN ST., Apt 2", "line2": ""}, True),
        ({"line2": "#2", "city": "Allston"}, True),
        ({"line1": "", "city": "Salem", "postal_code": "01970"}, True),
        ({"line1": "1 N Main St", "line2": "Unit 2"}, True),
        ({"line1": "Flat 2", "line2": "1 Main St"}, True),
        ({"line2": ""}, True),
        ({"line2": "Apartment 3"}, False),
        ({"line1": "11 Main Street"}, False),
        ({"line1": "1 Maple Street"}, False),
        ({"city": "Salem", "postal_code": "01970"}, False),
        ({"country": "CA"}, False),
    ],
)
def test_recognises_an_address_in_another_spelling(change, is_same):
    other = HOME | change

    assert may_be_same_place(HOME, other) == may_be_same_place(other, HOME) == is_same


@pytest.mark.parametrize(
    "streets", [("Hauptstr. 12a", "Hauptstraße 12 a"), ("1 5th Ave", "1 Fifth Avenue")]
)
def test_recognises_a_street_without_a_common_word(streets):
    assert may_be_same_place(*(ADDRESS | {"line1": street} for street in streets))


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"line1": "1 MAIN ST APT 2", "line2": "", "postal_code": "02134-1234"}, True),
        ({"line1": "1 Man Street"}, False),
        ({"line1": "1 Main Rd"}, False),
        ({"line2": ""}, False),
        ({"postal_code": "02143"}, False),
    ],
)
def test_a_reformatted_address_is_not_a_corrected_one(change, expected):
    assert is_reformatted(HOME, change) is expected


@pytest.mark.parametrize(
    ("stored", "sent", "is_same"),
    [
        ({"line1": "1 North Main Street"}, {"line1": "1 N. Main St"}, True),
        ({"line1": "1 Elm Rd", "line2": "Apt 4"}, {"line1": "1 Elm Road, Apartment 4"}, True),
        ({"line1": "Hauptstraße 5"}, {"line1": "Hauptstr. 5"}, True),
        ({"line1": "1 Main Street"}, {"line1": "1 Main Ave"}, False),
        ({"line1": "1 Main Street", "line2": "Apt 4"}, {"line1": "1 Main St"}, False),
        ({"line1": "1 Main Street"}, {"line1": "1 Main St", "postal_code": "02139"}, False),
    ],
)
def test_only_standard_abbreviations_spell_an_approved_address(stored, sent, is_same):
    assert (abbreviated(ADDRESS | stored) == abbreviated(ADDRESS | sent)) == is_same


def test_a_missing_town_does_not_prove_another_address():
    assert may_be_same_place(ADDRESS, {"line1": ADDRESS["line1"], "country": "US"})
    assert not may_be_same_place(ADDRESS, {"line1": "77 Harbour Road", "country": "US"})
