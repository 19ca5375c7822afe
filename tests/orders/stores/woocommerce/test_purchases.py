"""Whole purchases in a shop whose prices include tax, from the agent's cart to the shop's order."""

from datetime import timedelta

import pytest
from django.core.management import call_command
from django.db.models import F
from django.db.models.functions import Now
from django.utils import timezone

from orders.core.audit_entries import Origin
from orders.models import Store, StoreOrder
from orders.order_requests.receive_withdrawal import Statement, receive_withdrawal
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.support.buyers import buyer
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.order_requests import decide
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items


@pytest.fixture(autouse=True)
def connected(alone, acme, woo):
    woo.configure(prices_include_tax=True)
    woo.add_tax_rate("20")
    woo.add_shipping("Standard", "4.13")
    woo.add_coupon("save", "3.00", discount_type="fixed_cart")
    woo.add_product("MUG", "9.99", stock=10)
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield
    Store.objects.update(poll_due_at=Now() + timedelta(days=1))


def buy(shop, **fields):
    """Pay 31.93: three mugs, less 3.00, plus shipping and its tax."""
    choices = {"buyer": BUYER, "shipping_address": ADDRESS, "discount_codes": ["SAVE"]}
    checkout = create_cart(shop, items(MUG=3), **choices, **fields).json()
    assert (checkout["amount_total"], checkout["messages"]) == (3193, [])
    response = shop.complete(checkout["id"], new_key())
    assert response.status == 200, response.content
    return response.json()["order_id"]


def sync(order_id):
    """Retry until the order is synced, without waiting for backoffs and unconfirmed writes."""
    rows = StoreOrder.objects.filter(order_id=order_id)
    for _ in range(8):
        sync_due()
        if rows.get().state == "synced":
            return
        rows.update(due_at=Now(), unconfirmed_until=F("unconfirmed_until") - timedelta(hours=1))
        Store.objects.update(paused_until=None)
    pytest.fail(rows.get().detail)


@pytest.mark.sample("None")
@pytest.mark.slow
@pytest.mark.parametrize("fault", [None, "drop_after", "drop_before"])
def test_a_purchase_and_its_refund_arrive_once(acme, woo, fault):
    order_id = buy(acme)
    if fault:
        woo.fault(fault, route="orders", method="POST")
        woo.fault(fault, route="orders/*", method="PUT")
        woo.fault(fault, route="orders/*/refunds", method="POST")

    sync(order_id)
    assert acme.order_action(order_id, "refund", {"amount": 999}).status == 200
    call_command("deliver_outbox", "--once")
    sync(order_id)

    [order] = woo.orders()
    # The refund names no items, and could be the price of a mug.
    assert (order["status"], order["total"]) == ("on-hold", "31.93")
    assert [refund["total"] for refund in order["refunds"]] == ["-9.99"]
    assert [coupon["code"] for coupon in order["coupon_lines"]] == ["save"]
    assert (woo.stock("MUG"), woo.gateway_refunds()) == (7, 0)
    assert acme.order(order_id)["merchant_order_id"] == order["number"]


@pytest.mark.extended
def test_a_buyer_approves_a_cart_over_the_budget_with_one_tap(acme, woo):
    buyer.add_public_keys(acme)
    assistant = Assistant.of(acme)
    assistant.buyer_pays(assistant.cart(1), budget="20")
    cart = assistant.cart(3, discount_codes=["SAVE"])
    assert assistant.pay_again(cart)["error"]["code"] == "mandate_limit_exceeded"

    assert not assistant.tab(cart, saved=True).pay()["error"]
    sync(acme.orders()[0]["order_id"])

    assert sorted(order["total"] for order in woo.orders()) == ["14.95", "31.93"]


