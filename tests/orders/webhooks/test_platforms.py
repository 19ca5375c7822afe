"""Order webhooks to UCP and ACP platforms, delivered to receivers on loopback."""

import hmac
import io
import json
import re
import sys
import uuid
from base64 import b64decode, b64encode, urlsafe_b64decode
from datetime import timedelta
from functools import partial
from hashlib import sha256

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256
from django.conf import settings
from django.core.management import CommandError, call_command
from django.db import connection
from django.db.models.functions import Now
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.utils import timezone
from standardwebhooks.webhooks import EmptyWebhookSecretError

from orders.api.protocols import caches
from orders.errors import Invalid
from orders.merchants.merchants import revoke_api_key
from orders.models import ApiKey, CheckoutSession, WebhookDelivery, WebhookEndpoint
from orders.platforms.registration import remove_platform, set_platform
from orders.webhooks import platform_endpoints, webhook_endpoints
from orders.webhooks.platform_endpoints import Subscription, subscribe
from orders.webhooks.publish import publish_events
from orders.webhooks.signature import signed_headers
from tests.orders.api.rest.test_webhooks import register_endpoint, webhook_request
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import let_time_pass, send_due
from tests.protocols.acp import Acp
from tests.protocols.ucp import Ucp, profile
from tests.support.database.threads import at_once
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

SECRET = "a secret that both sides know"


@pytest.fixture(autouse=True)
def _catalogue_and_public_url(acme, monkeypatch):
    add_product(acme, stock=100)
    monkeypatch.setattr(settings, "SARVEX_URL", "https://sarvex.example")
    monkeypatch.setattr(settings, "SARVEX_DEFAULT_MERCHANT", acme.id)


@pytest.fixture
def platform():
    with receiver() as listening:
        yield listening


def register(shop, url, *, secret=SECRET, agent=""):
    agent = agent or ApiKey.agent_names(shop.id)[0]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", io.StringIO(secret))
        call_command("set_acp_webhook", shop.id, agent, url, stdout=io.StringIO())
    return WebhookEndpoint.objects.get(merchant=shop.id, platform="ACP", deleted_at=None)


def buy(client):
    return client.complete(client.open()).json()["order"]["id"]


def events(platform):
    """Return the type, order id and status of each ACP webhook."""
    bodies = [json.loads(received.body) for received in platform.received]
    return [(body["type"], body["data"]["id"], body["data"]["status"]) for body in bodies]


def verify_es256(received, jwks):
    """Verify an RFC 9421 signature without the signing library; return the covered components."""
    parameters = received.headers["signature-input"].removeprefix("sig1=")
    names = re.findall(r'"([^"]+)"', parameters.partition(")")[0])
    path, _, query = received.path.partition("?")
    values = received.headers | {"@method": "POST", "@path": path, "@query": f"?{query}"}
    values["@authority"] = received.headers["host"]
    base = "".join(f'"{name}": {values[name]}\n' for name in names)
    [jwk] = [jwk for jwk in jwks if f'keyid="{jwk["kid"]}"' in parameters]
    x, y = (int.from_bytes(urlsafe_b64decode(jwk[name] + "=")) for name in "xy")
    raw = b64decode(received.headers["signature"].split(":")[1])
    ec.EllipticCurvePublicNumbers(x, y, ec.SECP256R1()).public_key().verify(
        encode_dss_signature(int.from_bytes(raw[:32]), int.from_bytes(raw[32:])),
        f'{base}"@signature-params": {parameters}'.encode(),
        ec.ECDSA(SHA256()),
    )
    digest = b64encode(sha256(received.body).digest()).decode()
    assert received.headers["content-digest"] == f"sha-256=:{digest}:"
    return set(names)


