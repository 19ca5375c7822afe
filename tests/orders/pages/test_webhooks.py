"""Managing webhook endpoints and resending events on the merchant's pages."""

from __future__ import annotations

import re
from datetime import timedelta
from typing import Any

import pytest
from django.conf import settings
from django.test import Client
from django.utils import timezone
from standardwebhooks import Webhook

from orders.models import Merchant, WebhookDelivery, WebhookEndpoint
from orders.models.webhooks import new_endpoint_id
from orders.webhooks.publish import publish_events
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.orders.webhooks.test_send import emit_events
from tests.support.shops.shop import Shop
from tests.support.shops.users import CONFIRMED, filled_in, member_of

pytestmark = pytest.mark.usefixtures("alone")
SECRET = re.compile(r"whsec_[\w+/=]{44}")
ALL = ["sync.order.created", "sync.order.updated", "sync.refund.updated"]
ALL += ["sync.operation.indeterminate", "sync.operation.updated"]
ALL += [f"sync.{name}.updated" for name in ("mandate", "card", "beneficiary", "payout")]
ALL += ["sync.order_request.updated"]


def post(client: Client, path: str, **fields: Any) -> str:
    """Submit a form, follow redirects, and return the HTML."""
    return client.post(f"/orders/webhooks{path}", fields | CONFIRMED, follow=True).content.decode()


def secret_in(page: str) -> str:
    """Return the one secret that a page shows."""
    [secret] = set(SECRET.findall(page))
    return secret


def create_endpoint(shop: Shop, **fields: object) -> WebhookEndpoint:
    return an_endpoint(merchant=Merchant.objects.get(id=shop.id), **fields)


