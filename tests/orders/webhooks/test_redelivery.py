"""Events are sent again since a time, and wait for an endpoint that is disabled."""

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
from tests.orders.api.rest.test_webhooks import ask, created, listed
from tests.orders.webhooks.receivers import Receiver, receiver
from tests.orders.webhooks.sending import send_due
from tests.orders.webhooks.test_send import tell
from tests.shop import Shop
from tests.threads import at_once

pytestmark = pytest.mark.slow


def tell_events(shop: Shop, count: int) -> None:
    """Have so many of a shop's orders change, and number the events."""
    tell(Merchant.objects.get(id=shop.id), count)
    while publish_events():
        pass


def sequences(shop: Receiver) -> list[int]:
    """Return the numbers of the events that a shop has received, in order."""
    return sorted(json.loads(received.body)["data"]["sequence"] for received in shop.received)


class TestRedeliverySinceATime:
    @pytest.fixture(autouse=True)
    def small_batches(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Take several steps for a few events."""
        monkeypatch.setattr(send_webhook, "BATCH", 2)

    def test_sends_each_event_once_that_is_not_older(self, acme: Shop, rival: Shop) -> None:
        tell_events(acme, 2)
        since = time_text(timezone.now())
        tell_events(acme, 3)
        tell_events(rival, 1)
        with receiver() as shop:
            endpoint = created(acme, url=shop.url)  # the events are from before it
            tell_events(acme, 2)
            send_due()
            assert sequences(shop) == [6, 7]
            shop.received.clear()
            path = f"webhook-endpoints/{endpoint['id']}/redeliver"

            answer = ask(acme, path, {"since": since})
            send_due()

        assert answer.status == 202
        facts = {"object": "webhook_endpoint", "id": endpoint["id"], "since": since}
        assert answer.json() == {**facts, "redelivered": 5}
        assert sequences(shop) == [3, 4, 5, 6, 7]
        [line] = acme.mutations(mutation_type="redeliver_webhooks")
        assert line["handler_response"] == {"webhook_endpoint_id": endpoint["id"], "since": since}

    def test_creates_no_delivery_twice_for_two_at_once(self, acme: Shop) -> None:
        since = time_text(timezone.now())
        tell_events(acme, 9)
        endpoint = created(acme)
        path = f"webhook-endpoints/{endpoint['id']}/redeliver"

        answers = at_once(*[partial(ask, acme, path, {"since": since})] * 4)

        assert [answer.status for answer in answers] == [202] * 4
        assert WebhookDelivery.objects.filter(endpoint=endpoint["id"]).count() == 9

    def test_leaves_out_what_the_endpoint_does_not_want(self, acme: Shop) -> None:
        since = time_text(timezone.now())
        tell_events(acme, 2)
        endpoint = created(acme, events=["sync.order.created"])

        answer = ask(acme, f"webhook-endpoints/{endpoint['id']}/redeliver", {"since": since})

        assert answer.json()["redelivered"] == 0

    @pytest.mark.parametrize("since", ["yesterday", "2026-12-18T09:00:00", ""])
    def test_needs_a_time_with_its_offset(self, acme: Shop, since: str) -> None:
        path = f"webhook-endpoints/{created(acme)['id']}/redeliver"

        refused = problem(ask(acme, path, {"since": since}), "invalid_request")

        assert list(refused["errors"]) == ["since"]


class TestADisabledEndpoint:
    def test_gets_what_it_missed_when_it_is_enabled(self, acme: Shop) -> None:
        with receiver() as shop:
            path = f"webhook-endpoints/{created(acme, url=shop.url)['id']}"
            disabled = ask(acme, f"{path}/disable")
            again = ask(acme, f"{path}/disable")
            tell_events(acme, 3)
            send_due()
            assert shop.received == []
            ask(acme, f"{path}/enable")
            send_due()

        assert (disabled.json()["status"], disabled.json()["disabled_reason"]) == (
            "disabled",
            "merchant",
        )
        assert again.json() == disabled.json()
        assert sequences(shop) == [1, 2, 3]
        assert len(acme.mutations(mutation_type="disable_webhook_endpoint")) == 1


class TestTheLogOfADelivery:
    def test_has_the_headers_that_were_sent(self, acme: Shop) -> None:
        with receiver() as shop:
            created(acme, url=shop.url)
            tell_events(acme, 1)
            send_due()

        [delivery] = listed(acme, "webhook-deliveries")
        [attempt], [received] = delivery["attempts"], shop.received
        assert attempt["request_headers"]["webhook-signature"]
        assert attempt["request_headers"].items() <= received.headers.items()
