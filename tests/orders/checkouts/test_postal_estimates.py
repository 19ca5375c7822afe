"""A country and a postal code get delivery options, and only a known state's tax."""

import pytest

from orders.base.geography.addresses import store_address
from orders.models import ShippingOption, TaxRate
from orders.stores.catalogue import regions
from tests.protocols import acp, ucp
from tests.protocols.mcp import Mcp
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, change_cart, create_cart, items

MANHATTAN, ON_A_BORDER = "10001", "97601"  # the second's sorting area reaches into California


@pytest.fixture
def shop(acme):
    ucp.stock_shop(acme)
    TaxRate.objects.filter(merchant_id=acme.id).update(state="NY")
    TaxRate.objects.create(merchant_id=acme.id, country="US", state="CA", percentage=10)
    return acme


@pytest.mark.parametrize(
    ("country", "postal_code", "state"),
    [
        ("US", MANHATTAN, "NY"),
        ("USA", "94103-1234", "CA"),
        ("CA", "m5v2t6", "ON"),
        ("AU", "3000", "VIC"),
        ("US", ON_A_BORDER, None),
        ("US", "42223", None),  # Fort Campbell is in Kentucky and Tennessee
        ("US", "00100", None),  # in no state's range
        ("US", "100", None),
        ("ES", "28001", None),  # stores have their own codes for its provinces
    ],
)
def test_a_store_gets_the_state_that_a_postal_code_alone_decides(country, postal_code, state):
    assert store_address({"country": country, "postal_code": postal_code}).get("state") == state


@pytest.mark.parametrize(
    ("postal_code", "own_option_in", "offered"),
    [
        (ON_A_BORDER, "HI", ["country"]),
        (ON_A_BORDER, "OR CA", ["state"]),
        (ON_A_BORDER, "CA", []),
        ("", "", ["country"]),
        ("", "HI", []),
    ],
)
def test_an_unknown_state_gets_only_options_that_cannot_be_wrong(
    postal_code, own_option_in, offered
):
    options = [ShippingOption(id="country", countries=["US"], states=[])]
    if own_option_in:
        options.append(ShippingOption(id="state", countries=["US"], states=own_option_in.split()))

    found = regions.common_options({"country": "US", "postal_code": postal_code}, options)

    assert [option.id for option in found] == offered


def by_rest(shop, address):
    cart = create_cart(shop, shipping_address=address).json()
    return cart["shipping_options"], cart["tax_amount"], cart["messages"]


def by_mcp(shop, address):
    cart = Mcp(shop).call("create_checkout", line_items=items(MUG=2), shipping_address=address)
    return cart["shipping_options"], cart["tax_amount"], cart["messages"]


def by_ucp(shop, address):
    destination = {"address_country": address["country"], "postal_code": address["postal_code"]}
    cart = ucp.Ucp.of(shop).create(ucp.cart(address=destination)).json()
    [group] = cart["fulfillment"]["methods"][0]["groups"]
    return group["options"], tax_in(cart["totals"]), cart["messages"]


def by_acp(shop, address):
    details = {"address": dict.fromkeys(acp.ADDRESS, "") | address}
    cart = acp.Acp(shop).create(fulfillment_details=details).json()
    return cart["fulfillment_options"], tax_in(cart["totals"]), cart["messages"]


def tax_in(totals):
    return sum(total["amount"] for total in totals if total["type"] == "tax")


@pytest.mark.slow
@pytest.mark.parametrize("estimate", [by_rest, by_mcp, by_ucp, by_acp])
def test_every_protocol_gets_delivery_options_and_no_guessed_tax(shop, estimate):
    for postal_code, expected in ((MANHATTAN, 240), (ON_A_BORDER, 0)):
        options, tax, messages = estimate(shop, {"country": "US", "postal_code": postal_code})

        assert (len(options), tax) == (2, expected)
        assert "state" in str(messages) or "address_region" in str(messages)


def test_a_download_is_not_charged_until_its_state_is_known(shop):
    add_download(shop)
    address, buyer = {"country": "US", "postal_code": ON_A_BORDER}, {"email": "ada@example.com"}
    cart = create_cart(shop, items(EBOOK=1), shipping_address=address, buyer=buyer).json()

    assert shop.complete(cart["id"], new_key()).json()["code"] == "checkout_not_ready"
    change_cart(shop, cart["id"], shipping_address=address | {"state": "CA"})
    assert shop.complete(cart["id"], new_key()).json()["amount_captured"] == 1100
