"""A buyer creates a request on their page, and a manager decides it on the order's page."""

import pytest
from django.test import Client

from orders.core.buyers.buyer_links import buyer_url
from orders.models import Merchant, Order
from tests.orders.reconciliation.test_stores import connect
from tests.orders.stores.test_following import buy
from tests.orders.ui.purchases.test_ship_many import preview_batch
from tests.support.buyers.order_requests import current, requested, shipped_items
from tests.support.shops.stores import items, stock_of
from tests.support.shops.users import filled_in, member_of, staff_of
from tests.support.shops.vat_shop import buy_items

pytestmark = pytest.mark.slow

QUEUE = "/orders/?queue=requests"


def link_of(order_id, actor=""):
    order = Order.objects.get(id=order_id)
    return buyer_url(order.checkout_id, actor=actor or order.actor, base_url="")


def decision_path(request, decision, base="/orders"):
    return f"{base}/{request['order_id']}/requests/{request['id']}/{decision}"


def requests_of(shop, order_id):
    return shop.get(f"{{m}}/orders/{order_id}/requests").json()["data"]


def test_a_buyer_returns_an_item(acme, stripe):
    order_id, buyer, manager = shipped_items(acme), Client(), member_of(acme, "manager")
    link = link_of(order_id)
    form = filled_in(buyer.get(link).text) | {"type": "return", "reason": "<b>Chipped</b>"}

    empty = buyer.post(f"{link}/requests", form)
    assert (empty.status_code, "Chipped" in empty.text) == (422, True)
    form["quantity_0"] = "1"
    assert buyer.post(f"{link_of(order_id, 'agent:other')}/requests", form).status_code == 404
    assert buyer.post(f"{link}/requests", form)["Location"] == f"{link}#requests"
    assert "has not decided" in buyer.get(link).text

    [request] = requests_of(acme, order_id)
    assert order_id in manager.see(QUEUE)
    page = manager.see(f"/orders/{order_id}")
    assert decision_path(request, "accept") in page
    assert "&lt;b&gt;Chipped" in page
    accept = manager.opens(decision_path(request, "accept"), restock_returned="on", shipping="4.95")
    assert "14.94 USD refunded" in accept.send().text
    assert "Nothing was done twice" in accept.send().text

    assert buyer.post(f"{link}/requests", form).status_code == 303
    assert "14.94 USD was refunded" in buyer.get(link).text
    assert (len(requests_of(acme, order_id)), stock_of(acme)) == (1, (8, 0))
    assert order_id not in manager.see(QUEUE)
    assert "Return requested" in manager.see(f"/orders/{order_id}")


def test_a_cancellation_warns_the_shipper_until_it_is_declined(acme):
    order_id, manager = buy_items(acme), member_of(acme, "manager")
    shipper = member_of(acme, "shipper")
    form = shipper.opens(f"/orders/{order_id}/ship")
    request = requested(acme, order_id)
    assert "asked to cancel" in form.send().text
    assert acme.order(order_id)["shipments"] == []
    assert "asked to cancel" in preview_batch(shipper, f"{order_id}, 1Z999")[1]
    shipper.see(decision_path(request, "decline"), status=403)

    manager.do(decision_path(request, "decline"), message="It is on the van.")

    assert "It is on the van." in Client().get(link_of(order_id)).text
    assert "asked to cancel" not in shipper.see(f"/orders/{order_id}/ship")


def test_the_page_offers_to_send_a_refund_that_was_not_sent(acme, stripe):
    manager, request = member_of(acme, "manager"), requested(acme, shipped_items(acme), 1)
    stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
    assert "no money moved" in manager.do(decision_path(request, "accept"))

    assert "Try again" in manager.see(f"/orders/{request['order_id']}")
    assert "9.99 USD refunded" in manager.do(decision_path(request, "accept"))


@pytest.mark.extended
def test_the_form_refunds_only_the_displayed_amount(acme):
    order_id, manager = buy_items(acme), member_of(acme, "manager")
    request = requested(acme, order_id)
    form = manager.opens(decision_path(request, "accept"))
    acme.order_action(order_id, "refund", {"amount": 500})

    assert form.send().status_code == 409
    assert current(acme, request)["status"] == "pending"
    assert "49.92 USD refunded" in form.send().text


def test_a_shipped_order_leaves_the_queue(acme):
    order_id = requested(acme, acme.bought())["order_id"]
    acme.order_action(order_id, "ship", {"despite_holds": ["cancellation_requested"]})

    assert order_id not in member_of(acme, "manager").see(QUEUE)


@pytest.mark.extended
def test_support_accepts_only_within_its_limit(acme):
    Merchant.objects.filter(id=acme.id).update(support_refund_limits={"usd": 1500})
    order_id, support = shipped_items(acme), staff_of("support")

    for expected in ("accepted", "pending"):
        request = requested(acme, order_id, 1)
        page = support.do(f"{decision_path(request, 'accept', '/admin/purchases')}/")
        assert current(acme, request)["status"] == expected
    assert "Finance must accept" in page


def test_the_form_shows_the_deduction(acme):
    order_id, manager = shipped_items(acme), member_of(acme, "manager")
    request = requested(acme, order_id, 1)
    acme.order_action(order_id, "refund", {"amount": 999})

    page = manager.do(decision_path(request, "accept"))
    for text in ("Choose whether to deduct", "0.00 USD if you deduct", "otherwise 9.99 USD"):
        assert text in page
    form = manager.opens(
        decision_path(request, "accept"), shipping="4.95", deduct="yes", says="Continue"
    )
    assert "Accept and refund 4.95 USD" in form.send().text
    form.fields["says"] = "Accept and refund 4.95 USD"
    assert "4.95 USD refunded" in form.send().text
    assert "Nothing was done twice" in form.send().text


@pytest.mark.extended
def test_the_form_asks_if_the_deduction_matters_only_for_fewer_units(acme):
    order_id, manager = shipped_items(acme), member_of(acme, "manager")
    acme.order_action(order_id, "refund", {"shipping_amount": 495})
    acme.order_action(order_id, "refund", {"amount": 400})
    accept = decision_path(requested(acme, order_id, 3, 1), "accept")

    assert "decline the request" in manager.do(accept, returned_0="0", returned_1="0")
    assert "otherwise 20.00 USD" in manager.do(accept, returned_0="0", returned_1="1")
    assert "20.00 USD refunded" in manager.do(accept, returned_0="0", returned_1="1", deduct="no")


@pytest.mark.slow
@pytest.mark.usefixtures("alone")
def test_a_store_restocks_a_return_without_a_refund_only_if_the_form_asked(acme, woo):
    woo.add_product("MUG", "9.00")
    woo.add_product("SAMPLE", "0")
    woo.add_shipping("Post", "5.00")
    connect(acme, woo)
    order_id = buy(acme, items(MUG=1, SAMPLE=1))
    acme.order_action(order_id, "ship")

    form = member_of(acme, "manager").see(decision_path(requested(acme, order_id, 0, 1), "accept"))

    assert "Restock the returned items" in form