class TestUcp:
    @pytest.mark.extended
    @pytest.mark.parametrize("version", ["2026-08-25", "2026-04-08"])
    def test_sends_the_signed_order_and_repeats_it_after_a_failure(self, acme, platform, version):
        ucp = Ucp.of(acme, profile(version, webhook_url=platform.url))
        order_id, platform.status = buy(ucp), 500
        order = ucp.order(order_id).json()
        send_due()
        endpoint = WebhookEndpoint.objects.get(merchant=acme.id)
        endpoint.deliveries.update(due_at=Now() + timedelta(hours=1))
        acme.ship_anyway(order_id, {"carrier": "UPS", "tracking_number": "1Z9"})
        platform.status = 200
        send_due()
        assert len(platform.received) == 1  # the update waits for the creation

        let_time_pass(endpoint, 3600)
        send_due()

        failed, retry, update = platform.received
        assert (retry.body, json.loads(retry.body)) == (failed.body, order)
        assert order["ucp"]["version"] == version
        assert json.loads(update.body) == ucp.order(order_id).json() != order
        for name in ("webhook-id", "idempotency-key", "webhook-timestamp"):
            assert retry.headers[name] == failed.headers[name]
        assert uuid.UUID(update.headers["webhook-id"]) != uuid.UUID(retry.headers["webhook-id"])
        profile_url = re.fullmatch('profile="(.+)"', update.headers["ucp-agent"])[1]
        jwks = Client().get(profile_url).json()["keys"]
        for received in platform.received:
            assert verify_es256(received, jwks) == {
                *("@method", "@authority", "@path", "@query", "content-digest", "content-type"),
                *("ucp-agent", "idempotency-key", "webhook-id", "webhook-timestamp"),
            }

    def test_follows_a_new_url_but_stays_disabled_by_the_merchant(self, acme, platform):
        ucp = Ucp.of(acme, profile(webhook_url=platform.url))
        platform.status = 410

        def move_to(url):
            Ucp.of(acme, profile(webhook_url=url), url=ucp.profile_url)
            caches.clear_all()
            buy(ucp)
            send_due()
            return WebhookEndpoint.objects.get(merchant=acme.id)

        assert move_to(platform.url).disabled_reason == "gone"
        assert not WebhookEndpoint.disabled_by_failures().filter(
            merchant=acme.id
        )  # so no alert is raised
        platform.status = 200
        endpoint = move_to(f"{platform.url}2")
        webhook_request(acme, f"webhook-endpoints/{endpoint.id}/disable")

        assert move_to(f"{platform.url}3").disabled_reason == "merchant"
        assert [received.path[-2:] for received in platform.received] == ["=1", "12", "12"]

    @pytest.mark.parametrize("url", ["ftp://127.0.0.1/", "http://127.0.0.1/\0", ["a list"]])
    def test_completes_a_purchase_despite_a_refused_url(self, acme, url, monkeypatch):
        ucp = Ucp.of(acme)
        monkeypatch.setattr(
            "orders.api.ucp.callers.platform_profile", lambda *_, **__: profile(webhook_url=url)
        )

        assert buy(ucp)
        assert not WebhookEndpoint.objects.filter(merchant=acme.id).exists()

    def test_needs_no_query_for_a_known_platform(self, acme, platform, monkeypatch):
        monkeypatch.setattr(caches, "monotonic", lambda: 1.0)
        ucp = Ucp.of(acme, profile(webhook_url=platform.url))
        buy(ucp)
        calls = []
        monkeypatch.setattr(platform_endpoints, "subscribe", lambda *_, **__: calls.append(1))

        assert buy(ucp)
        assert not calls

    def test_subscribes_once_and_within_the_agents_own_limit(self, acme, platform, monkeypatch):
        monkeypatch.setattr(platform_endpoints, "MAX_PER_ACTOR", 1)
        monkeypatch.setattr(webhook_endpoints, "MAX_ENDPOINTS", 1)

        def subscribe_as(label):
            subscription = Subscription(
                merchant_id=acme.id, actor="agent:a", platform=label, url=platform.url, format="ucp"
            )
            return subscribe(subscription, actor="agent:a", now=timezone.now()).id

        assert len(set(at_once(*[partial(subscribe_as, "UCP a")] * 4))) == 1
        with pytest.raises(Invalid, match="at most 1"):
            subscribe_as("UCP b")
        assert register_endpoint(acme, url=platform.url)["platform"] is None


