"""Merchants' webhooks in the back office: staff see everything but secrets, and help."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import Merchant, WebhookDelivery, WebhookEndpoint
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.people import Person
from tests.shop import Shop

pytestmark = pytest.mark.usefixtures("alone")
LIST = "/admin/orders/webhookdelivery/"


def told(shop: Shop, url: str) -> WebhookEndpoint:
    """Have a shop's endpoint sent the events of a purchase."""
    endpoint = an_endpoint(merchant=Merchant.objects.get(id=shop.id), url=url)
    order_id = shop.bought()
    shop.ask(order_id, "ship")
    send_due()
    return endpoint


class TestStaff:
    def test_see_a_delivery_without_secret_and_signature(self, acme: Shop, support: Person) -> None:
        with receiver(status=503, body=b"down for a moment") as shop:
            endpoint = told(acme, shop.url)
        headers = shop.received[0].headers
        delivery = WebhookDelivery.objects.get(event__event_id=headers["webhook-id"])

        page = support.see(f"{LIST}{delivery.id}/")
        page += support.see(LIST) + support.see(f"/admin/orders/webhookendpoint/{endpoint.id}/")

        assert headers["webhook-id"] in page
        assert "down for a moment" in page
        assert headers["webhook-signature"] not in page
        [secret] = endpoint.secrets_at(timezone.now())
        assert secret not in page
        assert endpoint.secret_sealed not in page

    def test_disable_and_enable_an_endpoint(self, acme: Shop, support: Person) -> None:
        with receiver() as shop:
            endpoint = told(acme, shop.url)
            path = f"/admin/orders/webhookendpoint/{endpoint.id}/"
            shop.received.clear()
            assert "The endpoint is disabled." in support.do(f"{path}disable/")
            acme.bought()
            send_due()
            assert shop.received == []
            assert "disabled it" in support.see(path)
            support.do(f"{path}enable/")
            send_due()

        assert shop.received
        lines = acme.mutations(mutation_type="disable_webhook_endpoint")
        assert [line["actor"] for line in lines] == [support.actor]
        assert lines[0]["handler_response"]["reason"] == "staff"

    def test_are_told_at_the_front_of_endpoints_that_took_nothing(
        self, acme: Shop, support: Person
    ) -> None:
        merchant, now = Merchant.objects.get(id=acme.id), timezone.now()
        an_endpoint(merchant=merchant, disabled_at=now, disabled_reason="merchant")
        words = "Webhook endpoints disabled after failures"
        before = support.see("/admin/")
        gone = an_endpoint(merchant=merchant, disabled_at=now, disabled_reason="gone")
        after = support.see("/admin/")
        WebhookEndpoint.objects.filter(id=gone.id).update(deleted_at=now)

        assert words not in before
        assert f'{words}: <strong class="concern-count">1' in after
        assert words not in support.see("/admin/")

    def test_send_events_again_one_chosen_or_all_since_a_time(
        self, acme: Shop, support: Person
    ) -> None:
        with receiver() as shop:
            endpoint = told(acme, shop.url)
            ids = list(WebhookDelivery.objects.filter(endpoint=endpoint).values_list("id"))
            [first], [second], *_ = ids
            sent: list[set[str]] = []
            since = (timezone.now() - timedelta(minutes=2)).strftime("%Y-%m-%dT%H:%M")
            for path, form in (
                (f"{LIST}{first}/redeliver/", {}),
                (f"/admin/orders/webhookendpoint/{endpoint.id}/redeliver/", {"since": since}),
            ):
                shop.received.clear()
                support.do(path, **form)
                send_due()
                sent.append({received.headers["webhook-id"] for received in shop.received})
            shop.received.clear()
            page = support.client.post(
                f"{LIST}redeliver/?merchant={acme.id}", {"chosen": [first, second]}, follow=True
            )
            send_due()

        assert [len(ids_sent) for ids_sent in sent] == [1, len(ids)]
        assert "Events queued to be resent: 2." in page.text
        assert f'value="{acme.id}"' in page.text
        assert len(shop.received) == 2

    def test_who_may_not_are_offered_no_choice(
        self, acme: Shop, auditor: Person, support: Person
    ) -> None:
        with receiver() as shop:
            endpoint = told(acme, shop.url)
        delivery = WebhookDelivery.objects.filter(endpoint=endpoint)[0]

        response = auditor.client.post(f"{LIST}redeliver/", {"chosen": [delivery.id]})

        assert response.status_code == 403
        assert re.search(r'type="checkbox" name="chosen"', support.see(LIST))
        assert not re.search(r'type="checkbox" name="chosen"', auditor.see(LIST))
