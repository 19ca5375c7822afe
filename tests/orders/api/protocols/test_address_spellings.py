"""The rules for an address's spelling hold at each entry point."""

import pytest

from orders.models import ShippingOption, TaxRate
from tests.orders.api.acp.shops import totals
from tests.protocols import acp, ucp
from tests.protocols.models import Model
from tests.support.buyers.buyer import EMAIL, Tab, add_public_keys
from tests.support.buyers.order_requests import ask_for_address
from tests.support.shops.shop import new_key
from tests.support.shops.stores import change_cart, create_cart, open_cart

pytestmark = pytest.mark.slow

SAN_JUAN = {"line1": "1 Calle Luna", "city": "San Juan", "postal_code": "00901"}
JUNEAU = {"line1": "1 Main St", "city": "Juneau", "postal_code": "99801", "country": "US"}


@pytest.fixture
def shop(acme):
    ucp.stock_shop(acme)
    ShippingOption.objects.create(merchant_id=acme.id, name="Air", amount=2500, countries=["PR"])
    TaxRate.objects.create(merchant_id=acme.id, country="US", state="PR", percentage=10)
    return acme


@pytest.mark.extended
def test_a_territory_has_one_total_and_null_means_absent(shop):
    created = create_cart(shop, shipping_address=SAN_JUAN | {"state": "P.R.", "country": "USA"})
    address = SAN_JUAN | {"state": None, "line2": None, "phone": "", "country": "PRI"}
    updated = change_cart(shop, created.json()["id"], shipping_address=address).json()

    assert created.json()["amount_total"] == updated["amount_total"] == 5800
    assert updated["shipping_address"] == SAN_JUAN | {"country": "PR"}
    sent = acp.ADDRESS | {"state": None, "line_two": None, "postal_code": "00901", "country": "PRI"}
    session = acp.Acp(shop).create(fulfillment_details={"address": sent, "name": None}).json()
    assert totals(session)["total"] == 5800
    assert session["fulfillment_details"]["address"]["state"] == ""
    sent = {"address_region": None, "postal_code": "00901", "address_country": "Porto Rico"}
    checkout = ucp.Ucp.of(shop).create(ucp.cart(address=ucp.ADDRESS | sent)).json()
    assert totals(checkout)["total"] == 5800


def test_mcp_reads_the_same_spellings(shop):
    model = Model(shop)
    checkout = model.create(shipping_address=JUNEAU | {"state": "Ala.", "country": "EE. UU."})
    assert "Alaska" in model.call("get_checkout", checkout_id=checkout)["messages"][0]["message"]

    for region in ({"state": "P.R.", "country": "USA"}, {"state": None, "country": "Porto Rico"}):
        cart = model.call(
            "update_checkout", checkout_id=checkout, shipping_address=SAN_JUAN | region
        )
        assert (cart["shipping_amount"], cart["messages"]) == (2500, [])


def test_a_postal_code_of_another_state_is_neither_priced_nor_saved(shop):
    add_public_keys(shop)
    wrong = JUNEAU | {"state": "AL"}
    session = create_cart(shop, shipping_address=wrong).json()

    [message] = session["messages"]
    assert "Alabama (AL), but the `postal_code` is in Alaska (AK)" in message["message"]
    assert (session["shipping_amount"], session["tax_amount"]) == (0, 0)
    assert shop.complete(session["id"], new_key()).json()["code"] == "checkout_not_ready"
    page = Tab(shop, open_cart(shop)).submit(email=EMAIL, name="Ada", **wrong)
    assert "postal code is in Alaska" in page
    change_cart(shop, session["id"], shipping_address=JUNEAU | {"state": "Alas."})
    order = shop.complete(session["id"], new_key()).json()
    errors = ask_for_address(shop, order["order_id"], **wrong, line2=None).json()["errors"]
    assert "Alaska" in errors["shipping_address.state"][0]
