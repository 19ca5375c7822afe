"""Refunds and cancellations in an HTTP store, beside other changes to a payment of 35.00."""

from datetime import timedelta

import pytest
from django.db.models.functions import Now

from orders.models import RefundRequest, Store, StoreOrder
from orders.stores.sender import sync_due
from tests.orders.fulfilment.test_shipping_holds import codes
from tests.orders.stores.test_following import do, sync
from tests.orders.stores.test_shipping_holds import store  # noqa: F401
from tests.real_shop.test_staff_changes import buyer_reads, mails, manager, requested  # noqa: F401
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.users import staff_of

# ruff: noqa: F811
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("manager")]


def refunded_by_staff(shop, store, card="pm_card_visa"):
    order_id = shop.bought(card)
    sync(order_id)
    store.refund_by_hand(order_id, 1000)
    sync(order_id, "differs")
    assert requested(order_id) == (1000, None)
    return order_id


@pytest.mark.fast
def test_an_unreported_dashboard_refund_is_not_paid_again(acme, store, stripe, manager):
    order_id = refunded_by_staff(acme, store)
    acme.refund_in_dashboard(stripe, order_id, 400)

    assert manager.opens(f"/orders/{order_id}/store-refund").send().status_code == 409
    sync(order_id, "differs")

    assert (requested(order_id), len(mails(acme))) == ((600, None), 1)


@pytest.mark.extended
def test_a_pending_or_failed_refund_is_not_requested_again(acme, store, stripe, manager):
    order_id = refunded_by_staff(acme, store, "pm_card_pendingRefund")
    refund = acme.order_action(order_id, "refund", {"amount": 1000}).json()
    sync(order_id, "differs")
    assert requested(order_id) is None

    stripe.end_refund(refund["reference"], "failed")
    acme.post_events(stripe, "refund.failed")
    sync(order_id, "differs")

    assert requested(order_id) is None
    manager.do(f"/orders/{order_id}/paid-another-way", note="Cash")
    sync(order_id)


def test_an_outage_of_the_store_or_provider_can_be_retried(acme, store, stripe, manager):
    order_id = refunded_by_staff(acme, store)
    form = manager.opens(f"/orders/{order_id}/store-refund")
    store.go_down()
    assert "could not confirm" in form.send().text
    store.recover()
    stripe.fault("error_before", account=acme.account, method="POST", status=429)
    assert form.send().status_code == 503
    sync(order_id, "differs")

    form.send()

    assert (acme.order(order_id)["amount_refunded"], requested(order_id)) == (1000, None)


@pytest.mark.extended
def test_a_dispute_suspends_the_request(acme, store, stripe):
    order_id = refunded_by_staff(acme, store)
    dispute = stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
    acme.post_events(stripe)
    sync_due()
    assert requested(order_id) is None

    stripe.move_dispute(dispute["id"], "won")
    acme.post_events(stripe)
    sync_due()

    assert requested(order_id) == (1000, None)


@pytest.mark.extended
def test_a_deletion_that_the_store_does_not_list_is_found(acme, store):
    order_id = refunded_by_staff(acme, store)
    store.sql("DELETE FROM refunds")
    store.edit("orders.changes", lambda body: body.update(orders=[]))
    StoreOrder.objects.filter(order=order_id).update(synced_at=Now() - timedelta(minutes=6))
    Store.objects.filter(merchant=acme.id).update(poll_due_at=Now())

    sync_due()

    assert requested(order_id) is None


def test_a_cancellation_waits_for_supports_request_and_outlasts_the_copy(acme, store, manager):
    order_id = acme.bought()
    sync(order_id)
    support = staff_of("support")
    support.do(f"/admin/purchases/{order_id}/refund/", amount="5.00", reason="Late")
    store.set_status(order_id, "cancelled")
    sync(order_id, "differs")
    first = RefundRequest.objects.get(order=order_id)
    store.erase(order_id)

    support.do(f"/admin/orders/refundrequest/{first.id}/refuse/", note="Cancelled")
    sync_due()

    manager.do(f"/orders/{order_id}/store-refund-paid", note="Cash")
    sync(order_id)
    assert buyer_reads(order_id) == "Refunded: 35.00 USD was paid to you another way."


@pytest.mark.fast
def test_a_deleted_order_does_not_confirm_a_request(acme, store, manager):
    order_id = refunded_by_staff(acme, store)
    form = manager.opens(f"/orders/{order_id}/store-refund")
    store.erase(order_id)
    assert form.send().status_code == 409
    sync_due()

    assert "cannot confirm this amount" in manager.see(form.path)
    manager.do(form.path)
    assert acme.order(order_id)["amount_refunded"] == 1000


def test_a_mistaken_cancellation_keeps_only_its_hold(acme, store, manager):
    order_id = acme.bought()
    sync(order_id)
    store.set_status(order_id, "cancelled")
    sync(order_id, "differs")

    manager.do(f"/orders/{order_id}/store-refund-mistake")
    sync(order_id, "differs")

    assert codes(acme.order(order_id)) == ["cancelled_in_store"]


@pytest.mark.fast
def test_managers_are_asked_to_void_an_authorisation(acme, store):
    order_id = acme.bought(capture="manual")
    sync(order_id)
    store.set_status(order_id, "cancelled")
    sync(order_id, "differs")

    assert ["Void it" in mail.text for mail in mails(acme)] == [True]
    assert buyer_reads(order_id).endswith("captured. The shop has cancelled this order.")
    assert acme.order_action(order_id, "capture").status == 409
    do(acme, order_id, "void")
    sync(order_id)


@pytest.mark.extended
def test_a_stores_own_lower_total_requests_nothing(acme, store):
    order_id = acme.bought()
    sync(order_id)
    store.set_total(order_id, 3000)
    sync(order_id, "differs")

    assert (requested(order_id), mails(acme)) == (None, [])
