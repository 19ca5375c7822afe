"""A manager sends an ACP platform its orders, and reads the log."""

import pytest
from django.conf import settings
from django.db.models.functions import Now

from orders.models import WebhookDelivery
from orders.webhooks.claims import LEASE
from orders.webhooks.publish import publish_events
from orders.webhooks.send import send
from tests.journeys.browser import DESKTOP, PHONE
from tests.orders.webhooks.receivers import receiver
from tests.protocols.acp import Acp
from tests.support.shops.stores import add_product


def examine(visitor):
    for size in (PHONE, DESKTOP):
        visitor.page.set_viewport_size(size)
        visitor.examine()


@pytest.mark.extended
def test_registers_a_platform_and_sees_its_order(acme, manager, monkeypatch):
    monkeypatch.setattr(settings, "SARVEX_URL", "https://sarvex.example")
    add_product(acme)
    with receiver() as platform:
        manager.go("/orders/webhooks")
        manager.fill("Platform URL", platform.url)
        manager.fill("Shared secret", "short")
        manager.press("Save")
        manager.see("Must be 16 to 500 printable characters")
        manager.fill("Shared secret", "a secret that both sides know")
        manager.press("Save")
        manager.see("It receives only the orders placed by")
        acp = Acp(acme)
        order_id = acp.complete(acp.open()).json()["order"]["id"]
        while publish_events():
            pass
        deliveries = WebhookDelivery.objects.filter(order_id=order_id)
        deliveries.update(attempts=1, lease_until=Now() + LEASE)  # other tests' are not sent
        send(deliveries.get())

    manager.page.reload()
    examine(manager)
    manager.follow("sync.order.created")
    manager.see("order_create")
    examine(manager)
    manager.follow("Webhooks")
    manager.see("via ACP")
    examine(manager)
