"""Who comes in where, and what people are told who do not."""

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
from orders.sandbox.client import SandboxControl
from orders.ui.sign_in.hashing import PRIORITY
from orders.ui.spending.urls import SPENDING
from tests.order_requests import requested
from tests.orders.models.webhooks import a_delivery, a_merchant_event, a_stream
from tests.people import member_of
from tests.shop import Shop
from tests.threads import at_once

# The ways in, out, and to a second factor, which is everybody's own.
OPEN = {"sign-in", "second-step", "second-factor", "sign-out"}
OPEN |= {"invitation", "forgot-password", "new-password"}
ONLY_POSTED = {
    "export",
    "follow-up",
    "create-key",
    "add-public-key",
    "invite-member",
    "invitations",
    "test-purchase",
    "check-profile",
    "time-zone",
    "receipt-settings",
    "email-settings",
    "repeat-settings",
    "hold-settings",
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
# What everybody may send for themselves.
OWN = {"password", "email", "exports", "purchase-views", "purchase-view"}
STEPS = {"refund", "capture", "void", "confirm", "ship", "shipping"}
STEPS |= {"parcel-delivered", "parcel-tracking", "parcel-resend"}
SHIPPERS = (STEPS - {"refund", "void"}) | {"ship-many", "shipment", "comments", "follow-up"}
# What a viewer may not open, and what changes something.
MANAGERS = (ONLY_POSTED - {"export"}) | {
    "comments",
    "decide",
    "ship-many",
    "shipment",
    "confirm-repeat",
    "receipt",
    "paid-another-way",
    "refund-items",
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
    *(route.name for route in AGENTS),
    "connect-provider",
    "disable-provider",
    "enable-provider",
    "connect-store",
    "change-role",
    "remove-member",
    "revoke-key",
    "revoke-public-key",
    "allow-unsigned",
    "require-mandate",
    "waive-mandate",
    *STEPS,
    "rotate-webhook",
    "delete-webhook",
    "send-webhooks-again",
}


def addresses(shop: Shop, order_id: str) -> dict[str, str]:
    """Return an address of every page, by its name."""
    prefix = "_".join(shop.keys["agent"].split("_")[:3])
    webhook = a_webhook(shop)
    charge = Operation.objects.filter(order=order_id).first()
    request = charge and OrderRequest.objects.filter(order=order_id).first()
    given = {
        "<order-id:order_id>": order_id,
        "<purchase-id:purchase_id>": order_id,
        "<key-prefix:prefix>": prefix,
        "<endpoint-id:endpoint_id>": webhook.endpoint_id,
        "<delivery-id:delivery_id>": webhook.id,
        "<checkout-id:checkout_id>": _checkout_of(order_id),
        "<checkout-id:other_id>": _checkout_of(order_id),
        "<comment-id:comment_id>": f"com_{'0' * 32}",
        "<verb:verb>/<intent:intent>": f"refund/{'a' * 32}",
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
    found = {}
    for pattern in urls.urlpatterns:
        assert isinstance(pattern, URLPattern)
        path = str(pattern.pattern)
        for name, value in given.items():
            path = path.replace(name, value)
        path = re.sub(r"<(mnd|mut|crd|ben|pyt|ci|con)-id:\w+>", rf"\g<1>_{'0' * 32}", path)
        assert "<" not in path
        found[str(pattern.name)] = f"/orders/{path}"
    return found


def _public_key(shop: Shop) -> ClientPublicKey:
    fields = {"role": "agent", "name": "default", "key_id": "k1", "jwk": {"crv": "Ed25519"}}
    return ClientPublicKey.objects.get_or_create(merchant_id=shop.id, **fields)[0]


def _checkout_of(order_id: str) -> str:
    order = Order.objects.filter(id=order_id).first()
    return order.checkout_id if order else f"cs_{'0' * 32}"


def a_webhook(shop: Shop) -> WebhookDelivery:
    """Return a webhook of a shop, the same one each time."""
    merchant = Merchant.objects.get(id=shop.id)
    sent = WebhookDelivery.objects.filter(merchant=merchant).first()
    return sent or a_delivery(event=a_merchant_event(merchant=a_stream(merchant=merchant).merchant))


class TestPasswords:
    def test_are_hashed_one_at_a_time_by_a_thread_that_gives_way(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        threads, encode = [], PBKDF2PasswordHasher.encode

        def seen(*args: Any) -> str:
            threads.append((get_native_id(), os.getpriority(os.PRIO_PROCESS, get_native_id())))
            return encode(*args)

        monkeypatch.setattr(PBKDF2PasswordHasher, "encode", seen)
        at_once(*[partial(make_password, "a long password")] * 4)

        assert len(threads) == 4
        [(thread, priority)] = set(threads)
        assert thread != get_native_id()
        if sys.platform == "linux":
            assert priority >= PRIORITY


class TestEveryPage:
    def test_asks_strangers_to_sign_in(self, acme: Shop) -> None:
        for name, address in addresses(acme, "a" * 24).items():
            method = "post" if name in ONLY_POSTED else "get"
            told = getattr(Client(), method)(address)
            if name not in OPEN:
                assert told.status_code == 302, name
                assert told.headers["Location"].startswith("/orders/sign-in?next=/orders/"), name

    def test_tells_who_belongs_to_no_shop(self, acme: Shop) -> None:
        client = Client()
        client.force_login(User.objects.create(username=f"nobody-{secrets.token_hex(4)}"))
        for name, address in addresses(acme, "a" * 24).items():
            response = client.post(address) if name in ONLY_POSTED else client.get(address)
            if name not in OPEN:
                assert response.status_code == 403, name
                assert b"No merchant account" in response.content

    @pytest.mark.parametrize("role", ["viewer", "shipper"])
    def test_of_managers_is_closed_to_other_roles(self, acme, stripe, role):
        order_id = acme.bought()
        acme.ask(order_id, "ship", {"line_items": [{"index": 0, "quantity": 1}]})
        requested(acme, order_id)
        client, pages = member_of(acme, role).client, addresses(acme, order_id)
        for name in SHIPPERS if role == "shipper" else ():
            assert client.post(pages.pop(name)).status_code != 403, name
        before = state_of(acme)
        for name, address in pages.items():
            if name in {*OPEN, "export", "month-end"}:  # viewers may download, which is audited
                continue
            if name in {name for _, name, _ in SPENDING}:  # see people/spending/test_access.py
                continue
            if name in {"retry-sync", *(name for _, name, _ in STORE)}:  # see store/test_access.py
                continue
            response = client.post(
                address, {"amount": "35.00", "role": "merchant", "intent": "b" * 32}
            )
            if name in MANAGERS:
                assert response.status_code == 403, name
                refusal = b"Only (shippers and )?managers can do this"
                assert re.search(refusal, response.content), name
            elif name not in OWN:
                assert response.status_code == 405, name
        assert state_of(acme) == before
        assert stripe.summary(acme.account).refunds == 0

    def test_says_nothing_of_another_shop(self, acme: Shop, rival: Shop) -> None:
        order_id = acme.bought(buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})
        stranger = member_of(rival, "manager").client
        for name, address in addresses(acme, order_id).items():
            response = stranger.post(address) if name in ONLY_POSTED else stranger.get(address)
            if re.search(
                "<(order|purchase|checkout|operation|endpoint|delivery)-id|<key|:(member|platform)_id",
                pattern_of(name),
            ):
                assert response.status_code == 404, name
        asked: dict[str, Callable[[str], Any]] = {
            "": stranger.get,
            "export": stranger.post,
            "what-happened": stranger.get,
        }
        everything = [
            send(f"/orders/{path}?q={text}")
            for path, send in asked.items()
            for text in (order_id, "asa@example.com", "lindqvist", "35.00")
        ]
        for response in everything:
            content = b"".join(response) if response.streaming else response.content
            assert b"Lindqvist" not in content.replace(b"lindqvist", b"")
            assert b"pi_" not in content

    def test_changes_nothing_by_looking(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        pages = addresses(acme, acme.bought())
        del pages["export"]  # a download adds an audit entry
        before = state_of(acme)
        for address in pages.values():
            for method in ("get", "head", "options"):
                getattr(manager, method)(address)
        assert state_of(acme) == before
        assert stripe.summary(acme.account).refunds == 0

    def test_leaves_no_copy_behind(self, acme: Shop, manager: Client) -> None:
        for name, address in addresses(acme, acme.bought()).items():
            response = manager.get(address)
            if response.status_code != 302 and response.status_code != 405:
                assert "no-store" in response.headers["Cache-Control"], name

    def test_holds_no_script_and_no_style_but_files_of_ours(
        self, acme: Shop, manager: Client
    ) -> None:
        for name, address in addresses(acme, acme.bought()).items():
            response = manager.get(address)
            if response.headers.get("Content-Type", "").startswith("text/html"):
                page = response.content.decode()
                assert "<script" not in page.replace('<script src="/static/', ""), name
                assert " style=" not in page, name
                assert "<style" not in page, name
                assert not re.search(r"\son[a-z]+=", page), name

    def test_takes_forms_of_its_own_only(self, acme: Shop) -> None:
        client = member_of(acme, "manager").client
        strict = Client(enforce_csrf_checks=True)
        strict.cookies = client.cookies
        response = strict.post("/orders/keys/new", {"role": "merchant", "intent": "c" * 32})
        assert response.status_code == 403
        assert b"This form has expired" in response.content


def pattern_of(name: str) -> str:
    """Return the route of a page."""
    [found] = [one for one in urls.urlpatterns if one.name == name]
    return str(found.pattern)


def state_of(shop: Shop) -> Any:
    """Return what a page could have changed of a shop."""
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

    def test_leads_a_browser_to_both_doors(self) -> None:
        response = Client().get("/", headers={"Accept": self.BROWSER}, follow=True)

        assert b"Sign in to Sarvex" in response.content
        assert b'<a href="/admin/">back office</a>' in response.content

    @pytest.mark.parametrize("accept", ["*/*", "application/json", ""])
    def test_has_nothing_for_programs(self, accept: str) -> None:
        response = Client().get("/", headers={"Accept": accept})

        assert (response.status_code, response.json()["code"]) == (404, "not_found")


class TestSigningOut:
    @pytest.mark.parametrize("address", ["/orders/sign-out", "/admin/logout/"])
    def test_is_confirmed_at_the_door(self, manager: Client, address: str) -> None:
        response = manager.post(address, follow=True)

        assert b"You are signed out." in response.content
        assert b"Sign in to" in response.content


class TestAnError:
    @pytest.mark.parametrize("address", ["/orders/none", "/orders/" + "0" * 23, "/orders/keys/x"])
    def test_is_a_page_for_people(self, manager: Client, address: str) -> None:
        response = manager.get(address)
        assert (response.status_code, response.headers["Content-Type"]) == (
            404,
            "text/html; charset=utf-8",
        )
        assert b"Page not found" in response.content
        assert b"check that it is complete, or search for the buyer" in response.content
        assert response.headers["Request-Id"].encode() in response.content

    def test_is_a_problem_document_for_programs(self) -> None:
        response = Client().get("/order/none")
        assert response.headers["Content-Type"] == "application/problem+json"

    def test_of_a_cursor_says_that_nothing_was_done(self, manager: Client) -> None:
        for cursor in ("x", "AAAA", "MjAyNi0xMi0wMSBh", "%00", "\u0000"):
            response = manager.get("/orders/", {"after": cursor})
            assert response.status_code == 400
            assert b"Invalid request" in response.content

    @pytest.mark.parametrize(
        ("error", "status", "words"),
        [
            (OperationalError("gone"), 503, b"The database is unavailable"),
            (ZeroDivisionError(), 500, b"Something went wrong on our side"),
        ],
    )
    def test_of_ours_tells_people_what_to_do(
        self,
        manager: Client,
        monkeypatch: pytest.MonkeyPatch,
        error: Exception,
        status: int,
        words: bytes,
    ) -> None:
        def fails(*_: Any, **__: Any) -> None:
            raise error

        monkeypatch.setattr("orders.ui.totals.reconcile", fails)
        manager.raise_request_exception = False
        response = manager.get("/orders/totals")
        assert response.status_code == status
        assert words in response.content
        assert b"ZeroDivisionError" not in response.content

    def test_is_none_for_a_slash_too_many_or_too_few(self, manager: Client) -> None:
        response = manager.get("/orders")
        assert (response.status_code, response.headers["Location"]) == (302, "/orders/")
        assert manager.get("/orders/keys/").status_code == 200
