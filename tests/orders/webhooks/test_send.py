"""Delivering webhooks to merchants' endpoints over HTTP."""

from __future__ import annotations

import time
from collections import Counter
from datetime import timedelta
from random import Random
from threading import Event

import pytest
import structlog
from django.utils import timezone
from standardwebhooks import Webhook

from audit.models import MutationAttempt
from idempotency.models import OutboxEvent
from orders.models import Merchant, MerchantEvent, WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.webhooks import retry_schedule
from orders.webhooks.claims import MAX_PER_ENDPOINT, claim_due
from orders.webhooks.publish import publish_events
from orders.webhooks.send import BATCH_DELAY, IDLE, Sender
from orders.webhooks.webhook_endpoints import enable_endpoint, rotate_secret
from tests.audit.rules import sql
from tests.orders.models.rows import a_merchant, a_name
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import (
    let_time_pass,
    send_due,
    sender_process,
    sending,
    wait_for,
)
from tests.orders.webhooks.test_publish import an_order_event
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture(autouse=True)
def no_earlier_deliveries(alone):
    """An earlier test's retry would become due at any time, and give the sender another round."""
    WebhookEndpoint.objects.update(disabled_at=timezone.now(), disabled_reason="staff")


def emit_events(merchant: Merchant, count: int = 1) -> None:
    """Create `count` order events."""
    events = [an_order_event(merchant, a_name("order"), 1) for _ in range(count)]
    OutboxEvent.objects.bulk_create(events)


def only_delivery(endpoint: WebhookEndpoint) -> WebhookDelivery:
    return WebhookDelivery.objects.get(endpoint=endpoint)


class TestAnEndpoint:
    @pytest.mark.extended
    def test_gets_every_event_as_it_is_stored_and_signed(self, acme: Shop) -> None:
        merchant = Merchant.objects.get(id=acme.id)
        with receiver() as shop:
            endpoint = an_endpoint(merchant=merchant, url=shop.url)
            [secret] = endpoint.secrets_at(timezone.now())
            for _ in range(3):
                acme.order_action(acme.bought(), "ship")
            send_due()

        bodies = MerchantEvent.objects.filter(merchant=merchant).values_list("event_id", "body")
        received = {webhook.headers["webhook-id"]: webhook for webhook in shop.received}
        assert {name: webhook.body.decode() for name, webhook in received.items()} == dict(bodies)
        assert len(shop.received) == len(received)
        events = [
            Webhook(secret).verify(webhook.body, webhook.headers) for webhook in shop.received
        ]
        numbers = sorted(event["data"]["sequence"] for event in events)
        assert numbers == list(range(1, len(received) + 1))

    def test_is_signed_with_both_secrets_for_a_day(self) -> None:
        with receiver() as shop:
            endpoint = an_endpoint(url=shop.url)
            merchant, now = endpoint.merchant, timezone.now()
            [previous] = endpoint.secrets_at(now)
            rotated, new = rotate_secret(
                merchant_id=merchant.id, endpoint_id=endpoint.id, actor="merchant:tests", now=now
            )
            emit_events(merchant)
            send_due()

        [received] = shop.received
        for secret in (previous, new):
            Webhook(secret).verify(received.body, received.headers)
        assert rotated.previous_secret_until is not None
        assert rotated.secrets_at(rotated.previous_secret_until) == [new]

    def test_keeps_the_shops_secret_if_a_rotation_response_was_lost(self) -> None:
        """The client rotates again without having seen the new secret. The shop has the first."""
        with receiver() as shop:
            endpoint = an_endpoint(url=shop.url)
            merchant, now = endpoint.merchant, timezone.now()
            secrets = endpoint.secrets_at(now)
            for _ in range(2):
                _, secret = rotate_secret(
                    merchant_id=merchant.id,
                    endpoint_id=endpoint.id,
                    actor="merchant:tests",
                    now=now,
                )
                secrets.append(secret)
            emit_events(merchant)
            send_due()

        [received] = shop.received
        for secret in secrets:
            Webhook(secret).verify(received.body, received.headers)

    def test_gets_an_event_again_if_its_sender_died(self) -> None:
        with receiver() as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            publish_events()
            [claimed] = claim_due(failing=False, limit=10)
            assert send_due() == 0
            let_time_pass(endpoint, 61)

            assert send_due() == 1

        assert shop.received[0].headers["webhook-id"] == claimed.event.event_id
        assert only_delivery(endpoint).attempts == 1


