"""Access control and error pages of the merchant UI."""

from __future__ import annotations

import os
import re
import secrets
import sys
from collections.abc import Callable
from functools import partial
from threading import get_native_id
from typing import Any
from uuid import UUID

import pytest
from django.contrib.auth.hashers import PBKDF2PasswordHasher, make_password
from django.contrib.auth.models import User
from django.db import OperationalError
from django.test import Client
from django.urls import URLPattern

from audit.models import MutationAttempt
from orders.models import (
    ApiKey,
    ClientPublicKey,
    Member,
    Merchant,
    Operation,
    Order,
    OrderRequest,
    Platform,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.pages import urls
from orders.pages.agents.urls import AGENTS
from orders.pages.store.urls import STORE
from orders.ui.sign_in.hashing import PRIORITY
from orders.ui.spending.urls import SPENDING
from tests.orders.models.webhooks import a_delivery, a_merchant_event, a_stream
from tests.support.buyers.order_requests import requested
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of

# Authentication routes, which need no merchant membership.
OPEN = {"sign-in", "second-step", "second-factor", "sign-out"}
OPEN |= {"invitation", "forgot-password", "new-password"}
OPEN |= {"woocommerce-callback", "woocommerce-return"}
POST_ONLY = {
    "export",
    "follow-up",
    "cancel-link",
    "create-key",
    "add-public-key",
    "invite-member",
    "invitations",
    "test-purchase",
    "skip-step",
    "check-profile",
    "time-zone",
    "receipt-settings",
    "email-settings",
    "repeat-settings",
    "confirmations",
    "onboarding-link",
    "check-beneficiary",
    "create-webhook",
    "register-platform-webhook",
    "test-webhook",
    "enable-webhook",
    "disable-webhook",
    "send-webhook-again",
}
# Forms that every role can submit for its own use.
SELF_SERVICE = {"password", "email", "exports", "purchase-views", "purchase-view"}
ORDER_ACTIONS = {"refund", "capture", "void", "confirm", "ship", "shipping"}
ORDER_ACTIONS |= {"parcel-delivered", "parcel-tracking", "parcel-resend"}
SHIPPERS = (ORDER_ACTIONS - {"refund", "void"}) | {"ship-many", "shipment", "comments", "follow-up"}
SHIPPERS |= {"restock", "restore"}
# Routes that viewers cannot use.
MANAGERS = (POST_ONLY - {"export"}) | {
    "comments",
    "ship-many",
    "shipment",
    "confirm-repeat",
    "receipt",
    "paid-another-way",
    "store-refund",
    "store-refund-paid",
    "store-refund-mistake",
    "refund-all",
    "restock",
    "restore",
    "store-payment",
    "waive-refund",
    "capture-items",
    "assign",
    "cancel-order",
    "cancel-payment",
    "check-payment",
    "resolve-payment",
    "accept-order-request",
    "decline-order-request",
    "approve-return",
    "erase-customer",
    "payment_link",
    *(route.name for route in AGENTS),
    "connect-provider",
    "disable-provider",
    "enable-provider",
    "connect-store",
    "shop-details",
    "change-role",
    "remove-member",
    "revoke-key",
    "revoke-public-key",
    "allow-unsigned",
    "require-mandate",
    "waive-mandate",
    *ORDER_ACTIONS,
    "rotate-webhook",
    "delete-webhook",
    "send-webhooks-again",
}


def page_paths(shop: Shop, order_id: str) -> dict[str, str]:
    """Return a path for every route, keyed by route name."""
    prefix = "_".join(shop.keys["agent"].split("_")[:3])
    webhook = a_webhook(shop)
    charge = Operation.objects.filter(order=order_id).first()
    request = charge and OrderRequest.objects.filter(order=order_id).first()
    parameters = {
        "<order-id:order_id>": order_id,
        "<slug:merchant_id>": shop.id,
        "<purchase-id:purchase_id>": order_id,
        "<key-prefix:prefix>": prefix,
        "<endpoint-id:endpoint_id>": webhook.endpoint_id,
        "<delivery-id:delivery_id>": webhook.id,
        "<checkout-id:checkout_id>": _checkout_of(order_id),
        "<checkout-id:other_id>": _checkout_of(order_id),
        "<comment-id:comment_id>": f"com_{'0' * 32}",
        "<int:view_id>": "0",
        "<int:position>": "1",
        "<request-id:request_id>": request.id if request else f"orq_{'0' * 32}",
        "<operation-id:operation_id>": charge.id if charge else f"op_{'0' * 32}",
        "<int:public_key_id>": str(_public_key(shop).id),
        "<int:member_id>": str(
            Member.objects.get(user__username=member_of(shop, "viewer").username).id
        ),
        "<int:platform_id>": str(
            Platform.objects.get_or_create(merchant_id=shop.id, name="a")[0].id
        ),
        "<slug:handler>": "stripe",
        "<slug:kind>": "woocommerce",
        "<uuid:import_id>": str(UUID(int=0)),
        "<product-id:entry_id>": "0",
        "<entry-id:entry_id>": f"shp_{'0' * 32}",
        "<uuid:intent>": str(UUID(int=0)),
    }
    paths = {}
    for pattern in urls.urlpatterns:
        assert isinstance(pattern, URLPattern)
        path = str(pattern.pattern)
        for name, value in parameters.items():
            path = path.replace(name, value)
        path = re.sub(r"<(mnd|mut|crd|ben|pyt|ci|con)-id:\w+>", rf"\g<1>_{'0' * 32}", path)
        assert "<" not in path
        paths[str(pattern.name)] = f"/orders/{path}"
    return paths


def _public_key(shop: Shop) -> ClientPublicKey:
    fields = {"role": "agent", "name": "default", "key_id": "k1", "jwk": {"crv": "Ed25519"}}
    return ClientPublicKey.objects.get_or_create(merchant_id=shop.id, **fields)[0]


def _checkout_of(order_id: str) -> str:
    order = Order.objects.filter(id=order_id).first()
    return order.checkout_id if order else f"cs_{'0' * 32}"


def a_webhook(shop: Shop) -> WebhookDelivery:
    """Get or create a webhook delivery for the merchant."""
    merchant = Merchant.objects.get(id=shop.id)
    delivery = WebhookDelivery.objects.filter(merchant=merchant).first()
    return delivery or a_delivery(
        event=a_merchant_event(merchant=a_stream(merchant=merchant).merchant)
    )


class TestPasswords:
    def test_are_hashed_on_one_low_priority_thread(self, monkeypatch: pytest.MonkeyPatch) -> None:
        threads, encode = [], PBKDF2PasswordHasher.encode

        def record_thread(*args: Any) -> str:
            threads.append((get_native_id(), os.getpriority(os.PRIO_PROCESS, get_native_id())))
            return encode(*args)

        monkeypatch.setattr(PBKDF2PasswordHasher, "encode", record_thread)
        at_once(*[partial(make_password, "a long password")] * 4)

        assert len(threads) == 4
        [(thread, priority)] = set(threads)
        assert thread != get_native_id()
        if sys.platform == "linux":
            assert priority >= PRIORITY


class TestEveryPage:
    def test_redirects_anonymous_users_to_sign_in(self, acme: Shop) -> None:
        for name, url in page_paths(acme, "a" * 24).items():
            method = "post" if name in POST_ONLY else "get"
            response = getattr(Client(), method)(url)
            if name not in OPEN:
                assert response.status_code == 302, name
                assert response.headers["Location"].startswith("/orders/sign-in?next=/orders/"), (
                    name
                )

    def test_rejects_users_without_a_merchant(self, acme: Shop) -> None:
        client = Client()
        client.force_login(User.objects.create(username=f"nobody-{secrets.token_hex(4)}"))
        for name, url in page_paths(acme, "a" * 24).items():
            response = client.post(url) if name in POST_ONLY else client.get(url)
            if name not in OPEN:
                assert response.status_code == 403, name
                assert b"No merchant account" in response.content

    @pytest.mark.extended("viewer")
    @pytest.mark.parametrize("role", ["viewer", "shipper"])
    def test_enforces_roles(self, acme, stripe, role):
        order_id = acme.bought()
        acme.order_action(order_id, "ship", {"line_items": [{"index": 0, "quantity": 1}]})
        requested(acme, order_id)
        client, pages = member_of(acme, role).client, page_paths(acme, order_id)
        for name in SHIPPERS if role == "shipper" else ():
            assert client.post(pages.pop(name)).status_code != 403, name
        before = state_of(acme)
        for name, url in pages.items():
            if name in {*OPEN, "export", "month-end"}:  # viewers may download, which is audited
                continue
            if name in {name for _, name, _ in SPENDING}:  # see ui/spending/test_access.py
                continue
            if name in {"retry-sync", *(name for _, name, _ in STORE)}:  # see store/test_access.py
                continue
            response = client.post(url, {"amount": "35.00", "role": "merchant", "intent": "b" * 32})
            if name in MANAGERS:
                assert response.status_code == 403, name
                error = b"Only (shippers and )?managers can do this"
                assert re.search(error, response.content), name
            elif name not in SELF_SERVICE:
                assert response.status_code == 405, name
        assert state_of(acme) == before
        assert stripe.summary(acme.account).refunds == 0

    def test_hides_other_merchants_data(self, acme: Shop, rival: Shop) -> None:
        order_id = acme.bought(buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})
        rival_client = member_of(rival, "manager").client
        for name, url in page_paths(acme, order_id).items():
            response = rival_client.post(url) if name in POST_ONLY else rival_client.get(url)
            if re.search(
                "<(order|purchase|checkout|operation|endpoint|delivery)-id|<key"
                "|:(member|platform|merchant)_id",
                pattern_of(name),
            ):
                assert response.status_code == 404, name
        senders: dict[str, Callable[[str], Any]] = {
            "": rival_client.get,
            "export": rival_client.post,
            "what-happened": rival_client.get,
        }
        responses = [
            send(f"/orders/{path}?q={text}")
            for path, send in senders.items()
            for text in (order_id, "asa@example.com", "lindqvist", "35.00")
        ]
        for response in responses:
            content = b"".join(response) if response.streaming else response.content
            assert b"Lindqvist" not in content.replace(b"lindqvist", b"")
            assert b"pi_" not in content

    def test_safe_methods_change_nothing_and_return_no_cacheable_page_or_inline_code(
        self, acme, stripe, manager
    ):
        pages = page_paths(acme, acme.bought())
        responses = {"export": manager.get(pages.pop("export"))}  # a download adds an audit entry
        before = state_of(acme)
        for name, url in pages.items():
            responses[name] = manager.get(url)
            manager.head(url)
            manager.options(url)

        assert state_of(acme) == before
        assert stripe.summary(acme.account).refunds == 0
        for name, response in responses.items():
            if response.status_code not in (302, 405):
                assert "no-store" in response.headers["Cache-Control"], name
            if response.headers.get("Content-Type", "").startswith("text/html"):
                page = response.content.decode()
                assert "<script" not in page.replace('<script src="/static/', ""), name
                assert " style=" not in page, name
                assert "<style" not in page, name
                assert not re.search(r"\son[a-z]+=", page), name

    def test_requires_a_csrf_token(self, acme: Shop) -> None:
        client = member_of(acme, "manager").client
        strict = Client(enforce_csrf_checks=True)
        strict.cookies = client.cookies
        response = strict.post("/orders/keys/new", {"role": "merchant", "intent": "c" * 32})
        assert response.status_code == 403
        assert b"This form has expired" in response.content


