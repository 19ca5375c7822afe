"""Two open checkouts cannot both have a shop's last coupon use or its last shared stock."""

import pytest
from django.utils import timezone

from orders.models import StockHold, Store
from orders.models.stock import BUYER_PREFIX
from orders.stores.connect import set_store
from tests.orders.erasure.scans import erase
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.protocols.acp import Acp
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items, stop_calling

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def connected(acme, woo, store):
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    stop_calling(Store.objects.filter(merchant_id=acme.id))


def open_checkout(shop, line_items=None, *, email=BUYER["email"], **fields):
    buyer = BUYER | {"email": email}
    return create_cart(shop, line_items, buyer=buyer, shipping_address=ADDRESS, **fields).json()


def pay_both(shop, *checkouts):
    """Pay both before either order reaches the shop, and return the charged totals."""
    for checkout in checkouts:
        shop.complete(checkout["id"], new_key())
    return sorted(order["amount_total"] for order in shop.orders())


@pytest.mark.extended
@pytest.mark.parametrize(
    ("limit", "other_email", "discounted"),
    [
        ({"usage_limit": 1}, "bo@buyer.example", 1),
        ({"usage_limit": 2}, "bo@buyer.example", 2),
        ({"usage_limit_per_user": 1}, "ADA@buyer.example", 1),
        ({"usage_limit_per_user": 1}, "bo@buyer.example", 2),
    ],
)
def test_a_coupon_keeps_its_limit(acme, woo, limit, other_email, discounted):
    woo.add_coupon("half", "50", **limit)
    first = open_checkout(acme, discount_codes=["half"])
    second = open_checkout(acme, discount_codes=["HALF"], email=other_email)

    assert pay_both(acme, first, second).count(1500) == discounted


@pytest.mark.fast
def test_a_buyers_limit_holds_while_the_coupon_has_uses_left(acme, woo):
    woo.add_coupon("half", "50", usage_limit=5, usage_limit_per_user=1)
    first, second = (open_checkout(acme, discount_codes=["half"]) for _ in range(2))

    assert pay_both(acme, first, second).count(1500) == 1


@pytest.mark.extended
def test_erasure_removes_the_hold_that_is_named_after_the_buyer(acme, woo):
    woo.add_coupon("half", "50", usage_limit=5, usage_limit_per_user=1)
    acme.complete(open_checkout(acme, discount_codes=["half"])["id"], new_key())
    holds = StockHold.objects.filter(merchant_id=acme.id)
    buyer_holds, count = holds.filter(sku__startswith=BUYER_PREFIX), holds.count()
    assert buyer_holds.count() == 1

    erase(acme.id, "--email", BUYER["email"], "--force", "--yes")

    assert (buyer_holds.count(), holds.count()) == (0, count - 1)


@pytest.mark.extended
@pytest.mark.parametrize("skus", [("RED:s", "RED:m"), ("BLUE", "GREEN:m")])
def test_variations_share_their_stock(acme, woo, skus):
    parent = woo.add_product("TEE", "", stock=1, options={"Size": ["S", "M"]})
    woo.add_product("RED", "20.00", parent=parent, attributes={"Colour": "Red"}, stock=1)
    woo.add_product("GREEN", "20.00", parent=parent, attributes={"Colour": "Green"})
    woo.add_product("BLUE", "20.00", parent=parent, attributes={"Colour": "Blue", "Size": "S"})

    first, second = (open_checkout(acme, items(**{sku: 1})) for sku in skus)

    assert pay_both(acme, first, second) == [2000]
    [message] = open_checkout(acme, items(**{skus[1]: 1}))["messages"]
    assert (message["code"], skus[1] in message["message"]) == ("out_of_stock", True)


def test_an_acp_agent_is_notified_of_a_backorder(acme, woo):
    woo.edit_product("MUG", stock=0, backorders="notify")

    messages = Acp(acme).create().json()["messages"]

    assert [m["type"] for m in messages if "backorder" in m["content"]] == ["info"]
