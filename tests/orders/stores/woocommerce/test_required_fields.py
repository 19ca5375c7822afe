"""The fields that the shop's own checkout requires are asked for, or hold the parcel."""

import pytest
from django.utils import timezone

from orders.models import CheckoutSession, Order, Store
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from tests.orders.checkouts.test_repeats import age_orders
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER, cart
from tests.protocols import acp, ucp
from tests.protocols.mcp import Mcp
from tests.support.buyers import buyer
from tests.support.buyers.budgets import Assistant
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items, open_cart, stop_calling

pytestmark = pytest.mark.slow

CORK = {"line1": "1 Quay St", "city": "Cork", "state": "Co. Cork", "country": "IE"}
CONTACT = {"first_name": "Ada", "email": BUYER["email"], "phone_number": BUYER["phone"]}


def connect(shop, woo):
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=shop.id, kind="woocommerce", options=options, actor="system:t", now=now)


def paid_without_details(shop, lines):
    """Return an order without a name or phone, which earlier releases let an API key pay."""
    checkout_id = open_cart(shop, lines, shipping_address=ADDRESS, buyer=BUYER)
    order_id = shop.complete(checkout_id, new_key()).json()["order_id"]
    checkouts = CheckoutSession.objects.filter(id=checkout_id)
    checkouts.update(pricing=checkouts.get().pricing | {"missing_fields": ["name", "phone"]})
    Order.objects.filter(id=order_id).update(buyer={"email": buyer.EMAIL})
    return order_id


def holds(shop):
    return [[hold["code"] for hold in order["shipping_holds"]] for order in shop.orders()]


@pytest.fixture
def shop(alone, acme, woo, store):
    woo.configure(checkout_phone_field="required")
    woo.add_shipping("Standard", "5.00")
    connect(acme, woo)
    buyer.add_public_keys(acme)
    yield acme
    stop_calling(Store.objects.filter(merchant=acme.id))


@pytest.mark.sample("address3-options3-missing3")
@pytest.mark.parametrize(
    ("address", "options", "missing"),
    [
        (CORK, {}, ["postal_code"]),
        (CORK | {"postal_code": "T12 X70A"}, {}, []),
        (CORK | {"country": "AE", "state": ""}, {}, []),
        (ADDRESS, {"checkout_address_2_field": "required"}, ["line2"]),
    ],
)
def test_a_parcels_address_follows_the_shops_rules(shop, woo, address, options, missing):
    woo.configure(**options)
    connect(shop, woo)

    checkout = create_cart(shop, shipping_address=address, buyer=BUYER).json()

    expected = [f"Add the `{name}` to the shipping address." for name in missing]
    assert [message["message"] for message in checkout["messages"]] == expected
    assert shop.complete(checkout["id"], new_key()).status == (409 if missing else 200)
    assert holds(shop) == ([] if missing else [[]])


def test_an_api_key_buys_a_download_without_a_name(shop, woo):
    woo.edit_product("MUG", virtual=True)

    response = shop.complete(open_cart(shop, buyer={"email": buyer.EMAIL}), new_key())

    assert (response.status, holds(shop)) == (200, [[]])


@pytest.mark.fast
def test_a_parcel_that_was_paid_without_the_details_is_held_until_they_are_added(shop, woo):
    order_id = paid_without_details(shop, items(MUG=1))
    sync_due()
    assert (holds(shop), woo.orders()[0]["status"]) == ([["address_missing"]], "on-hold")

    address = ADDRESS | {"name": BUYER["name"], "phone": BUYER["phone"]}
    shop.order_action(order_id, "shipping", {"shipping_address": address})
    sync_due()

    assert (holds(shop), woo.orders()[0]["status"]) == ([[]], "processing")


@pytest.mark.fast
def test_mcp_does_not_pay_for_a_parcel_without_the_details(shop):
    tools = Mcp(shop)

    result = tools.complete(tools.create(shipping_address=ADDRESS), new_key())

    assert ("phone number" in str(result), shop.orders()) == (True, [])


def test_the_payment_page_refuses_a_parcel_that_its_buyer_cannot_change(shop):
    fields = {"shipping_address": ADDRESS, "provider_customers": {"stripe": "cus_1"}}

    tab = buyer.Tab(shop, open_cart(shop, role="merchant", **fields))

    assert not tab.can_pay
    assert "Ask the shop to add" in tab.text


def test_rules_that_are_blocked_require_an_address_but_no_phone(proxy, proxied):
    proxy.before(lambda e: "/locales" in e.target and e.fail(404, "rest_no_route"))

    required = proxied.quote(cart(address=CORK)).required_fields

    assert required == ("email", "name", "postal_code", "state")