def pattern_of(name: str) -> str:
    """Return the route of a page."""
    [route] = [pattern for pattern in urls.urlpatterns if pattern.name == name]
    return str(route.pattern)


def state_of(shop: Shop) -> Any:
    """Return a snapshot of the merchant's data, to detect writes."""
    return (
        list(Order.objects.filter(merchant_id=shop.id).order_by("id").values()),
        list(ApiKey.objects.filter(merchant_id=shop.id).order_by("id").values("id", "revoked_at")),
        list(Merchant.objects.filter(id=shop.id).values()),
        list(WebhookEndpoint.objects.filter(merchant=shop.id).values()),
        list(WebhookDelivery.objects.filter(merchant=shop.id).values()),
        MutationAttempt.objects.filter(merchant_id=shop.id).count(),
    )


class TestTheRoot:
    BROWSER = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

    def test_offers_browsers_both_sign_in_pages(self) -> None:
        response = Client().get("/", headers={"Accept": self.BROWSER}, follow=True)

        assert b"Sign in to Sarvex" in response.content
        assert b'<a href="/admin/">back office</a>' in response.content

    @pytest.mark.parametrize("accept", ["*/*", "application/json", ""])
    def test_returns_404_to_api_clients(self, accept: str) -> None:
        response = Client().get("/", headers={"Accept": accept})

        assert (response.status_code, response.json()["code"]) == (404, "not_found")


