"""Reading a payment from its provider, and what depends on that read."""

from datetime import timedelta

from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.clock import database_now
from orders.models import Merchant, Order
from orders.payments.sync import provider_changes
from orders.payments.sync.provider_changes import sync_payment
from tests.orders.api.payments import payment_of
from tests.support.shops.shop import new_key


def sync(order_id):
    return sync_payment(order_id, actor="system:tests", request_id="")


def test_a_slow_read_does_not_overwrite_a_newer_one(acme, stripe, monkeypatch):
    order_id = acme.bought()
    refund = stripe.dashboard_refund(payment_of(acme, order_id), 1000, account=acme.account)
    read_payment = provider_changes.read_payment

    def read_and_be_overtaken(*arguments):
        monkeypatch.setattr(provider_changes, "read_payment", read_payment)
        outdated = read_payment(*arguments)
        stripe.end_refund(refund["id"], "failed")
        sync(order_id)
        return outdated

    monkeypatch.setattr(provider_changes, "read_payment", read_and_be_overtaken)
    sync(order_id)

    assert Order.objects.get(id=order_id).amount_refunded == 0


def test_a_released_authorisation_does_not_reopen_its_checkout_after_a_restore(acme, stripe):
    """The restore may have lost the merchant's void."""
    order = Order.objects.get(id=acme.bought(capture="manual"))
    stripe.expire(order.payment_reference)
    Merchant.objects.filter(id=acme.id).update(restored_since=database_now() - timedelta(hours=1))

    sync(order.id)

    order = Order.objects.get(id=order.id)
    assert (order.payment_status, order.checkout.status) == ("voided", "completed")


def test_an_unsent_refund_is_retried_only_after_its_payment_was_read(acme, stripe):
    """The merchant may have refunded in the provider's dashboard in the meantime."""
    order_id, key = acme.bought(), new_key()
    stripe.fault("rate_limited", account=acme.account, method="POST")
    assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503
    stripe.fault("error_before", account=acme.account, method="GET", status=500, times=None)

    retry = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

    assert retry.status == 503
    assert stripe.summary(acme.account).refunds == 0


def test_the_queries_of_a_sync_do_not_grow_with_the_orders_refunds(acme):
    order_id, counts = acme.bought(), []
    for amounts in ([100], [200, 300, 400]):
        for amount in amounts:
            assert acme.order_action(order_id, "refund", {"amount": amount}).status == 200
        with CaptureQueriesContext(connection) as queries:
            assert sync(order_id) == provider_changes.NO_CHANGES
        counts.append(sum('FROM "orders_operation"' in query["sql"] for query in queries))

    assert counts[0] == counts[1] > 0
