"""Staff inspect and manage merchants' webhooks, without seeing secrets."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import Merchant, WebhookDelivery, WebhookEndpoint
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser

pytestmark = pytest.mark.usefixtures("alone")
LIST = "/admin/orders/webhookdelivery/"


def endpoint_with_deliveries(shop: Shop, url: str) -> WebhookEndpoint:
    """Create an endpoint, and send it the events of one purchase."""
    endpoint = an_endpoint(merchant=Merchant.objects.get(id=shop.id), url=url)
    order_id = shop.bought()
    shop.order_action(order_id, "ship")
    send_due()
    return endpoint


class TestStaff:
    def test_see_a_delivery_without_secret_and_signature(
        self, acme: Shop, support: SignedInUser
    ) -> None:
        with receiver(status=503, body=b"down for a moment") as shop:
            endpoint = endpoint_with_deliveries(acme, shop.url)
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

    @pytest.mark.extended
    def test_disable_and_enable_an_endpoint(self, acme: Shop, support: SignedInUser) -> None:
        with receiver() as shop:
            endpoint = endpoint_with_deliveries(acme, shop.url)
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
        entries = acme.mutations(mutation_type="disable_webhook_endpoint")
        assert [entry["actor"] for entry in entries] == [support.actor]
        assert entries[0]["handler_response"]["reason"] == "staff"

    @pytest.mark.extended
    def test_see_automatically_disabled_endpoints_on_the_home_page(
        self, acme: Shop, support: SignedInUser
    ) -> None:
        merchant, now = Merchant.objects.get(id=acme.id), timezone.now()
        an_endpoint(merchant=merchant, disabled_at=now, disabled_reason="merchant")
        warning = "Webhook endpoints disabled after failures"
        before = support.see("/admin/")
        gone = an_endpoint(merchant=merchant, disabled_at=now, disabled_reason="gone")
        after = support.see("/admin/")
        WebhookEndpoint.objects.filter(id=gone.id).update(deleted_at=now)

        assert warning not in before
        assert f"{warning}: 1<" in after
        assert warning not in support.see("/admin/")

    def test_resend_one_selected_or_all_recent_events(
        self, acme: Shop, support: SignedInUser
    ) -> None:
        with receiver() as shop:
            endpoint = endpoint_with_deliveries(acme, shop.url)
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

    def test_cannot_resend_without_permission(
        self, acme: Shop, auditor: SignedInUser, support: SignedInUser
    ) -> None:
        with receiver() as shop:
            endpoint = endpoint_with_deliveries(acme, shop.url)
        delivery = WebhookDelivery.objects.filter(endpoint=endpoint)[0]

        response = auditor.client.post(f"{LIST}redeliver/", {"chosen": [delivery.id]})

        assert response.status_code == 403
        assert re.search(r'type="checkbox" name="chosen"', support.see(LIST))
        assert not re.search(r'type="checkbox" name="chosen"', auditor.see(LIST))
