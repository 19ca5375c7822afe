"""After any history, the provider, the API and the merchant's webhooks agree.

`SARVEX_SEEDS=7` repeats one history, and `SARVEX_SEEDS=100-150` tries others.
"""

from __future__ import annotations

import os
from collections import Counter
from datetime import timedelta

import pytest

from orders.models import Operation, OrphanCharge, ProviderEvent
from orders.webhooks.publish import publish_events
from tests.adversarial.histories import History
from tests.support.providers.journal import assert_journal_matches
from tests.support.providers.variants import VARIANTS
from tests.support.runner import proof

STEPS = 30
FIELDS = ("status", "payment", "amount_captured", "amount_refunded")


def seeds(quick=2):
    first, _, last = os.environ.get("SARVEX_SEEDS", "").partition("-")
    if first:
        return range(int(first), int(last or first) + 1)
    return range(1, proof.times(quick=quick, full=50) + 1)


@pytest.mark.sample(
    "1-stripe", "1-paypal", "1-adyen", "1-braintree", "1-braintree_with_keys", "2-shop_pay"
)
@pytest.mark.parametrize("variant", VARIANTS.values(), ids=VARIANTS)
@pytest.mark.parametrize("seed", seeds())
def test_provider_api_and_webhooks_agree(alone, stripe, settings, variant, seed):
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)
    history = History(variant, seed)
    try:
        history.play(STEPS)
        history.finish()
        check_nothing_is_left(history.shop)
        check_orders_match_payments(history)
        check_webhooks_match_orders(history.shop)
    except Exception as error:
        error.add_note("\n".join([f"SARVEX_SEEDS={seed} at {variant.name}:", *history.log]))
        raise


def check_nothing_is_left(shop):
    assert {operation["status"] for operation in shop.operations()} <= {"succeeded", "failed"}
    waiting = ProviderEvent.objects.filter(merchant=shop.id, processed_at=None)
    assert list(waiting.values_list("type", "effect")) == []
    assert not Operation.objects.filter(merchant=shop.id).exclude(contradicted_by="").exists()
    assert not OrphanCharge.objects.filter(merchant=shop.id).exists()


def check_orders_match_payments(history):
    orders = {order["payment"]["reference"]: order for order in history.shop.orders()}
    in_dashboard = history.refunded_in_dashboard()
    refunded_by_api = Counter()
    for operation in history.shop.operations():
        is_refund = (operation["type"], operation["status"]) == ("refund", "succeeded")
        if is_refund and operation["reference"] not in history.failed_refunds:
            refunded_by_api[operation["order_id"]] += operation["amount"]
    paid_checkouts = []
    for payment in history.provider.payments():
        order = orders.pop(payment.reference, None)
        if order is None:
            assert payment.status not in ("authorized", "pending"), payment
            assert payment.captured == payment.refunded, payment
            continue
        status = "captured" if order["amount_captured"] else order["payment"]["status"]
        assert (
            {"voided": "canceled"}.get(status, status),
            order["amount_captured"],
            order["amount_refunded"],
            order["amount_refund_pending"],
        ) == (payment.status, payment.captured, payment.refunded, 0), order["order_id"]
        # A refund that was sent twice would otherwise pass for one from the dashboard.
        assert (
            payment.refunded == refunded_by_api[order["order_id"]] + in_dashboard[payment.reference]
        )
        if payment.status != "canceled":
            paid_checkouts.append(order["checkout_session_id"])
    assert orders == {}, "an order has no payment"
    assert len(paid_checkouts) == len(set(paid_checkouts)), "a checkout was paid twice"
    assert_journal_matches(history.shop, history.provider.payments())


def check_webhooks_match_orders(shop):
    events = merchant_events(shop)
    assert [event["sequence"] for event in events] == list(range(1, len(events) + 1))
    created = [
        event["data"]["order_id"] for event in events if event["type"] == "sync.order.created"
    ]
    orders = shop.orders()
    assert sorted(created) == sorted(order["order_id"] for order in orders)
    latest = {}
    for document in (event["data"] for event in events):
        latest[document["order_id"] if document["object"] == "order" else document.get("id")] = (
            document
        )
        if document.get("order"):
            latest[document["order"]["order_id"]] = document["order"]
    for order in orders:
        reported = latest[order["order_id"]]
        assert [reported[name] for name in FIELDS] == [order[name] for name in FIELDS], order[
            "order_id"
        ]
    for operation in shop.operations():
        if operation["type"] == "refund" or operation["status"] == "failed":
            assert latest[operation["id"]]["status"] == operation["status"], operation["id"]


def merchant_events(shop):
    while publish_events():
        pass
    events = []
    while page := shop.get(f"{{m}}/events?limit=100&after={len(events)}").json()["data"]:
        events += page
    return events
