"""The buyer and their agent are notified of items that will not ship."""

import pytest

from orders.models import Order, Product
from tests.orders.api.protocols.test_orders import render
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.stores.test_following import do
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import Tab
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, items, open_cart
from tests.support.shops.vat_shop import ADDRESS, BUYER, units

pytestmark = pytest.mark.slow

TEE = {"line_items": units(0, 1)}
# The tee's price, and the steps that take it off an authorised order with two mugs for 30.00.
ROUTES = {
    "capture by item": (900, [("capture", {"line_items": units(2)})]),
    "assigned capture": (900, [("capture", {"amount": 3000}), ("assign", TEE)]),
    "assigned refund": (900, [("capture", {}), ("refund", {"amount": 900}), ("assign", TEE)]),
    "free sample": (0, [("capture", {}), ("refund", TEE)]),
}


def order_after(shop, price, steps):
    add_product(shop)
    add_product(shop, "TEE", price=price)
    fields = {"buyer": BUYER, "shipping_address": ADDRESS, "capture": "manual"}
    checkout_id = open_cart(shop, items(MUG=2, TEE=1), role="merchant", **fields)
    order_id = shop.complete(checkout_id, new_key()).json()["order_id"]
    for action, body in steps:
        do(shop, order_id, action, **body)
    return Order.objects.get(id=order_id)


@pytest.fixture(params=ROUTES)
def order(request, acme, mails):
    return order_after(acme, *ROUTES[request.param])


@pytest.mark.extended
def test_one_email_lists_the_removed_items(acme, mails, order):
    [mail] = [mail for mail in new_mails(acme, mails) if "will not be sent" in mail]

    assert "1 × The tee" in mail
    assert "mug" not in mail


@pytest.mark.extended
def test_the_buyers_page_lists_the_removed_items(acme, order):
    tab = Tab(acme, order.checkout_id)

    assert "Will not be sent: 1 × The tee" in tab.send("GET", tab.link).content.decode()


@pytest.mark.sample("capture by item")
def test_ucp_and_acp_list_the_removed_items(order):
    in_ucp, in_acp = render(order)

    for document in (in_ucp, in_acp):
        assert [line["status"] for line in document["line_items"]] == ["processing", "removed"]
    assert in_acp["fulfillments"][0]["line_items"] == [{"id": "li_1", "quantity": 2}]
    assert [change.get("line_items") for change in in_acp["adjustments"]] == (
        [[{"id": "li_2", "quantity": 1}]] if order.line_items[1]["unit_amount"] else []
    )


@pytest.mark.extended
def test_goodwill_sends_no_such_email(acme, mails):
    order_after(acme, 900, [("capture", {"amount": 3000}), ("assign", {"goodwill": True})])

    assert not [mail for mail in new_mails(acme, mails) if "will not be sent" in mail]


@pytest.mark.sample("capture by item")
def test_mcp_lists_the_removed_items(acme, order):
    result = Mcp(acme).call("get_order", order_id=order.id)

    assert "Will not be sent: 1 × The tee." in str(result)


@pytest.mark.extended
def test_a_refunds_email_has_the_items_assigned_by_then(acme, mails, stripe):
    order = order_after(acme, 900, [("capture", {})])
    acme.refund_in_dashboard(stripe, order.id, 900)
    acme.post_events(stripe)

    do(acme, order.id, "assign", **TEE)

    [mail] = [mail for mail in new_mails(acme, mails) if "Refund of 9.00" in mail]
    assert "1 × The tee: 9.00 USD" in mail
    in_acp = render(order)[1]
    assert in_acp["adjustments"][0]["line_items"] == [{"id": "li_2", "quantity": 1}]


@pytest.mark.extended
def test_emails_have_a_products_options(acme, mails):
    Product.objects.filter(id=add_product(acme).id).update(options={"Size": "Large"})
    checkout_id = open_cart(acme, buyer=BUYER, shipping_address=ADDRESS)
    do(acme, acme.complete(checkout_id, new_key()).json()["order_id"], "ship")

    assert ["The mug (Size: Large)" in mail for mail in new_mails(acme, mails)] == [True, True]
