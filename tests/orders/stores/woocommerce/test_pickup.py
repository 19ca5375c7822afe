"""An order for pickup names its location, and is taxed there."""

import pytest

from orders.stores.woocommerce.order_sync.pickup import parse_address
from tests.orders.stores.woocommerce.samples import meta_of, quoted_order, write_paid

STATES = {"WA": "Washington", "ON": "Ontario", "DE-BE": "Berlin", "TF": "Santa Cruz de Tenerife"}


@pytest.mark.parametrize(
    ("country", "text", "location"),
    [
        ("US", "10200 Pine St, Unit 4, Walla Walla, WA 99362", ("Walla Walla", "WA", "99362")),
        ("CA", "5 King St, Thunder Bay ON P7B 1A1", ("Thunder Bay", "ON", "P7B 1A1")),
        ("DE", "Hof 2, Lindenweg 8, 10115 Berlin", ("Berlin", "", "10115")),
        ("ES", "Calle Sol 3, 38400 Puerto, Santa Cruz de Tenerife", ("Puerto", "TF", "38400")),
        ("GB", "4 Mill Lane, Leeds, LS1 4AP", ("Leeds", "", "LS1 4AP")),
        ("US", "1 Pine St, Walla Walla, 99362", None),
        ("US", "Behind the station", None),
        ("US", "", None),
    ],
)
def test_parse_address(country, text, location):
    address = parse_address(text.split(", "), country, STATES)

    assert (address and (address["city"], address["state"], address["postcode"])) == location


def test_is_taxed_at_the_location(woo, store):
    woo.add_tax_rate("9", state="CA")
    woo.add_tax_rate("4", state="NY")
    woo.add_tax_rate("2", city="Albany", priority=2)
    woo.add_shipping("Standard", "5.00")
    location = {"address_1": "7 Elm St", "city": "Albany", "state": "NY", "postcode": "12207"}
    location["country"] = "US"
    option = woo.add_pickup_location("Depot", address=location, details="Ring twice")

    write_paid(store, quoted_order(store, shipping_option=option))

    [record] = woo.orders()
    meta = meta_of(record["shipping_lines"][0])
    assert (record["total"], record["total_tax"]) == ("31.80", "1.80")
    assert (meta["pickup_location"], meta["pickup_details"]) == ("Depot", "Ring twice")
    assert meta["_pickup_location_address"] == location
