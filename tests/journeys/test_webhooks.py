"""A manager gives a shop its webhooks, and finds out why it does not take them."""

from __future__ import annotations

from standardwebhooks import Webhook

from tests.journeys.browser import Visitor
from tests.orders.webhooks.receivers import receiver


class TestAManager:
    def test_tries_a_new_endpoint_until_the_shop_takes_an_event(self, manager: Visitor) -> None:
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
