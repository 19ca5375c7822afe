"""An address's company is part of its recipient, from the checkout to the label."""

import pytest
from django.test import Client

from audit.masking import masked
from orders.base.geography.addresses import address_lines
from orders.core.buyers.address_books import read_book
from orders.models.address_books import address_id_of
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.order_requests.test_addresses import paid_order
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.orders.ui.test_exports import csv_rows
from tests.protocols import ucp
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.buyers.order_requests import send_request
from tests.support.shops.stores import add_product, open_cart
from tests.support.shops.users import filled_in, member_of

pytestmark = pytest.mark.slow

COMPANY = "Millstone Ltd"
OFFICE = ADDRESS | {"company": COMPANY}


def company_of(shop, order_id):
    return shop.order(order_id)["shipping_address"].get("company")


@pytest.mark.fast
@pytest.mark.parametrize(
    ("country", "first_lines"),
    [
        ("US", ["Ada Buyer", COMPANY]),
        ("FR", [COMPANY, "Ada Buyer"]),
        ("??", ["Ada Buyer", COMPANY]),
    ],
)
def test_is_printed_where_its_country_puts_it(country, first_lines):
    assert address_lines(OFFICE | {"country": country})[:3] == [*first_lines, "1 Main Street"]


@pytest.mark.fast
def test_makes_no_other_place():
    assert address_id_of(OFFICE) == address_id_of(ADDRESS)


@pytest.mark.fast
def test_is_masked():
    assert COMPANY not in str(masked({"company": COMPANY}))


@pytest.mark.extended
def test_is_shown_printed_exported_and_erased(acme, stripe):
    order_id = acme.bought(shipping_address=OFFICE, buyer={"email": EMAIL})
    manager = member_of(acme, "manager")

    assert acme.order(order_id)["shipping_address"] == OFFICE
    assert f"Ada Buyer<br>{COMPANY}<br>1 Main Street" in Client().get(link_of(order_id)).text
    assert COMPANY in Client().get(f"{link_of(order_id)}/receipt").text
    for page in ("", "/packing-slip"):
        assert COMPANY in manager.see(f"/orders/{order_id}{page}")
    [row] = csv_rows(manager.client.post("/orders/export", {}))
    assert list(row.items())[-3] == ("shipping_company", COMPANY)

    erase(acme.id, "--email", EMAIL, "--yes", "--force")

    assert not places(everything(), ["Millstone"])


def test_stays_when_the_merchant_corrects_the_street(acme, stripe):
    order_id, manager = acme.bought(shipping_address=OFFICE), member_of(acme, "manager")

    manager.do(f"/orders/{order_id}/shipping", line1="2 Main Street")
    assert company_of(acme, order_id) == COMPANY

    manager.do(f"/orders/{order_id}/shipping", company="")
    assert company_of(acme, order_id) is None


@pytest.mark.extended
def test_stays_when_the_buyer_changes_the_street_before_and_after_paying(acme, stripe):
    add_product(acme)
    add_public_keys(acme)
    cart = open_cart(acme, shipping_address=OFFICE, buyer={"email": EMAIL})
    tab = Tab(acme, cart, query="?address")

    tab.submit(**filled_in(tab.text) | {"email": EMAIL, "country": "US", "line1": "2 Main Street"})
    tab.go(tab.pay(tab.card())["url"])
    form = filled_in(tab.text) | {"type": "address", "country": "US", "line1": "3 Main Street"}
    del form["quantity_0"]  # of the form that cancels
    Client().post(f"{tab.link}/requests", form)

    [order] = acme.orders()
    addresses = [row["shipping_address"] for row in (order, *requests_of(acme, order["order_id"]))]
    assert [(address["line1"], address["company"]) for address in addresses] == [
        ("2 Main Street", COMPANY),
        ("3 Main Street", COMPANY),
    ]


@pytest.mark.parametrize(
    ("changes", "company"), [({"line2": "Floor 3"}, COMPANY), ({"line1": "9 Elm St"}, None)]
)
def test_stays_with_its_building_for_a_client_that_omits_it(acme, stripe, changes, company):
    order_id, address = acme.bought(shipping_address=OFFICE), ADDRESS | changes

    request = send_request(acme, order_id, type="address", shipping_address=address).json()
    acme.order_action(order_id, "shipping", {"shipping_address": address})

    assert request["shipping_address"].get("company") == company_of(acme, order_id) == company


def test_another_one_needs_the_buyers_confirmation(acme, stripe):
    order_id = acme.bought(shipping_address=OFFICE)
    address = OFFICE | {"company": "Rival Ltd"}

    request = send_request(acme, order_id, type="address", shipping_address=address).json()

    assert request["waiting_for"] == "buyer"


@pytest.mark.extended
def test_is_kept_in_the_address_book_for_the_next_cart(acme, stripe):
    assistant = Assistant.of(stocked(acme))
    paid_order(assistant, 1, OFFICE)

    [entry] = read_book(assistant.connection.buyer_id).entries.values()

    assert entry["address"]["company"] == COMPANY


@pytest.mark.extended
def test_an_assistants_stays_when_its_address_gets_the_approved_spelling(acme, stripe):
    assistant = Assistant.of(stocked(acme))
    paid_order(assistant, 1, ADDRESS)

    cart = assistant.cart(3, shipping_address=OFFICE | {"line1": "1 Main St"})

    address = acme.get(f"/checkout/{cart}").json()["shipping_address"]
    assert (address["line1"], address["company"]) == ("1 Main Street", COMPANY)


@pytest.mark.parametrize(("street", "company"), [("1 Main Street", COMPANY), ("9 Elm St", None)])
def test_stays_with_its_place_in_ucp_which_has_no_such_field(acme, street, company):
    add_product(acme)
    checkout, platform = open_cart(acme, shipping_address=OFFICE), ucp.Ucp.of(acme)
    [method] = platform.get(checkout).json()["fulfillment"]["methods"]
    destination = method["destinations"][0] | {"street_address": street}

    assert platform.update(checkout, ucp.cart(address=destination)).status == 200

    address = acme.get(f"/checkout/{checkout}").json()["shipping_address"]
    assert (address["line1"], address.get("company")) == (street, company)
