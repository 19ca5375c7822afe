"""Claiming webhook deliveries: fairness and leases."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import pytest
from django.db import transaction
from django.db.models import TextField
from django.db.models.expressions import RawSQL
from django.db.models.functions import Now
from django.utils import timezone

from orders.models import WebhookDelivery, WebhookEndpoint
from orders.webhooks.claims import claim_due
from orders.webhooks.publish import publish_events
from orders.webhooks.retry_schedule import RETRY_DELAYS
from orders.webhooks.send import MAX_ACTIVE, send
from orders.webhooks.webhook_endpoints import delete_endpoint, enable_endpoint
from tests.audit.rules import rows_read, sql
from tests.orders.models.rows import a_merchant
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import let_time_pass, send_due
from tests.orders.webhooks.test_send import emit_events, only_delivery

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture(autouse=True)
def own_endpoints() -> Iterator[None]:
    """Leave no pending deliveries for the next test."""
    yield
    WebhookEndpoint.objects.update(deleted_at=Now())


class TestAMerchantWithManyEndpoints:
    def test_leaves_threads_to_others(self) -> None:
        large, small = a_merchant(), a_merchant()
        for merchant, count in ((large, 16), (small, 1)):
            for _ in range(count):
                an_endpoint(merchant=merchant)
            emit_events(merchant, 10)
        publish_events()

        claimed: Counter[str] = Counter()
        while batch := claim_due(failing=False, limit=MAX_ACTIVE - claimed.total()):
            claimed.update(delivery.merchant_id for delivery in batch)

        assert claimed == {large.id: 16, small.id: 8}


class TestADelivery:
    def test_is_not_abandoned_because_its_senders_died(self) -> None:
        with receiver(status=500) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            publish_events()
            for _ in range(len(RETRY_DELAYS) + 1):
                assert len(claim_due(failing=False, limit=1)) == 1
                let_time_pass(endpoint, 61)

            assert send_due() == 1

        delivery = only_delivery(endpoint)
        assert (delivery.status, delivery.attempts) == ("pending", 1)

    def test_that_cannot_be_recorded_causes_no_resend_of_others(self) -> None:
        change = "ALTER TABLE orders_webhookattempt"
        with receiver() as shop:
            broken, healthy = an_endpoint(url=shop.url), an_endpoint(url=shop.url)
            for endpoint in (broken, healthy):
                emit_events(endpoint.merchant)
            publish_events()
            broken_id = only_delivery(broken).id
            sql(f"{change} ADD CONSTRAINT broken CHECK (delivery_id <> '{broken_id}')")
            assert send_due() == 2
            sql(f"{change} DROP CONSTRAINT broken")

            assert only_delivery(healthy).status == "delivered"
            let_time_pass(broken, 61)
            assert send_due() == 1


class TestAnEndpoint:
    def test_that_was_enabled_is_not_disabled_by_an_earlier_response(self) -> None:
        with receiver(status=410) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant, 2)
            publish_events()
            early, late = claim_due(failing=False, limit=2)
            send(early)
            endpoint.refresh_from_db()
            assert endpoint.disabled_reason == "gone"
            enable_endpoint(
                merchant_id=endpoint.merchant_id,
                endpoint_id=endpoint.id,
                actor="merchant:tests",
                now=timezone.now(),
            )
            send(late)

        endpoint.refresh_from_db()
        assert endpoint.disabled_at is None

    def test_that_refuses_one_event_gets_the_next_at_once(self) -> None:
        with receiver(status=422) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            assert send_due() == 1
            shop.status = 200
            emit_events(endpoint.merchant, 20)

            assert send_due() == 20

    @pytest.mark.extended
    def test_with_many_rejected_events_does_not_delay_others(self) -> None:
        endpoint = an_endpoint()
        emit_events(endpoint.merchant, 2001)
        while publish_events():
            pass
        deliveries = WebhookDelivery.objects.filter(endpoint=endpoint)
        newest = deliveries.latest("event_id")
        deliveries.exclude(id=newest.id).update(status="parked")
        sql("VACUUM ANALYZE orders_webhookdelivery")

        with transaction.atomic():
            before = rows_read("orders_webhookdelivery")
            claimed = claim_due(failing=False, limit=1)
            count = rows_read("orders_webhookdelivery") - before

        assert claimed == [newest]
        assert count < 20

    def test_is_enabled_and_deleted_however_much_it_has_missed(self) -> None:
        """Unattempted deliveries are not updated: a million rows would time out the request."""
        endpoint = an_endpoint(disabled_at=timezone.now(), disabled_reason="gone")
        emit_events(endpoint.merchant, 3)
        publish_events()
        missed = WebhookDelivery.objects.filter(endpoint=endpoint)
        before = versions(endpoint.id)
        for change in (enable_endpoint, delete_endpoint):
            change(
                merchant_id=endpoint.merchant_id,
                endpoint_id=endpoint.id,
                actor="merchant:tests",
                now=timezone.now(),
            )

        assert missed.count() == 3
        assert versions(endpoint.id) == before
        assert send_due() == 0


def versions(endpoint_id: str) -> list[tuple[str, ...]]:
    """Return the `ctid` of each of an endpoint's deliveries. It changes on every update."""
    ctid = RawSQL("ctid::text", (), TextField())
    deliveries = WebhookDelivery.objects.filter(endpoint=endpoint_id).annotate(row_version=ctid)
    return list(deliveries.order_by("id").values_list("row_version"))
