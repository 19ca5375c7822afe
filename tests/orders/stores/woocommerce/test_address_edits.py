"""Which differences in a shop's address are its staff's edits."""

from types import SimpleNamespace

import pytest

from orders.stores.woocommerce.addresses import address_fields, contact_fields, recipient_of
from orders.stores.woocommerce.order_sync.address_edits import edited_fields

HOME = {"line1": "1 Elm St", "city": "Salem", "state": "OR", "postal_code": "97301"}
STATES = [{"code": "JP13", "name": "Tokyo"}, {"code": "JP27", "name": "Osaka"}]
TOKYO = {"country": "JP", "state": "Tokyo"}


@pytest.mark.parametrize(
    ("ours", "theirs", "expected"),
    [
        ({"line1": "O'Neil & Co <b>1</b>"}, {"address_1": "O&#039;NEIL &amp; Co  1"}, {}),
        ({"country": "GB", "postal_code": "sw1a1aa"}, {"postcode": "SW1A 1AA"}, {}),
        ({"country": "LV", "postal_code": "1050"}, {"postcode": "LV-1050"}, {}),
        ({"country": "DE", "state": "BY"}, {"state": "DE-BY"}, {}),
        ({"country": "DE", "state": "Bayern"}, {"state": ""}, {}),
        ({"state": "Oregon"}, {"state": "OR"}, {}),
        ({"state": "PR"}, {}, {}),
        ({"phone": "+1 503-555"}, {"phone": "+1503555"}, {}),
        ({}, {"first_name": "Ada", "last_name": "van Dyke"}, {}),
        (TOKYO, {"state": "JP13"}, {}),
        (TOKYO, {"state": "JP27"}, {"state": "Osaka"}),
        ({}, {"state": "WA", "phone": "555"}, {"state": "WA", "phone": "555"}),
        ({}, {"country": "FR", "state": ""}, {"country": "FR", "state": ""}),
        ({"line2": "Flat 1"}, {"address_2": ""}, {"line2": ""}),
        ({"line1": "12-3 Elm St"}, {"address_1": "123 Elm St"}, {"line1": "123 Elm St"}),
    ],
)
def test_formatting_is_no_edit(monkeypatch, ours, theirs, expected):
    address = HOME | {"country": "US"} | ours
    order = SimpleNamespace(buyer={"name": "Ada van Dyke"}, quote=None)
    monkeypatch.setattr(
        "orders.stores.woocommerce.order_sync.address_edits.read_states", lambda *_: STATES
    )
    written = address_fields(address) | contact_fields(address, order.buyer)

    assert edited_fields(None, order, address, recipient_of(written | theirs)) == expected
