"""A simulated WooCommerce gets each order once, while requests are lost and processes die."""

from __future__ import annotations

from collections import Counter, defaultdict
from decimal import Decimal
from itertools import product

import pytest
from django.utils import timezone

from orders.models import Store, StoreOrder
from orders.stores.connect import set_store
from orders.stores.leases import SHARE
from orders.stores.sender import SYNC_THREADS
from tests.crashes import store_storm
from tests.crashes.steps import wait_for
from tests.crashes.store_sender import STALE_AFTER, let_store_time_pass, store_sender
from tests.crashes.store_storm import PRICES, PURCHASES, STOCK, StoreStorm
from tests.orders.webhooks.receivers import receiver
from tests.support.database.threads import Threads
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import stop_calling


@pytest.fixture
def sender(stack, stripe, tmp_path):
    stack.wait_until_up()
    with store_sender(stack, tmp_path) as running:
        yield running
    stop_calling(Store.objects.filter(url__startswith=f"{stack.stripe.base_url}/"))


def open_store(stack, name):
    """Return a new merchant and its WooCommerce."""
    shop = open_shop(name).at(stack.url)
    woo = stack.stripe.woocommerce(shop.id)
    for sku, price in PRICES.items():
        woo.add_product(sku, price, stock=STOCK)
    woo.add_tax_rate("8.25", country="US", state="CA", shipping=True)
    woo.add_shipping("Standard", "4.95", regions=["US"])
    woo.add_coupon("save10", "10", discount_type="percent")
    set_store(
        merchant_id=shop.id,
        kind="woocommerce",
        options=woo.credentials(),
        actor="system:tests",
        now=timezone.now(),
    )
    return shop, woo


def cents(amount):
    return Decimal(amount) * 100


def copies_in(woo):
    """Return each of the store's orders under its Sarvex id, which must not repeat."""
    copies = [
        (entry["value"], copy)
        for copy in woo.orders()
        for entry in copy["meta_data"]
        if entry["key"] == "_sarvex_order"
    ]
    counts = Counter(order_id for order_id, _ in copies)
    assert {order_id: count for order_id, count in counts.items() if count > 1} == {}
    return dict(copies)


def refunds_in(woo):
    """Return the refunded amounts by the store's order id."""
    amounts = defaultdict(list)
    for refund in woo.refunds():
        amounts[refund["parent_id"]].append(cents(refund["amount"]))
    return amounts


def unsynced(shop):
    rows = StoreOrder.objects.filter(store__merchant_id=shop.id).exclude(state="synced")
    return list(rows.values_list("order_id", "state", "detail"))


@pytest.mark.extended
@pytest.mark.timeout(900)
def test_purchases_and_their_refunds_reach_the_store_once(stack, sender):
    shop, woo = open_store(stack, "acme")
    storm = StoreStorm(stack, shop, woo, sender)

    storm.run(PURCHASES)

    copies, refunds = copies_in(woo), refunds_in(woo)
    orders = {order["checkout_session_id"]: order for order in shop.orders()}
    payments = {payment.reference: payment for payment in shop.provider().payments()}
    assert len(woo.orders()) == len(copies) == len(orders) == len(payments) == PURCHASES
    sold = Counter()
    for purchase in storm.purchases:
        order = orders[purchase.checkout_id]
        copy, payment = copies[order["order_id"]], payments[order["payment"]["reference"]]
        assert order["merchant_order_id"] == copy["number"]
        assert cents(copy["total"]) == purchase.total == payment.amount
        assert refunds[copy["id"]] == purchase.refunds
        assert {line["sku"]: line["quantity"] for line in copy["line_items"]} == purchase.quantities
        if purchase.final_action == "void":
            assert (copy["status"], copy["date_paid"], payment.captured) == ("cancelled", None, 0)
            continue
        unshipped = "on-hold" if order["shipping_holds"] else "processing"
        assert copy["status"] == ("refunded" if purchase.final_action == "full" else unshipped)
        assert copy["date_paid"]
        assert (payment.captured, payment.refunded) == (purchase.total, sum(purchase.refunds))
        sold.update(purchase.quantities)
    assert {sku: STOCK - woo.stock(sku) for sku in PRICES} == sold
    assert woo.gateway_refunds() == 0
    assert unsynced(shop) == []
    assert {purchase.final_action for purchase in storm.purchases} >= set(store_storm.FINAL_ACTIONS)
    assert set(storm.dropped_writes()) == set(product(store_storm.WRITES, store_storm.DROPS))
    assert all(
        storm.killed_writes[kill] >= store_storm.KILLS_PER_WRITE
        for kill in store_storm.SENDER_KILLS
    )


@pytest.mark.extended
def test_a_hanging_store_delays_no_other_merchant_and_loses_nothing(stack, stripe, sender):
    (stuck, stuck_woo), (healthy, healthy_woo) = (open_store(stack, n) for n in ("acme", "rival"))
    # The store accepts requests, and finally drops them. The sender never gives up on one.
    gate = new_key("hang")
    stuck_woo.gate(gate)
    stuck_woo.fault("drop_after", times=None)
    with Threads(4) as buyers:  # more orders than the sender has threads
        waiting = list(buyers.map(lambda _: stuck.bought(), range(SYNC_THREADS + SHARE)))
    assert stuck.order_action(waiting[0], "refund", {"amount": 100}).status == 200
    assert stripe.waiting_at(gate, at_least=SHARE) >= SHARE

    with receiver() as endpoint:
        path = f"/merchants/{healthy.id}/webhook-endpoints"
        assert healthy.call("POST", path, {"url": endpoint.url}, role="merchant").status == 201
        order_id = healthy.bought()
        number = wait_for(lambda: healthy.order(order_id)["merchant_order_id"])
        wait_for(lambda: any(b"sync.order.created" in hook.body for hook in endpoint.received))

    copy = copies_in(healthy_woo)[order_id]
    assert (copy["number"], copy["status"]) == (number, "processing")
    assert stuck_woo.orders() == []
    failed = StoreOrder.objects.filter(order_id__in=waiting, failures__gt=0)
    assert not failed.exists(), "the store's first requests must still be hanging"

    stripe.open_gate(gate)
    wait_for(lambda: failed.count() >= SHARE)
    with sender.killed():
        stuck_woo.up()
        let_store_time_pass(stuck.id, 2 * STALE_AFTER)
    wait_for(lambda: not unsynced(stuck))

    copies = copies_in(stuck_woo)
    assert {order_id: copy["status"] for order_id, copy in copies.items()} == dict.fromkeys(
        waiting, "processing"
    )
    assert refunds_in(stuck_woo) == {copies[waiting[0]]["id"]: [100]}
