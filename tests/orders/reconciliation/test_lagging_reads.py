"""An event that arrives before the provider's API shows its refund or dispute."""

from __future__ import annotations

from contextlib import contextmanager
from datetime import timedelta

import pytest
from django.conf import settings
from django.utils import timezone
from django.utils.module_loading import import_string

from orders.anomalies.close_finding import close_finding
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.handlers.registry import handler_for
from orders.models import ExternalMovement, Finding, Merchant, ProviderEvent
from tests.orders.payouts.steps import staff_claim
from tests.support.shops.shop import open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


def purchase(handler):
    shop = open_shop("acme", handlers=(handler,))
    order_id = shop.buy()
    shop.catch_up()
    return shop, shop.order(order_id)["payment"]["reference"]


@contextmanager
def lagging(shop, payment):
    """Deliver the block's events while reads still return the earlier state."""
    handler = handler_for(shop.handler, Merchant.objects.get(id=shop.id))
    stale = handler.read_payment(payment)
    with pytest.MonkeyPatch.context() as patch:
        handler_class = import_string(settings.PAYMENT_HANDLERS[shop.handler])
        patch.setattr(handler_class, "read_payment", lambda *_: stale)
        yield
        shop.deliver_events()


def pending(shop):
    return ProviderEvent.objects.filter(merchant=shop.id, processed_at=None)


def status_after_retry(shop, reference):
    shop.apply_due_events()
    assert not pending(shop).exists()
    return ExternalMovement.objects.get(merchant=shop.id, reference=reference).status


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "paypal", "braintree", "shop_pay"])
def test_each_change_is_applied_once_the_provider_shows_it(handler):
    shop, payment = purchase(handler)
    provider = shop.provider()

    with lagging(shop, payment):
        refund = provider.refund_outside(payment, 500)
        if handler == "braintree":  # it reports only a refund's failure
            provider.end_refund(refund, succeeded=False)
    assert status_after_retry(shop, refund) == ("failed" if handler == "braintree" else "succeeded")

    with lagging(shop, payment):
        dispute = provider.dispute(payment)
    assert status_after_retry(shop, dispute) == "open"

    with lagging(shop, payment):
        provider.end_dispute(dispute, won=True)
    assert status_after_retry(shop, dispute) == "won"


def test_the_remainder_of_a_partial_capture_leaves_no_event_waiting(acme, stripe):
    stripe.configure_account(acme.account, legacy_partial_capture=True)
    acme.order_action(acme.bought(capture="manual"), "capture", {"amount": 1000})

    acme.post_events(stripe)

    assert ProviderEvent.objects.filter(merchant=acme.id, type="refund.created").exists()
    assert not pending(acme).exists()


def anomalies_of(shop):
    return shop.call("GET", f"/merchants/{shop.id}/anomalies", role="merchant").json()["data"]


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_closed", [False, True])
@pytest.mark.usefixtures("alone")
def test_an_unconfirmed_dispute_is_an_anomaly_and_holds_its_order(is_closed):
    shop, payment = purchase("stripe")
    order_id, now = shop.orders()[0]["order_id"], timezone.now()

    with lagging(shop, payment):
        shop.provider().dispute(payment)
        shop.deliver_events()
        assert anomalies_of(shop) == []
        pending(shop).update(received_at=now - timedelta(hours=25))
        shop.apply_due_events()

        found = {(anomaly["kind"], *anomaly["order_ids"]) for anomaly in anomalies_of(shop)}
        assert found == {("event_not_confirmed", order_id)}
        assert shop.order_action(order_id, "ship").status == 409

        watch_anomalies()
        for finding in Finding.objects.filter(merchant=shop.id) if is_closed else ():
            claim = staff_claim(shop, finding.subject)
            close_finding(finding_id=finding.id, reason="No dispute there.", claim=claim, now=now)
        shop.apply_due_events()
    shop.apply_due_events()  # the provider shows the dispute

    assert (anomalies_of(shop), pending(shop).count()) == ([], 0)
    assert shop.order_action(order_id, "ship").status == (200 if is_closed else 409)


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "adyen", "braintree", "shop_pay"])
def test_a_waiting_dispute_stops_shipping(handler):
    shop, payment = purchase(handler)
    order_id = shop.orders()[0]["order_id"]
    with lagging(shop, payment):
        shop.provider().dispute(payment)

    response = shop.order_action(order_id, "ship")

    assert (response.status, response.json().get("code")) == (409, "invalid_transition")
    assert shop.order_action(order_id, "ship", {"despite_dispute": True}).status == 200


def test_a_waiting_refund_does_not_stop_shipping():
    shop, payment = purchase("stripe")
    with lagging(shop, payment):
        shop.provider().refund_outside(payment, 500)

    assert shop.order_action(shop.orders()[0]["order_id"], "ship").status == 200