class TestAcp:
    @pytest.mark.extended
    def test_sends_only_the_platforms_orders_and_visible_changes(self, acme, platform, stripe):
        endpoint = register(acme, platform.url, secret=f"\ufeff{SECRET}\r\n")
        order_id = buy(Acp(acme))
        buy(Acp(acme, acme.another_key("agent", "other")))
        buy(Ucp.of(acme))
        acme.bought()
        send_due()
        stripe.early_fraud_warning(acme.order(order_id)["payment"]["reference"])
        acme.catch_up()
        send_due()
        acme.order_action(order_id, "refund")
        send_due()

        assert events(platform) == [
            ("order_create", order_id, "confirmed"),
            ("order_update", order_id, "canceled"),
        ]
        skipped = [delivery.was_skipped for delivery in endpoint.deliveries.order_by("event")]
        assert skipped == [False, True, False]
        for received in platform.received:
            seconds, mac = re.findall(r"=(\w+)", received.headers["merchant-signature"])
            signed = f"{seconds}.".encode() + received.body
            assert mac == hmac.new(SECRET.encode(), signed, sha256).hexdigest()

    def test_never_resends_an_older_state(self, acme, platform):
        endpoint = register(acme, platform.url)
        order_id = buy(Acp(acme))
        send_due()
        resend = f"webhook-deliveries/{endpoint.deliveries.get().id}/redeliver"
        webhook_request(acme, resend)
        send_due()
        acme.ship_anyway(order_id)
        send_due()

        webhook_request(acme, resend)
        send_due()

        statuses = [status for *_, status in events(platform)]
        assert statuses == ["confirmed", "confirmed", "shipped", "shipped"]
        ids = [received.headers["request-id"] for received in platform.received]
        assert [ids.index(request_id) for request_id in ids] == [0, 0, 2, 3]

    def test_catches_up_with_orders_from_before_the_endpoint(self, acme, platform):
        order_id = buy(Acp(acme))
        acme.ship_anyway(order_id)
        acme.bought()
        with CaptureQueriesContext(connection) as queries:
            publish_events()
        assert not [query for query in queries if "idempotencyrecord" in query["sql"]]
        path = f"webhook-endpoints/{register(acme, platform.url).id}"

        response = webhook_request(acme, f"{path}/redeliver", {"since": "2020-01-01T00:00:00Z"})
        send_due()

        assert response.json()["redelivered"] == 2
        assert events(platform) == [("order_create", order_id, "shipped")]
        assert [
            webhook_request(acme, f"{path}/{action}").status for action in ("test", "rotate-secret")
        ] == [400] * 2

    def test_logs_why_an_order_is_not_sent_and_sends_the_others(self, acme, platform, monkeypatch):
        endpoint, acp = register(acme, platform.url), Acp(acme)
        poisoned, healthy = buy(acp), buy(acp)
        load = CheckoutSession.from_db.__func__
        checkout_id = acme.order(poisoned)["checkout_session_id"]

        def corrupt(cls, *args, **options):
            checkout = load(cls, *args, **options)
            if checkout.id == checkout_id:
                checkout.pricing = {}
            return checkout

        monkeypatch.setattr(CheckoutSession, "from_db", classmethod(corrupt))
        with monkeypatch.context() as patch:
            patch.setattr(settings, "SARVEX_URL", "")
            send_due()
        for _ in range(2):
            let_time_pass(endpoint, 10)
            send_due()

        assert events(platform) == [("order_create", healthy, "confirmed")]
        first, *_, last = WebhookDelivery.objects.get(order_id=poisoned).log.all()
        assert "needs SARVEX_URL" in first.error
        assert "could not build" in last.error

    def test_cannot_be_sent_the_merchants_event_by_an_earlier_release(self, acme, platform):
        endpoint = register(acme, platform.url)
        buy(Acp(acme))
        send_due()

        with pytest.raises(EmptyWebhookSecretError):
            signed_headers(endpoint.deliveries.get(), now=timezone.now(), traceparent="")

    def test_refuses_a_bad_registration(self, acme, platform):
        for arguments, problem in [
            ({"url": platform.url, "secret": ""}, "secret: Must be 16"),
            ({"url": platform.url, "secret": f"{SECRET}\n{SECRET}"}, "one line"),
            ({"url": platform.url, "agent": "nobody"}, "no agent API key"),
            ({"url": "ftp://127.0.0.1/"}, "url: Must start with https"),
        ]:
            with pytest.raises(CommandError, match=problem):
                register(acme, **arguments)
        assert not WebhookEndpoint.objects.filter(merchant=acme.id).exists()


def test_the_delivery_page_does_not_show_the_platforms_link(acme, platform):
    endpoint = register(acme, platform.url)
    buy(Acp(acme))
    send_due()
    link = json.loads(platform.received[0].body)["data"]["permalink_url"]
    path, _, secret = link.partition("_secret_")

    page = member_of(acme, "viewer").see(
        f"/orders/webhooks/{endpoint.deliveries.earliest('id').id}"
    )

    assert path in page
    assert secret not in page


class TestAPlatformWithoutAccess:
    @pytest.fixture(params=["ucp", "acp"])
    def client(self, request, acme, platform):
        if request.param == "ucp":
            return Ucp.of(acme, profile(webhook_url=platform.url))
        register(acme, platform.url)
        return Acp(acme)

    def key(self, shop):
        return ApiKey.objects.filter(merchant=shop.id, role="agent").earliest("id")

    def revoke(self, shop):
        revoke_api_key(prefix=self.key(shop).prefix, actor="staff:test", now=timezone.now())

    def change(self, shop, action, **arguments):
        name, now = self.key(shop).name, timezone.now()
        action(merchant_id=shop.id, name=name, actor="staff:test", now=now, **arguments)

    @pytest.mark.extended
    def test_gets_no_queued_or_later_webhook_until_it_has_a_key(self, acme, platform, client):
        order_id = buy(client)
        publish_events()

        self.revoke(acme)
        acme.ship_anyway(order_id, {"carrier": "UPS", "tracking_number": "1Z9"})
        send_due()

        assert platform.received == []
        acme.another_key("agent", self.key(acme).name)
        let_time_pass(WebhookEndpoint.objects.get(merchant=acme.id), 3600)
        send_due()
        assert b"1Z9" in platform.received[0].body

    def test_gets_none_once_it_is_disabled(self, acme, platform, client):
        buy(client)

        self.change(acme, set_platform, changes={"is_enabled": False})
        send_due()

        assert platform.received == []

    @pytest.mark.extended
    def test_gets_them_while_it_can_sign_instead(self, acme, platform, client):
        order_id = buy(client)
        signs = {"authentication": "signature", "profile_url": "https://platform.example/profile"}
        self.change(acme, set_platform, changes=signs)
        self.revoke(acme)
        send_due()
        assert len(platform.received) == 1

        self.change(acme, remove_platform)
        acme.ship_anyway(order_id, {"carrier": "UPS", "tracking_number": "1Z9"})
        send_due()

        assert len(platform.received) == 1