class TestANewEndpoint:
    def test_is_created_once_for_a_form_that_is_sent_twice(
        self, acme: Shop, manager: Client
    ) -> None:
        form = {"url": "https://shop.invalid/a", "events": ALL, "endpoint_id": new_endpoint_id()}

        pages = [post(manager, "/new", **form) for _ in range(2)]

        endpoint = WebhookEndpoint.objects.get(merchant=acme.id)
        assert endpoint.event_types == []
        [secret] = endpoint.secrets_at(timezone.now())
        assert [secret_in(page) for page in pages] == [secret] * 2
        assert secret not in manager.get(f"/orders/webhooks/{endpoint.id}").content.decode()

    def test_hides_its_secret_after_five_minutes(self, acme: Shop, manager: Client) -> None:
        form = {"url": "https://shop.invalid/a", "events": ALL, "endpoint_id": new_endpoint_id()}
        post(manager, "/new", **form)
        endpoints = WebhookEndpoint.objects.filter(merchant=acme.id)
        endpoints.update(created_at=timezone.now() - timedelta(minutes=5))

        page = post(manager, "/new", **form)

        assert "That form was already submitted." in page
        assert not SECRET.search(page)
        assert endpoints.count() == 1

    def test_subscribes_to_the_selected_events(self, acme: Shop, manager: Client) -> None:
        form = {"url": "https://shop.invalid/a", "endpoint_id": new_endpoint_id()}

        assert "Select at least one event." in post(manager, "/new", **form)
        post(manager, "/new", events=ALL[:1], **form)

        assert WebhookEndpoint.objects.get(merchant=acme.id).event_types == ALL[:1]

    def test_rejects_a_private_network_url(
        self, acme: Shop, manager: Client, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_WEBHOOK_ALLOW_PRIVATE", False)
        form = {"url": "https://10.0.0.1/", "events": ALL, "endpoint_id": new_endpoint_id()}

        assert "Must not point to a private network." in post(manager, "/new", **form)
        assert not WebhookEndpoint.objects.filter(merchant=acme.id).exists()


class TestAnEndpoint:
    def test_test_event_bypasses_the_backlog(self, acme: Shop, manager: Client) -> None:
        with receiver(status=500, body=b"<b>no such table</b>") as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            acme.bought()
            send_due()
            shop.received.clear()
            page = post(manager, f"/{endpoint.id}/test")

        [received] = shop.received
        assert "Failed: 500" in page
        assert "&lt;b&gt;no such table&lt;/b&gt;" in page
        for name in ("webhook-id", "webhook-timestamp", "webhook-signature"):
            assert received.headers[name] in page
        assert received.body.decode().replace('"', "&quot;") in page
        assert "Next attempt" in page
        log = manager.get(f"/orders/webhooks/{endpoint.id}").text
        assert "Deliveries have been failing since" in log
        assert log.count("500<div") > 1

    def test_delivery_log_is_paginated(self, acme: Shop, manager: Client) -> None:
        with receiver() as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            emit_events(endpoint.merchant, 30)
            send_due()
            emit_events(endpoint.merchant, 55)
            while publish_events():
                pass
        for filters, number in (("", 85), ("only=undelivered", 55)):
            delivery_ids: list[str] = []
            query: str | None = filters
            while query is not None:
                page = manager.get(f"/orders/webhooks/{endpoint.id}?{query}").text
                delivery_ids += re.findall(r"/orders/webhooks/(wd_\w+)", page)
                older = re.search(r'rel="next" href="\?([^"]+)"', page)
                query = older[1].replace("&amp;", "&") if older else None
            assert (len(delivery_ids), len(set(delivery_ids))) == (number, number)

    def test_resends_one_event(self, acme: Shop, manager: Client) -> None:
        with receiver() as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            post(manager, f"/{endpoint.id}/test")
            delivery = WebhookDelivery.objects.get(endpoint=endpoint)
            page = post(manager, f"/{delivery.id}/send-again")

        first, second = shop.received
        assert first.headers["webhook-id"] == second.headers["webhook-id"]
        assert page.count("Delivered: 204") == 2
        [entry] = acme.mutations(mutation_type="redeliver_webhooks")
        assert entry["actor"].endswith("@pages")

    def test_gets_no_test_event_while_disabled(self, acme: Shop, manager: Client) -> None:
        with receiver() as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            post(manager, f"/{endpoint.id}/disable")
            page = post(manager, f"/{endpoint.id}/test")

        assert shop.received == []
        assert "when the endpoint is enabled" in page

    @pytest.mark.extended
    def test_resends_events_since_a_time_in_the_merchants_time_zone(
        self, acme: Shop, manager: Client
    ) -> None:
        Merchant.objects.filter(id=acme.id).update(time_zone="Asia/Kathmandu")  # UTC+05:45
        with receiver() as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            for _ in range(2):
                acme.bought()
            send_due()
            number = len(shop.received)
            path = f"/{endpoint.id}/send-again"
            local = timezone.now() + timedelta(hours=5, minutes=45)
            later, earlier = (
                (local + timedelta(minutes=minutes)).strftime("%Y-%m-%dT%H:%M")
                for minutes in (2, -2)
            )
            user = member_of(acme, "manager")
            count = {"says": "Count the events"}
            empty_preview = user.do(f"/orders/webhooks{path}", since=later, **count)
            form = user.opens(f"/orders/webhooks{path}", since=earlier, **count)
            preview = form.send().text
            form.fields["says"] = f"Resend all since {earlier.replace('T', ' ')}"
            response = form.send().text
            send_due()

        assert "That is 0 events now." in empty_preview
        assert f"That is {number} events now." in preview
        assert f"Sarvex is resending {number} events." in response
        assert number > 0
        assert len(shop.received) == 2 * number

    def test_is_deleted_after_confirmation(self, acme: Shop, manager: Client) -> None:
        endpoint = create_endpoint(acme)
        form = member_of(acme, "manager").opens(f"/orders/webhooks/{endpoint.id}/delete")

        assert "The endpoint is deleted" in form.send().text
        assert "was already deleted" in form.send().text
        assert manager.get(f"/orders/webhooks/{endpoint.id}").status_code == 404


class TestRotating:
    def test_makes_one_new_secret_for_a_form_that_is_sent_twice(
        self, acme: Shop, manager: Client
    ) -> None:
        with receiver() as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            [old] = endpoint.secrets_at(timezone.now())
            path = f"/{endpoint.id}/secret"
            form = {"replaces": filled_in(manager.get(f"/orders/webhooks{path}").text)["replaces"]}
            new, replayed = (secret_in(post(manager, path, **form)) for _ in range(2))
            post(manager, f"/{endpoint.id}/test")

        assert new == replayed != old
        for secret in (old, new):
            Webhook(secret).verify(shop.received[0].body, shop.received[0].headers)
        assert "valid until" in manager.get(f"/orders/webhooks/{endpoint.id}").text

    def test_stale_form_neither_changes_nor_shows_the_secret(
        self, acme: Shop, manager: Client
    ) -> None:
        endpoint = create_endpoint(acme)

        page = post(manager, f"/{endpoint.id}/secret", replaces="0" * 32)

        assert "The secret has changed since you opened that form" in page
        assert not SECRET.search(page)
        assert len(WebhookEndpoint.objects.get(id=endpoint.id).secrets_at(timezone.now())) == 1


class TestADisabledEndpoint:
    def test_shows_a_banner_until_it_is_enabled(self, acme: Shop, manager: Client) -> None:
        viewer = member_of(acme, "viewer").client
        with receiver(status=410) as shop:
            endpoint = create_endpoint(acme, url=shop.url)
            post(manager, f"/{endpoint.id}/test")
        for client in (manager, viewer):
            assert "No events are being sent to" in client.get("/orders/").text
        page = manager.get(f"/orders/webhooks/{endpoint.id}").text
        assert "It returned 410 Gone" in page
        assert "then select Enable" in page
        assert "A manager can enable it." in viewer.get(f"/orders/webhooks/{endpoint.id}").text

        enabled = post(manager, f"/{endpoint.id}/enable")

        assert "The endpoint is enabled." in enabled
        assert "No events are being sent to" not in manager.get("/orders/").text

    @pytest.mark.extended
    def test_shows_no_banner_if_a_manager_disabled_it(self, acme: Shop, manager: Client) -> None:
        endpoint = create_endpoint(acme)

        page = post(manager, f"/{endpoint.id}/disable")

        assert "A member of the merchant&#x27;s team disabled it." in page
        assert "No events are being sent to" not in manager.get("/orders/").text
