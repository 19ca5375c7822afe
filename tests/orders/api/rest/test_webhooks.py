"""The API for webhook endpoints, deliveries and events."""

from __future__ import annotations

from typing import Any

import pytest
from django.conf import settings
from standardwebhooks import Webhook

from orders.api.openapi.webhook_payloads import payload
from orders.core.events import FOR_MERCHANTS
from orders.sandbox.client import SandboxControl
from orders.webhooks.publish import publish_events
from tests.orders.api.problems import problem
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.protocols.described import validate
from tests.support.shops.shop import Reply, Shop, new_key
from tests.support.spending.cards import new_card
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.slow


def webhook_request(shop: Shop, path: str, body: Any = None, *, method: str = "POST") -> Reply:
    """Send a request to one of the merchant's webhook routes."""
    return shop.call(method, f"/merchants/{shop.id}/{path}", body, role="merchant")


def register_endpoint(shop: Shop, **fields: Any) -> dict[str, Any]:
    """Create an endpoint and return it with its secret."""
    response = webhook_request(
        shop, "webhook-endpoints", {"url": "https://shop.invalid/", **fields}
    )
    assert response.status == 201, response.content
    endpoint: dict[str, Any] = response.json()
    return endpoint


def first_page(shop: Shop, path: str) -> list[dict[str, Any]]:
    """Return the first page of a list."""
    rows: list[dict[str, Any]] = shop.get(f"{{m}}/{path}").json()["data"]
    return rows


