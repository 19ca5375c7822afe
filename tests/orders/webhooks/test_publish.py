"""Each merchant's events are numbered in order, without gaps or duplicates."""

from __future__ import annotations

import json
from collections import defaultdict
from functools import partial
from threading import Barrier, Event
from typing import Any

import pytest
from django.db import transaction
from django.db.models.functions import Now

from idempotency.models import OutboxEvent
from idempotency.rows import write
from orders.models import Merchant, MerchantEvent, WebhookDelivery
from orders.webhooks import publish
from orders.webhooks.publish import publish_events
from tests.idempotency.rows import an_event
from tests.orders.models.rows import a_merchant, a_name
from tests.orders.models.webhooks import an_endpoint
from tests.support.database.threads import at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow

PAIRS, SEQUENCERS, ROUNDS = 3, 4, 15


def an_order_event(merchant: Merchant, order_id: str, sequence: int) -> OutboxEvent:
    """Return an event about an order, as its settlement writes it."""
    return an_event(
        topic="sync.order.updated",
        merchant=merchant.id,
        subject=order_id,
        sequence=sequence,
        payload={"object": "order", "order_id": order_id, "sequence": sequence},
    )


def published(merchant: Merchant) -> list[dict[str, Any]]:
    """Publish all pending events, and return the merchant's events in order."""
    while publish_events():
        pass
    events = MerchantEvent.objects.filter(merchant=merchant).order_by("sequence")
    return [{"event_id": event.event_id, **json.loads(event.body)["data"]} for event in events]


def write_rounds(merchant: Merchant, barrier: Barrier, *, is_overtaken: bool) -> None:
    """Write two events per order, and commit them out of order with another writer."""
    for order_id in [a_name("order") for _ in range(ROUNDS)]:
        for sequence in (1, 2):
            if not is_overtaken:
                barrier.wait(TEST_TIMEOUT)  # the other writer has not committed yet
            event = an_order_event(merchant, order_id, sequence)
            with transaction.atomic():
                write([event])
                if is_overtaken:
                    barrier.wait(TEST_TIMEOUT)
                    barrier.wait(TEST_TIMEOUT)  # the other writer has committed
            if not is_overtaken:
                if sequence == 1:  # numbered before the other writer commits
                    while not MerchantEvent.objects.filter(event_id=event.event_id).exists():
                        publish_events()
                barrier.wait(TEST_TIMEOUT)


class TestConcurrentSequencers:
    def test_leave_no_gaps_or_duplicates_when_commits_are_out_of_order(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(publish, "BATCH", 3)
        merchant = a_merchant()
        endpoints = [an_endpoint(merchant=merchant) for _ in range(2)]
        is_over = Event()

        def write_all() -> None:
            barriers = [Barrier(2) for _ in range(PAIRS)]
            at_once(
                *(
                    partial(write_rounds, merchant, barrier, is_overtaken=is_overtaken)
                    for barrier in barriers
                    for is_overtaken in (True, False)
                )
            )
            is_over.set()

        def number_all() -> None:
            while not is_over.is_set():
                publish_events()

        at_once(write_all, *[number_all] * SEQUENCERS)
        events = published(merchant)

        assert [event["sequence"] for event in events] == list(range(1, len(events) + 1))
        outbox_ids = dict(
            OutboxEvent.objects.filter(merchant=merchant.id).values_list("event_id", "id")
        )
        assert len(events) == PAIRS * 2 * ROUNDS * 2
        assert {event["event_id"] for event in events} == set(outbox_ids)
        ids = [outbox_ids[event["event_id"]] for event in events]
        assert ids != sorted(ids), "no commit has overtaken another"
        by_order: dict[str, list[int]] = defaultdict(list)
        for event in events:
            by_order[event["order_id"]].append(event["order_sequence"])
        assert all(sequences == [1, 2] for sequences in by_order.values())
        for endpoint in endpoints:
            assert WebhookDelivery.objects.filter(endpoint=endpoint).count() == len(events)


class TestWorkerOfThePreviousVersion:
    """It runs alongside newer processes during an upgrade."""

    def test_does_not_consume_merchant_events(self) -> None:
        merchant = a_merchant()
        with transaction.atomic():
            write([an_order_event(merchant, a_name("order"), 1)])
        events = OutboxEvent.objects.filter(merchant=merchant.id, delivered_at=None)

        assert events.update(delivered_at=Now(), lease_until=None) == 0
        assert len(published(merchant)) == 1
        assert not events.exists()


class TestAnEvent:
    def test_that_is_not_committed_yet_gets_a_later_number(self) -> None:
        merchant = a_merchant()
        is_written, may_commit = Event(), Event()

        def slow() -> None:
            with transaction.atomic():
                write([an_order_event(merchant, "slow", 1)])
                is_written.set()
                assert may_commit.wait(TEST_TIMEOUT)

        def quick() -> None:
            assert is_written.wait(TEST_TIMEOUT)
            with transaction.atomic():
                write([an_order_event(merchant, "quick", 1)])
            assert [event["order_id"] for event in published(merchant)] == ["quick"]
            may_commit.set()

        at_once(slow, quick)

        events = published(merchant)
        assert [(event["sequence"], event["order_id"]) for event in events] == [
            (1, "quick"),
            (2, "slow"),
        ]

    def test_of_a_purchase_matches_the_api(self, acme: Shop) -> None:
        order_id = acme.bought()
        acme.order_action(order_id, "ship")

        events = published(Merchant.objects.get(id=acme.id))

        last = events[-1]
        assert [event["order_sequence"] for event in events] == list(range(1, len(events) + 1))
        numbers = ("event_id", "order_sequence", "sequence")
        shown = {name: value for name, value in last.items() if name not in numbers}
        assert shown == acme.order(order_id)

    def test_about_an_operation_has_no_order_sequence(self, acme: Shop) -> None:
        assert acme.complete(acme.checkout(), "key", "pm_sandbox_drop_before").status == 202

        [event] = published(Merchant.objects.get(id=acme.id))

        assert event["object"] == "operation"
        assert (event["order_sequence"], event["sequence"]) == (None, 1)

    def test_goes_to_subscribed_endpoints(self) -> None:
        merchant = a_merchant()
        subscribed = [
            an_endpoint(merchant=merchant),
            an_endpoint(merchant=merchant, event_types=["sync.order.updated"]),
        ]
        an_endpoint(merchant=merchant, event_types=["sync.order.created"])
        an_endpoint()
        with transaction.atomic():
            write([an_order_event(merchant, a_name("order"), 1)])

        published(merchant)

        deliveries = WebhookDelivery.objects.filter(merchant=merchant)
        assert {delivery.endpoint_id for delivery in deliveries} == {
            endpoint.id for endpoint in subscribed
        }
