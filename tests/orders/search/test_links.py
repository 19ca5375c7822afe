"""A pasted link finds its order, and its secret goes no further."""

from urllib.parse import quote

import pytest
from django.utils import timezone

from orders.api.buyer.payment.tickets import new_ticket
from orders.core.buyers.buyer_links import BuyerLink, order_path, short_buyer_url
from orders.models import Operation, Order
from orders.purchases.request_status import UNUSED_KEY_ADVICE, get_request_status
from tests.orders.search.test_search import found
from tests.support.buyers.buyer import ADDRESS
from tests.support.buyers.order_requests import send_request
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

SITE = "https://pay.example.com"


@pytest.fixture
def order(acme):
    acme.bought()
    return Order.objects.get(id=acme.bought(shipping_address=ADDRESS))


@pytest.mark.fast
def test_each_link_finds_its_order_only_for_its_merchant_and_staff(acme, rival, order):
    link = SITE + order_path(order)
    ticket = new_ticket(BuyerLink.of(order.checkout_id, order.actor), now=timezone.now())
    for text in (
        link,
        short_buyer_url(order.checkout_id, actor=order.actor, base_url=SITE),
        f"<{link}/receipt?utm_source=mail#top>.",
        f"My order is here ({link}), thanks!",
        f"https://mail.example/redirect?url={quote(link, safe='')}&data=05",
        link[:-20],
        SITE + ticket.path,
        f"{SITE}/pay/{order.checkout_id}_secret_{'0' * 32}/return",
        f"{SITE}/orders/{order.id}",
        f"pay.example.com/orders/{order.checkout_id}#history",
        f"/orders/{order.id}/refund?intent={'a' * 32}",
        f"{SITE}/orders/payments/{Operation.objects.get(order=order).id}/check",
        f"{SITE}/admin/orders/order/{order.id}/",
    ):
        assert found(text, acme) == found(text, None) == [order.checkout_id], text
        assert found(text, rival) == [], text


def test_the_link_that_confirms_an_address_finds_its_order(acme, rival, order):
    address = ADDRESS | {"line1": "2 Main Street"}
    request = send_request(acme, order.id, type="address", shipping_address=address).json()
    link = f"{SITE}/buyer/address/{request['id']}_secret_{'0' * 32}"

    assert (found(link, acme), found(link, rival)) == ([order.checkout_id], [])


@pytest.mark.extended
def test_pages_open_the_order_and_never_repeat_the_secret(acme, rival, order):
    link = SITE + order_path(order)
    query, secret = f"?q={quote(link)}", link[-32:]
    own, other = member_of(acme, "viewer"), member_of(rival, "viewer")

    for path in ("/orders/search", "/orders/what-happened"):
        assert own.client.get(path + query)["Location"] == f"/orders/{order.id}"
    for user, path in ((own, "/orders/"), (staff_of("support"), "/admin/purchases/")):
        page = user.see(path + query)
        assert (order.id in page, secret in page) == (True, False)
    for path in ("/orders/search", "/orders/what-happened", "/orders/"):
        page = other.see(path + query)
        assert (order.id in page, secret in page) == (False, False)
    assert [row["order_id"] for row in acme.orders(q=link)] == [order.id]
    assert rival.orders(q=link) == []


@pytest.mark.extended
def test_a_key_that_contains_an_id_is_still_a_key(acme, order):
    key, checkout_id = f"{SITE}/{new_key()}/{order.id}/pay", acme.checkout()
    acme.complete(checkout_id, key)

    assert found(key, acme) == [checkout_id]
    for unused in (f"orders/{order.id}/refund", f"/orders/{order.id}/refund"):
        assert UNUSED_KEY_ADVICE in get_request_status(unused, merchant_id=acme.id).sentences


def test_a_link_is_found_behind_a_redirector_with_an_id(acme, order):
    text = f"https://mail.example/{'a' * 24}?u={quote(SITE + order_path(order), safe='')}"

    assert found(text, acme) == found(order.id, acme)
