"""A provider takes a payment in a mode that does not match its credentials."""

from datetime import timedelta

import pytest
from django.utils import timezone

from idempotency.delivery import deliver_due, redeliver
from idempotency.models import OutboxEvent
from orders.anomalies.anomalies import anomalies
from orders.models import Mail, Order
from tests.orders.mails.test_merchant_notices import manager_of
from tests.support.database.restores import lose_purchase
from tests.support.providers.modes import go_live
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(stripe, settings):
    settings.SENDS_MAIL, settings.OUTBOX_APART = True, ["mail.due", "mail.queued"]
    shop = open_shop("acme", handlers=("shop_pay",))
    manager_of(shop)
    return shop


def reported(shop):
    """Deliver the events twice, and return the anomalies and the mails' subjects."""
    deliver_due(time_limit=timedelta(minutes=1), for_senders=False)
    for event in OutboxEvent.objects.filter(merchant=shop.id, topic="payment.wrong_mode"):
        redeliver(event.event_id)
    deliver_due(time_limit=timedelta(minutes=1), for_senders=False)
    mismatches = [row for row in anomalies(shop.id, now=timezone.now()) if row.kind == "wrong_mode"]
    mails = Mail.objects.filter(merchant=shop.id, kind="missing_credentials")
    return mismatches, list(mails.values_list("subject", flat=True))


@pytest.mark.sample("response")
@pytest.mark.parametrize(
    "path", [pytest.param("response", marks=pytest.mark.fast), "webhook", "restore"]
)
def test_a_test_payment_at_a_live_provider_is_reported_and_cannot_ship(shop, path):
    go_live(shop, "shop_pay")
    shop.provider().configure(test_mode=True)
    request = shop.checkout(), new_key(), shop.token()
    if path == "webhook":
        shop.provider().fault("drop_after", kind="charge")
    shop.complete(*request)
    if path == "restore":
        lose_purchase(request[0])
        shop.complete(*request)
    shop.catch_up()

    order = Order.objects.get(merchant=shop.id)
    assert (order.livemode, shop.order_action(order.id, "ship", {}).status) == (False, 409)
    [anomaly], [subject] = reported(shop)
    assert anomaly.order_ids == [order.id]
    assert "Shop Pay took a test payment" in subject


def test_real_payments_at_a_test_provider_share_one_mail(shop):
    shop.buy()
    assert reported(shop) == ([], [])
    shop.provider().configure(test_mode=False)

    shop.buy()
    shop.buy()

    mismatches, [subject] = reported(shop)
    assert len(mismatches) == 2
    assert "Shop Pay took a real payment" in subject


def test_an_unfinished_payment_is_not_reported_as_taken(shop):
    shop.provider().configure(test_mode=False)
    shop.complete(shop.checkout(), new_key(), shop.token("pending_transaction"))

    [anomaly], [subject] = reported(shop)

    assert not Order.objects.filter(merchant=shop.id).exists()
    assert "Shop Pay started a real payment" in subject
    assert "took" not in anomaly.detail
