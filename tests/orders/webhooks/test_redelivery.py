"""Resending events since a given time, and holding them for a disabled endpoint."""

from __future__ import annotations

import json
from functools import partial

import pytest
from django.utils import timezone

from orders.base.json_documents import time_text
from orders.models import Merchant, WebhookDelivery
from orders.webhooks import send_webhook
from orders.webhooks.publish import publish_events
from tests.orders.api.problems import problem
from tests.orders.api.rest.test_webhooks import first_page, register_endpoint, webhook_request
from tests.orders.webhooks.receivers import Receiver, receiver
from tests.orders.webhooks.sending import send_due
from tests.orders.webhooks.test_send import emit_events
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


def create_events(shop: Shop, count: int) -> None:
    """Create and number `count` order events."""
    emit_events(Merchant.objects.get(id=shop.id), count)
    while publish_events():
        pass


def sequences(shop: Receiver) -> list[int]:
    """Return the numbers of the events that a shop has received, in order."""
    return sorted(json.loads(received.body)["data"]["sequence"] for received in shop.received)


class TestRedeliverySinceATime:
    @pytest.fixture(autouse=True)
    def small_batches(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Make a few events span several batches."""
        monkeypatch.setattr(send_webhook, "BATCH", 2)

    def test_sends_each_event_since_that_time_once(self, acme: Shop, rival: Shop) -> None:
        create_events(acme, 2)
        since = time_text(timezone.now())
        create_events(acme, 3)
        create_events(rival, 1)
        with receiver() as shop:
            endpoint = register_endpoint(acme, url=shop.url)  # the events predate the endpoint
            create_events(acme, 2)
            send_due()
            assert sequences(shop) == [6, 7]
            shop.received.clear()
            path = f"webhook-endpoints/{endpoint['id']}/redeliver"

            response = webhook_request(acme, path, {"since": since})
            send_due()

        assert response.status == 202
        expected = {"object": "webhook_endpoint", "id": endpoint["id"], "since": since}
        assert response.json() == {**expected, "redelivered": 5}
        assert sequences(shop) == [3, 4, 5, 6, 7]
        [entry] = acme.mutations(mutation_type="redeliver_webhooks")
        assert entry["handler_response"] == {"webhook_endpoint_id": endpoint["id"], "since": since}

    def test_concurrent_requests_create_no_duplicate_delivery(self, acme: Shop) -> None:
        since = time_text(timezone.now())
        create_events(acme, 9)
        endpoint = register_endpoint(acme)
        path = f"webhook-endpoints/{endpoint['id']}/redeliver"

        responses = at_once(*[partial(webhook_request, acme, path, {"since": since})] * 4)

        assert [response.status for response in responses] == [202] * 4
        assert WebhookDelivery.objects.filter(endpoint=endpoint["id"]).count() == 9

    def test_skips_unsubscribed_event_types(self, acme: Shop) -> None:
        since = time_text(timezone.now())
        create_events(acme, 2)
        endpoint = register_endpoint(acme, events=["sync.order.created"])

        response = webhook_request(
            acme, f"webhook-endpoints/{endpoint['id']}/redeliver", {"since": since}
        )

        assert response.json()["redelivered"] == 0

    @pytest.mark.parametrize("since", ["yesterday", "2026-12-18T09:00:00", ""])
    def test_needs_a_time_with_its_offset(self, acme: Shop, since: str) -> None:
        path = f"webhook-endpoints/{register_endpoint(acme)['id']}/redeliver"

        error = problem(webhook_request(acme, path, {"since": since}), "invalid_request")

        assert list(error["errors"]) == ["since"]


class TestADisabledEndpoint:
    def test_gets_its_missed_events_when_enabled(self, acme: Shop) -> None:
        with receiver() as shop:
            path = f"webhook-endpoints/{register_endpoint(acme, url=shop.url)['id']}"
            disabled = webhook_request(acme, f"{path}/disable")
            retry = webhook_request(acme, f"{path}/disable")
            create_events(acme, 3)
            send_due()
            assert shop.received == []
            webhook_request(acme, f"{path}/enable")
            send_due()

        assert (disabled.json()["status"], disabled.json()["disabled_reason"]) == (
            "disabled",
            "merchant",
        )
        assert retry.json() == disabled.json()
        assert sequences(shop) == [1, 2, 3]
        assert len(acme.mutations(mutation_type="disable_webhook_endpoint")) == 1


class TestDeliveryLog:
    def test_has_the_headers_that_were_sent(self, acme: Shop) -> None:
        with receiver() as shop:
            register_endpoint(acme, url=shop.url)
            create_events(acme, 1)
            send_due()

        [delivery] = first_page(acme, "webhook-deliveries")
        [attempt], [received] = delivery["attempts"], shop.received
        assert attempt["request_headers"]["webhook-signature"]
        assert attempt["request_headers"].items() <= received.headers.items()
