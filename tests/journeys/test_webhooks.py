"""A manager creates a webhook endpoint and debugs a failed delivery."""

from __future__ import annotations

import pytest
from standardwebhooks import Webhook

from tests.journeys.browser import Visitor
from tests.orders.webhooks.receivers import receiver


class TestAManager:
    @pytest.mark.extended
    def test_resends_a_test_event_until_it_is_delivered(self, manager: Visitor) -> None:
        with receiver(status=500, body=b"unknown type") as shop:
            manager.go("/orders/webhooks")
            manager.fill("URL", shop.url)
            manager.press("Create the endpoint")
            secret = manager.page.locator(".secret").inner_text()
            manager.follow("I have copied it")
            manager.press("Send test event")
            manager.see("Failed: 500")
            manager.see("unknown type")
            shop.status = 200
            manager.press("Resend")
            manager.see("Delivered: 200")

        first, second = shop.received
        assert first.headers["webhook-id"] == second.headers["webhook-id"]
        event = Webhook(secret).verify(second.body, second.headers)
        assert event["type"] == "webhook.test"