@pytest.fixture
def schedule(monkeypatch):
    """Return the retry schedule, with a first backoff that outlasts the test."""
    monkeypatch.setattr(
        retry_schedule, "RETRY_DELAYS", [timedelta(minutes=4), *retry_schedule.RETRY_DELAYS[1:]]
    )
    return retry_schedule.RETRY_DELAYS


class TestAnEndpointThatFails:
    def test_is_first_retried_after_five_seconds(self) -> None:
        first = [retry_schedule.next_backoff(tries=1, random=Random(seed)) for seed in range(100)]

        assert all(4.75 <= backoff.total_seconds() <= 5.25 for backoff in first)

    def test_is_tried_ten_times_in_three_days_and_then_disabled(self, schedule) -> None:
        with receiver(status=500, body=b"sorry") as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            assert send_due() == 1
            for backoff in schedule:
                let_time_pass(endpoint, backoff.total_seconds() * 0.9)
                assert send_due() == 0
                let_time_pass(endpoint, backoff.total_seconds() * 0.2)
                assert send_due() == 1

            endpoint.refresh_from_db()
            delivery = only_delivery(endpoint)
            assert (endpoint.disabled_reason, delivery.status) == ("failing", "parked")
            assert len({webhook.headers["webhook-id"] for webhook in shop.received}) == 1
            assert len(shop.received) == 10
            log = WebhookAttempt.objects.filter(delivery=delivery)
            assert {(attempt.response_status, attempt.response_body) for attempt in log} == {
                (500, "sorry")
            }
            entries = MutationAttempt.objects.filter(merchant_id=endpoint.merchant_id)
            assert entries.filter(mutation_type="disable_webhook_endpoint").count() == 1

            emit_events(endpoint.merchant, 2)
            let_time_pass(endpoint, 10_000)
            assert send_due() == 0
            shop.status = 200
            enable_endpoint(
                merchant_id=endpoint.merchant_id,
                endpoint_id=endpoint.id,
                actor="merchant:tests",
                now=timezone.now(),
            )
            assert send_due() == 3

        statuses = WebhookDelivery.objects.filter(endpoint=endpoint).values_list("status")
        assert set(statuses) == {("delivered",)}

    @pytest.mark.extended
    def test_is_backed_off_and_catches_up_after_recovering(self) -> None:
        with receiver(status=503) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            assert send_due() == 1
            emit_events(endpoint.merchant, 20)

            assert send_due() == 1  # it may have refused only the first one
            assert send_due() == 0
            let_time_pass(endpoint, 6)
            assert send_due() == 1
            shop.status = 200
            let_time_pass(endpoint, 6)
            assert send_due() == 21

        endpoint.refresh_from_db()
        assert endpoint.failing_since is None

    @pytest.mark.extended
    def test_with_one_event_only_is_not_disabled(self, schedule) -> None:
        with receiver(status=500) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            send_due()
            shop.status, shop.rejects = 200, {shop.received[0].headers["webhook-id"]}
            for backoff in [*schedule, schedule[-1]]:
                send_due()
                let_time_pass(endpoint, backoff.total_seconds() * 0.5)
                emit_events(endpoint.merchant)
                send_due()
                let_time_pass(endpoint, backoff.total_seconds() * 1.1)

        endpoint.refresh_from_db()
        assert endpoint.disabled_at is None
        assert Counter(WebhookDelivery.objects.values_list("status", flat=True))["parked"] == 1

    def test_gets_a_missed_event_after_its_first_success(self, schedule):
        with receiver(status=503) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            send_due()
            let_time_pass(endpoint, schedule[0].total_seconds() * 1.1)
            assert send_due() == 1  # the next retry is five minutes away
            shop.status = 200
            let_time_pass(endpoint, 60)
            emit_events(endpoint.merchant)

            assert send_due() == 2

        assert set(endpoint.deliveries.values_list("status", flat=True)) == {"delivered"}

    @pytest.mark.extended
    def test_with_one_event_only_does_not_get_it_after_every_success(self, schedule):
        with receiver(status=500) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            send_due()
            rejected = only_delivery(endpoint)
            shop.status, shop.rejects = 200, {rejected.event.event_id}
            emit_events(endpoint.merchant)
            send_due()
            let_time_pass(endpoint, schedule[0].total_seconds() * 1.1)
            send_due()
            for _ in range(12):
                emit_events(endpoint.merchant)
                send_due()

        rejected.refresh_from_db()
        assert (rejected.status, rejected.attempts) == ("pending", 3)
        assert rejected.due_at - timezone.now() < timedelta(minutes=6)

    @pytest.mark.extended
    @pytest.mark.parametrize("status", [429, 503])
    def test_gets_nothing_until_its_retry_after(self, status):
        with receiver(status=status, headers={"Retry-After": "7200"}) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            assert send_due() == 1
            shop.status = 200
            emit_events(endpoint.merchant)
            let_time_pass(endpoint, 3600)
            assert send_due() == 0
            let_time_pass(endpoint, 3601)
            assert send_due() == 2

    def test_is_disabled_immediately_if_it_responds_with_gone(self) -> None:
        with receiver(status=410) as shop:
            endpoint = an_endpoint(url=shop.url)
            emit_events(endpoint.merchant)
            send_due()
            let_time_pass(endpoint, 10_000)
            assert send_due() == 0

        endpoint.refresh_from_db()
        assert endpoint.disabled_reason == "gone"
        assert only_delivery(endpoint).status == "pending"