def test_a_brief_block_neither_is_cached_nor_replaces_the_rules(woo, proxy, proxied, monkeypatch):
    woo.configure(checkout_phone_field="required")
    firewall = {}
    proxy.before(lambda e: firewall["is_on"] and "/locales" in e.target and e.fail(403, "blocked"))

    def needs_phone(*, is_blocked):
        firewall["is_on"] = is_blocked
        return "phone" in proxied.quote(cart(address=ADDRESS)).required_fields

    assert not needs_phone(is_blocked=True)
    assert needs_phone(is_blocked=False)
    monkeypatch.setattr("orders.stores.woocommerce.client.SETTINGS_MAX_AGE", 0)
    assert needs_phone(is_blocked=True)


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_down", [False, True])
def test_a_completion_supplies_the_details(shop, woo, is_down):
    woo.edit_product("MUG", backorders="yes")  # limited stock is not sold during an outage
    checkout_id, key = open_cart(shop, shipping_address=ADDRESS), new_key()
    if is_down:
        woo.down()

    refused = shop.complete(checkout_id, key)
    assert (refused.status, shop.orders()) == (409, [])
    assert refused.json()["errors"].keys() == {"buyer.email", "buyer.name", "buyer.phone"}
    assert shop.complete(checkout_id, key, buyer=BUYER).status == 200

    woo.up()
    sync_due()
    [order] = woo.orders()
    assert (order["shipping"]["last_name"], order["shipping"]["phone"]) == (
        "Lovelace",
        BUYER["phone"],
    )


def test_reconnecting_applies_changed_settings_at_once(shop, woo):
    fields = {"shipping_address": buyer.ADDRESS, "buyer": {"email": buyer.EMAIL}}
    [message] = create_cart(shop, **fields).json()["messages"]
    woo.configure(checkout_phone_field="hidden")

    connect(shop, woo)

    assert message["code"] == "phone_required"
    assert create_cart(shop, **fields).json()["messages"] == []


@pytest.mark.extended
def test_acp_and_ucp_name_their_own_fields(shop):
    expected = [("missing", "$.buyer.email"), ("missing", "$.buyer.phone_number")]
    platform = acp.Acp(shop)
    session = platform.create(fulfillment_details={"address": acp.ADDRESS}).json()
    assert [(error["code"], error["param"]) for error in session["messages"]] == expected
    assert session["status"] == "ready_for_payment"
    refused = platform.complete(session["id"]).json()
    assert (refused["status"], shop.orders()) == ("not_ready_for_payment", [])
    assert platform.complete(session["id"], buyer=CONTACT).json()["status"] == "completed"

    platform, body = ucp.Ucp.of(shop), ucp.cart(address=ucp.ADDRESS, MUG=1)
    session = platform.create(body).json()
    assert [(error["code"], error["path"]) for error in session["messages"]] == expected
    platform.update(session["id"], body | {"buyer": CONTACT})
    assert platform.complete(session["id"]).json()["status"] == "completed"


def test_a_phone_from_the_payment_page_also_serves_the_budget(shop, woo):
    assistant, express = Assistant.of(shop), woo.add_shipping("Express", "9.00")
    checkout_id = assistant.cart(1, shipping_address=buyer.ADDRESS, shipping_option=express)
    tab, form = assistant.tab(checkout_id), buyer.ADDRESS | {"email": buyer.EMAIL}

    assert "The shop needs your phone number." in tab.text
    assert "Enter your phone number." in tab.submit(**form, phone="")  # as a saved address does
    assert "Pay 24.00 USD" in tab.submit(**form, phone=BUYER["phone"])
    assert not assistant.buyer_pays(checkout_id, budget="200.00")["error"]

    age_orders(shop, days=1)
    assert assistant.pay_saved(assistant.create())["status"] == "completed"
    age_orders(shop, days=1)
    typed = assistant.cart(3, shipping_address=buyer.ADDRESS)
    assert assistant.pay_saved(typed)["error"]["code"] == "checkout_not_ready"
    assistant.call("update_checkout", checkout_id=typed, buyer={"phone": BUYER["phone"]})
    assert assistant.pay_saved(typed)["status"] == "completed"


def test_the_payment_page_asks_for_a_downloads_name(shop, woo):
    woo.edit_product("MUG", virtual=True)
    tab = buyer.Tab(shop, open_cart(shop))
    assert not tab.can_pay

    tab.submit(**BUYER, country="IE", line1="")

    assert not tab.pay(tab.card())["error"]
    assert len(shop.orders()) == 1


def test_the_hold_ends_when_only_a_download_is_left(shop, woo):
    woo.add_product("GUIDE", "5.00", stock=10, virtual=True)
    order_id = paid_without_details(shop, items(MUG=1, GUIDE=1))
    assert holds(shop) == [["address_missing"]]

    refund = shop.order_action(order_id, "refund", {"line_items": [{"index": 0, "quantity": 1}]})

    assert (refund.status, holds(shop)) == (200, [[]])
