"""Mandates, cards, beneficiaries and payouts reach a real endpoint as the schemas describe them."""

from html import unescape

import pytest
from standardwebhooks import Webhook

from orders.api.openapi.webhook_payloads import payload
from orders.core.events import FOR_MERCHANTS
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.protocols.described import validate
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import change_mandate
from tests.support.spending.payouts import connect, new_payee, post_beneficiary

pytestmark = pytest.mark.slow


@pytest.fixture
def server(alone, settings):
    settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = True
    with receiver() as server:
        yield server


def subscribe(shop, server, *events):
    path, body = f"/merchants/{shop.id}/webhook-endpoints", {"url": server.url, "events": events}
    return shop.call("POST", path, body, role="merchant").json()


def delivered(server, endpoint):
    """Send the due webhooks, and return the verified events in sequence order."""
    while send_due():
        pass
    webhook = Webhook(endpoint["secret"])
    events = [webhook.verify(request.body, request.headers) for request in server.received]
    for event in events:
        validate(event, payload(event["type"]), name=event["type"])
    return sorted(events, key=lambda event: event["data"]["sequence"])


def statuses(events, name):
    return [event["data"]["status"] for event in events if event["type"] == f"sync.{name}.updated"]


@pytest.mark.extended
def test_delivers_every_change_and_lists_the_same_events(server, acme):
    endpoint, payee = subscribe(acme, server), new_payee(acme)
    connect(acme).fault("drop_after", kind="payout")
    assert [payee.pay(key="invoice-1").status for _ in range(2)] == [202, 200]
    new_card(acme, payee.mandate).post("close")
    for action in ("suspend", "resume", "revoke"):
        change_mandate(acme, payee.mandate, action)

    events = delivered(server, endpoint)

    assert statuses(events, "mandate") == ["active", "suspended", "active", "revoked"]
    assert statuses(events, "beneficiary") == ["active"]
    assert statuses(events, "payout") == ["pending", "indeterminate", "paid"]
    card_statuses = list(dict.fromkeys(statuses(events, "card")))
    assert card_statuses == ["pending", "active", "close_pending", "closed"]
    (unknown,) = (event["data"] for event in events if event["type"].endswith("indeterminate"))
    assert (unknown["checkout_session_id"], unknown["mandate_id"]) == (None, payee.mandate)
    assert {event["data"]["order_sequence"] for event in events} == {None}
    listed = acme.get("{m}/events?limit=100").json()["data"]
    assert [event["data"] for event in listed] == [event["data"] for event in events]


def test_delivers_only_the_subscribed_type_and_no_onboarding_link(server, acme):
    endpoint = subscribe(acme, server, "sync.beneficiary.updated")
    link = post_beneficiary(acme, return_url="https://shop.example/").json()["onboarding_url"]
    new_card(acme)

    events = delivered(server, endpoint)

    assert [event["data"]["status"] for event in events] == ["pending", "onboarding"]
    assert link not in str(events)


@pytest.mark.extended
def test_pages_offer_every_type_and_show_a_delivery(server, acme):
    endpoint, manager = subscribe(acme, server, "sync.card.updated"), member_of(acme, "manager")
    card = new_card(acme)
    delivered(server, endpoint)
    delivery = acme.get("{m}/webhook-deliveries").json()["data"][0]

    form = manager.see("/orders/webhooks")

    assert [name for name in FOR_MERCHANTS if f'value="{name}"' not in form] == []
    assert "sync.card.updated" in manager.see(f"/orders/webhooks/{endpoint['id']}")
    assert f'"id": "{card.id}"' in unescape(manager.see(f"/orders/webhooks/{delivery['id']}"))
