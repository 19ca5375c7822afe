"""The addresses that a saved payment method may deliver to."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.base.geography.addresses import place_of
from orders.models.address_books import AddressBook, address_id_of
from tests.support.buyers.buyer import ADDRESS


@pytest.mark.parametrize(
    ("change", "is_same"),
    [
        ({"line1": "1 MAIN STREET.", "state": "MA", "name": "A Neighbour"}, True),
        ({"line1": "11 Main Street"}, False),
        ({"line2": "Flat 2"}, False),
        ({"city": "Salem"}, False),
        ({"state": "NH"}, False),
        ({"postal_code": "02135"}, False),
        ({"country": "CA", "state": "MA"}, False),
    ],
)
def test_each_part_of_an_address_names_the_destination(change, is_same):
    assert (place_of(ADDRESS | change) == place_of(ADDRESS)) is is_same


def test_a_payment_that_settles_late_undoes_neither_a_removal_nor_a_choice():
    book, began = AddressBook(), timezone.now()
    removed, other = ADDRESS | {"line2": "Flat 2"}, ADDRESS | {"line2": "Flat 3"}
    book.approve(removed, is_default=True, at=began - timedelta(days=1))
    book.remove(address_id_of(removed), at=began + timedelta(minutes=1))
    book.approve(ADDRESS, is_default=True, at=began + timedelta(minutes=2))

    for address in (removed, other):
        book.approve(address, is_default=True, at=began)

    assert [entry["address"] for entry in book.entries.values()] == [ADDRESS, other]
    assert book.default_id == address_id_of(ADDRESS)