class TestSigningOut:
    @pytest.mark.parametrize("url", ["/orders/sign-out", "/admin/logout/"])
    def test_is_confirmed_on_the_sign_in_page(self, manager: Client, url: str) -> None:
        response = manager.post(url, follow=True)

        assert b"You are signed out." in response.content
        assert b"Sign in to" in response.content


class TestAnError:
    @pytest.mark.parametrize("url", ["/orders/none", "/orders/" + "0" * 23, "/orders/keys/x"])
    def test_is_html_in_the_ui(self, manager: Client, url: str) -> None:
        response = manager.get(url)
        assert (response.status_code, response.headers["Content-Type"]) == (
            404,
            "text/html; charset=utf-8",
        )
        assert b"Page not found" in response.content
        assert b"check that it is complete, or search for the buyer" in response.content
        assert response.headers["Request-Id"].encode() in response.content

    def test_is_a_problem_document_outside_the_ui(self) -> None:
        response = Client().get("/order/none")
        assert response.headers["Content-Type"] == "application/problem+json"

    @pytest.mark.extended
    def test_invalid_cursor_returns_400(self, manager: Client) -> None:
        for cursor in ("x", "AAAA", "MjAyNi0xMi0wMSBh", "%00", "\u0000"):
            response = manager.get("/orders/", {"after": cursor})
            assert response.status_code == 400
            assert b"Invalid request" in response.content

    @pytest.mark.parametrize(
        ("error", "status", "message"),
        [
            (OperationalError("gone"), 503, b"The database is unavailable"),
            (ZeroDivisionError(), 500, b"Something went wrong on our side"),
        ],
    )
    def test_server_error_shows_a_message_without_internals(
        self,
        manager: Client,
        monkeypatch: pytest.MonkeyPatch,
        error: Exception,
        status: int,
        message: bytes,
    ) -> None:
        def fail(*_: Any, **__: Any) -> None:
            raise error

        monkeypatch.setattr("orders.ui.totals.reconcile", fail)
        manager.raise_request_exception = False
        response = manager.get("/orders/totals")
        assert response.status_code == status
        assert message in response.content
        assert b"ZeroDivisionError" not in response.content

    def test_extra_or_missing_trailing_slash_is_accepted(self, manager: Client) -> None:
        response = manager.get("/orders")
        assert (response.status_code, response.headers["Location"]) == (302, "/orders/")
        assert manager.get("/orders/keys/").status_code == 200