class TestAnEndpoint:
    def test_shows_its_secret_once(self, acme: Shop) -> None:
        endpoint = register_endpoint(acme, events=["sync.order.updated", "sync.order.created"])

        secret = endpoint.pop("secret")
        assert secret.startswith("whsec_")
        assert endpoint["events"] == ["sync.order.created", "sync.order.updated"]
        assert first_page(acme, "webhook-endpoints") == [endpoint]

    @pytest.mark.parametrize(
        ("body", "field"),
        [
            ({}, "url"),
            ({"url": 1}, "url"),
            ({"url": "http://shop.invalid/"}, "url"),
            ({"url": "https://10.0.0.1/"}, "url"),
            ({"url": "https://shop.invalid/", "events": ["order.created"]}, "events.0"),
            ({"url": "https://shop.invalid/", "events": "sync.order.created"}, "events"),
            ({"url": "https://shop.invalid/", "event": []}, "event"),
        ],
    )
    def test_rejects_invalid_fields(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch, body: dict[str, Any], field: str
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_WEBHOOK_ALLOW_PRIVATE", False)

        error = problem(webhook_request(acme, "webhook-endpoints", body), "invalid_request")

        assert list(error["errors"]) == [field]

    def test_is_limited_to_sixteen_per_merchant(self, acme: Shop) -> None:
        for _ in range(16):
            register_endpoint(acme)

        problem(
            webhook_request(acme, "webhook-endpoints", {"url": "https://a.example"}),
            "invalid_request",
        )

    @pytest.mark.extended
    def test_can_be_tested_rotated_and_deleted(self, acme: Shop) -> None:
        with receiver() as shop:
            endpoint = register_endpoint(acme, url=shop.url)
            path = f"webhook-endpoints/{endpoint['id']}"
            tested = webhook_request(acme, f"{path}/test")
            rotated = webhook_request(acme, f"{path}/rotate-secret")
            send_due()
            deleted = webhook_request(acme, path, method="DELETE")
            acme.bought()
            send_due()

        assert (tested.status, rotated.status, deleted.status) == (202, 200, 200)
        [received] = shop.received
        for secret in (endpoint["secret"], rotated.json()["secret"]):
            event = Webhook(secret).verify(received.body, received.headers)
        assert (event["type"], event["data"]["sequence"]) == ("webhook.test", None)
        assert received.headers["webhook-id"] == tested.json()["event_id"]
        assert deleted.json() == {
            "object": "webhook_endpoint",
            "id": endpoint["id"],
            "deleted": True,
        }
        assert first_page(acme, "webhook-endpoints") == []
        [delivery] = first_page(acme, "webhook-deliveries")
        assert delivery["status"] == "delivered"
        problem(webhook_request(acme, f"{path}/test"), "not_found")

    @pytest.mark.fast
    def test_receives_missed_events_when_enabled_again(self, acme: Shop) -> None:
        with receiver(status=410) as shop:
            endpoint = register_endpoint(acme, url=shop.url)
            acme.bought()
            send_due()
            [disabled] = first_page(acme, "webhook-endpoints")
            shop.status = 200
            shop.received.clear()
            enabled = webhook_request(acme, f"webhook-endpoints/{endpoint['id']}/enable")
            send_due()

        assert (disabled["status"], disabled["disabled_reason"]) == ("disabled", "gone")
        assert (enabled.status, enabled.json()["status"]) == (200, "enabled")
        assert len(shop.received) == len(first_page(acme, "events"))


class TestADelivery:
    @pytest.mark.fast
    def test_shows_the_response_and_can_be_redelivered(self, acme: Shop) -> None:
        with receiver(status=422, body=b"unknown order") as shop:
            endpoint = register_endpoint(acme, url=shop.url, events=["sync.order.created"])
            acme.bought()
            send_due()
            [failed] = first_page(acme, f"webhook-deliveries?webhook_endpoint_id={endpoint['id']}")
            shop.status = 200
            again = webhook_request(acme, f"webhook-deliveries/{failed['id']}/redeliver")
            send_due()

        assert (failed["status"], failed["event_type"]) == ("pending", "sync.order.created")
        assert failed["next_attempt_at"] > failed["created_at"]
        [attempt] = failed["attempts"]
        assert (attempt["response_status"], attempt["response_body"]) == (422, "unknown order")
        assert again.status == 202
        [delivered] = first_page(acme, f"webhook-deliveries?event_id={failed['event_id']}")
        assert (delivered["status"], len(delivered["attempts"])) == ("delivered", 2)
        assert first_page(acme, "webhook-deliveries?status=pending") == []


class TestEvents:
    @pytest.mark.extended
    def test_are_listed_in_order_from_a_position(self, acme: Shop, rival: Shop) -> None:
        for shop in (acme, rival):
            for _ in range(3):
                shop.order_action(shop.bought(), "ship")
        while publish_events():
            pass

        last, all_events = 0, []
        while events := first_page(acme, f"events?after={last}&limit=2"):
            all_events += events
            last = events[-1]["sequence"]

        assert [event["sequence"] for event in all_events] == list(range(1, last + 1))
        assert {event["data"]["merchant_id"] for event in all_events} == {acme.id}
        assert all_events == first_page(acme, "events?limit=100")

    @pytest.mark.parametrize("after", ["-1", "x", "1.0", "9" * 30])
    def test_after_must_be_a_number(self, acme: Shop, after: str) -> None:
        problem(acme.get(f"{{m}}/events?after={after}"), "invalid_request")

    @pytest.mark.extended
    def test_match_the_openapi_document(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "requests", {"type": "cancel"}).status == 201
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 200
        acme.refund_in_dashboard(stripe, order_id, 500)
        acme.post_events(stripe)
        assert acme.complete(acme.checkout(), new_key(), "pm_sandbox_drop_before").status == 202
        assert acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined").status == 402
        payee = new_payee(acme)
        payee.pay()
        new_card(acme, payee.mandate)
        while publish_events():
            pass

        events = first_page(acme, "events?limit=100")

        assert {event["type"] for event in events} == set(FOR_MERCHANTS)
        kinds = {event["data"]["object"] for event in events}
        assert kinds == {
            "order",
            "order_request",
            "operation",
            "external_movement",
            "mandate",
            "card",
            "beneficiary",
            "payout",
        }
        for event in events:
            body = {name: event[name] for name in ("type", "timestamp", "data")}
            validate(body, payload(event["type"]), name=event["type"])