class TestDeadEndpoints:
    @pytest.mark.extended
    def test_do_not_delay_other_endpoints(self) -> None:
        """One endpoint hangs with a large backlog, while fifty others receive their events."""
        with receiver(hangs=True) as dead, receiver() as live:
            slow = an_endpoint(url=dead.url)
            emit_events(slow.merchant, 100)
            others = [an_endpoint(url=live.url) for _ in range(50)]
            for endpoint in others:
                emit_events(endpoint.merchant, 4)
            started = time.monotonic()
            with sending():
                wait_for(live, 200)
                elapsed = time.monotonic() - started
                held = len(dead.received)
                dead.released.set()

        structlog.get_logger().info("delivered", count=200, seconds=round(elapsed, 2))
        assert len(live.received) == 200
        assert held <= 8
        assert elapsed < 15, "the hanging endpoint delayed the others"


class TestSlowEndpoints:
    def test_leave_threads_to_the_others(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Ten endpoints hold eight webhooks each, more than a process sends at once."""
        monkeypatch.setattr("orders.webhooks.post.TIMEOUT", TEST_TIMEOUT)
        with receiver(hangs=True) as slow, receiver() as live, sending():
            for _ in range(10):
                emit_events(an_endpoint(url=slow.url).merchant, 8)
            wait_for(slow, 80)
            emit_events(an_endpoint(url=live.url).merchant)
            wait_for(live, 1)
            slow.released.set()


@pytest.mark.parametrize("events", [1, 3 * MAX_PER_ENDPOINT + 1])
def test_the_sender_waits_for_more_events_only_once_its_backlog_is_sent(events):
    waits = []

    class StopAtFirstWait(Event):
        def wait(self, timeout=None):
            waits.append((timeout, len(shop.received)))
            self.set()

    with receiver() as shop:
        emit_events(an_endpoint(url=shop.url).merchant, events)
        Sender().run(StopAtFirstWait())

    [(seconds, received)] = waits
    assert received == events
    assert events > 1 or seconds == BATCH_DELAY


@pytest.mark.parametrize(("events", "is_idle"), [(3, True), (501, False)])
def test_events_without_an_endpoint_keep_the_sender_busy_only_as_a_backlog(events, is_idle):
    waits = []

    class StopAtFirstWait(Event):
        def wait(self, timeout=None):
            waits.append(timeout)
            self.set()

    emit_events(a_merchant(), events)
    Sender().run(StopAtFirstWait())
    publish_events()

    assert (waits == [IDLE]) == is_idle


class TestSenderShutdown:
    def test_leaves_a_slow_delivery_to_other_senders(self) -> None:
        with receiver(hangs=True) as slow:
            endpoint = an_endpoint(url=slow.url)
            emit_events(endpoint.merchant)
            sender = sender_process()
            wait_for(slow, 1)
            sender.terminate()

            assert sender.wait(TEST_TIMEOUT) == 0
            assert claim_due(failing=False, limit=1) == [only_delivery(endpoint)]
            assert not WebhookAttempt.objects.filter(delivery__endpoint=endpoint).exists()


class TestAMerchantWhoseEventsCannotBeNumbered:
    def test_does_not_block_other_merchants(self) -> None:
        broken = a_merchant()
        change = "ALTER TABLE orders_merchantevent"
        with receiver() as shop:
            endpoint = an_endpoint(url=shop.url)
            sql(f"{change} ADD CONSTRAINT broken CHECK (merchant_id <> '{broken.id}')")
            emit_events(broken)
            emit_events(endpoint.merchant)
            send_due()
            sql(f"{change} DROP CONSTRAINT broken")

        assert len(shop.received) == 1
        assert publish_events() == 1