@pytest.mark.extended
def test_a_partly_shipped_withdrawal_restocks_the_unshipped_units(acme, woo):
    order_id = buy(acme)
    acme.order_action(order_id, "ship", {"line_items": [{"index": 0, "quantity": 1}]})
    sync(order_id)
    statement = Statement(name="Ada", email=buyer.EMAIL, quantities={0: 3}, position=0)
    origin = Origin(actor="agent:default", request_id="", traceparent="", now=timezone.now())
    request = receive_withdrawal(order_id=order_id, statement=statement, origin=origin)

    decide(acme, {"id": request.id, "order_id": order_id}, "accept")
    call_command("deliver_outbox", "--once")
    sync(order_id)

    [order] = woo.orders()
    assert [refund["total"] for refund in order["refunds"]] == ["-31.93"]
    assert woo.stock("MUG") == 9


def test_a_buyer_applies_a_coupon_on_the_page(acme, woo):
    buyer.add_public_keys(acme)
    tab = buyer.Tab(acme, create_cart(acme, items(MUG=3)).json()["id"])
    assert "Discount code" in tab.submit(email=buyer.EMAIL, **buyer.ADDRESS)

    assert "Code SAVE applied" in tab.submit(discount_code="SAVE")
    assert "'WRONG' was not applied" in tab.submit(discount_code="WRONG")
    assert "Remove the code WRONG" not in tab.text
    tab.pay(tab.card())

    assert acme.orders()[0]["amount_total"] == 3193


def test_an_exclusive_coupon_replaces_only_a_smaller_discount(acme, woo):
    buyer.add_public_keys(acme)
    for code, amount in (("small", "1.00"), ("large", "5.00")):
        woo.add_coupon(code, amount, discount_type="fixed_cart", individual_use=True)
    cart = create_cart(acme, items(MUG=3), shipping_address=buyer.ADDRESS, discount_codes=["SAVE"])
    tab = buyer.Tab(acme, cart.json()["id"])

    assert "Code SAVE applied" in tab.submit(discount_code="SMALL")
    assert "cannot be combined with SAVE" in tab.text
    assert "Code LARGE applied" in tab.submit(discount_code="LARGE")


def test_a_coupon_for_each_buyer_asks_for_their_email(acme, woo):
    buyer.add_public_keys(acme)
    woo.add_coupon("once", "1.00", discount_type="fixed_cart", usage_limit_per_user=1)
    cart = create_cart(acme, items(MUG=3), shipping_address=buyer.ADDRESS, buyer={})
    tab = buyer.Tab(acme, cart.json()["id"])

    assert "Enter your details first" in tab.submit(discount_code="ONCE")
    assert 'id="email"' in tab.text
    tab.submit(email=buyer.EMAIL, **buyer.ADDRESS)
    assert "Code ONCE applied" in tab.submit(discount_code="ONCE")


def test_a_buyer_adds_the_address_and_pays_on_the_page(acme, woo):
    woo.edit_product("MUG", image="https://shop.example/mug.png")
    buyer.add_public_keys(acme)
    tab = buyer.Tab(acme, create_cart(acme, items(MUG=3), discount_codes=["SAVE"]).json()["id"])
    assert "https://shop.example/mug.png" in tab.text

    assert "Pay 31.93 USD" in tab.submit(email=buyer.EMAIL, **buyer.ADDRESS)
    tab.pay(tab.card())
    sync(acme.orders()[0]["order_id"])

    [order] = woo.orders()
    assert (order["total"], order["shipping"]["state"]) == ("31.93", "MA")
    assert order["billing"]["email"] == buyer.EMAIL


@pytest.mark.slow
def test_a_void_cancels_the_pending_order(acme, woo):
    order_id = buy(acme, role="merchant", capture="manual")
    sync(order_id)

    assert acme.order_action(order_id, "void").status == 200
    call_command("deliver_outbox", "--once")
    sync(order_id)

    assert [(order["status"], order["total"]) for order in woo.orders()] == [("cancelled", "31.93")]
    assert woo.stock("MUG") == 10


def test_an_order_completed_in_the_shop_is_shipped(acme, woo):
    order_id = buy(acme)
    sync(order_id)

    woo.complete(woo.orders()[0]["id"])
    call_command("sync_stores", acme.id)

    assert acme.order(order_id)["status"] == "shipped"
