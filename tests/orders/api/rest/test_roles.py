"""Authorisation of every route, for every role, at the caller's merchant and at another."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, NamedTuple

import pytest
from django.core.management import call_command
from django.db import connection
from django.db.models.functions import Now
from django.urls import URLPattern, URLResolver, get_resolver

from orders.api import authentication
from orders.api.buyer.urls import CHECK, CHECK_STEP, VISIT
from orders.api.rest.order_requests import REQUEST, REQUESTS
from orders.api.urls import WEBHOOK_DELIVERY, WEBHOOK_ENDPOINT
from orders.models import ApiKey
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, problem
from tests.orders.api.rest.test_catalogue import CATALOGUE_ROUTES
from tests.orders.api.rest.test_spending_roles import SPENDING_ROUTES
from tests.support.buyers.order_requests import requested
from tests.support.shops.shop import BASKET, Reply, Shop, addressed, new_key

pytestmark = pytest.mark.slow

AGENT, MERCHANT, OPERATOR = "agent", "merchant", "operator"
ALL_ROLES = {AGENT, MERCHANT, OPERATOR}


class Route(NamedTuple):
    """A route and its expected statuses, at the caller's merchant and at another."""

    method: str
    path: str
    allowed: set[str]
    own: int  # for allowed roles
    foreign: int = 404
    foreign_role: int = 403  # for other roles, if the path does not name the merchant


M = "/merchants/{m}"
ROUTES = {
    "checkout": Route("POST", "/checkout", {MERCHANT}, 201, 201),
    "checkout/<checkout:checkout_id>": Route("GET", "/checkout/{checkout}", ALL_ROLES, 200),
    "checkout/<checkout:checkout_id>/complete": Route(
        "POST", "/checkout/{checkout}/complete", {AGENT, MERCHANT}, 409
    ),
    "checkout/<checkout:checkout_id>/cancel": Route(
        "POST", "/checkout/{checkout}/cancel", {AGENT, MERCHANT}, 409
    ),
    "merchants/<merchant:merchant_id>/orders": Route(
        "GET", f"{M}/orders", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/orders/<order:order_id>": Route(
        "GET", f"{M}/orders/{{order}}", ALL_ROLES, 200
    ),
    "merchants/<merchant:merchant_id>/orders/<order:order_id>/evidence": Route(
        "GET", f"{M}/orders/{{order}}/evidence", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/purchases/<purchase:purchase_id>": Route(
        "GET", f"{M}/purchases/{{order}}", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    REQUESTS: Route("GET", f"{M}/orders/{{order}}/requests", ALL_ROLES, 200),
    REQUEST: Route("GET", f"{M}/orders/{{order}}/requests/{{request}}", ALL_ROLES, 200),
    **{
        f"{REQUEST}/{action}": Route(
            "POST", f"{M}/orders/{{order}}/requests/{{request}}/{action}", {MERCHANT}, own, 404, 404
        )
        for action, own in (("decline", 200), ("accept", 409), ("approve", 409))
    },
    **{
        f"merchants/<merchant:merchant_id>/orders/<order:order_id>/{action}": Route(
            "POST", f"{M}/orders/{{order}}/{action}", {MERCHANT}, own, 404, 404
        )
        # In request order: the order is shipped before it is refunded.
        for action, own in (
            ("confirm", 409),
            ("capture", 409),
            ("ship", 200),
            ("shipping", 400),  # it needs a field
            ("assign", 400),
            ("restock", 400),
            ("refund", 200),
            ("void", 409),
        )
    },
    "merchants/<merchant:merchant_id>/anomalies": Route(
        "GET", f"{M}/anomalies", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/journal": Route(
        "GET", f"{M}/journal", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/mutations": Route(
        "GET", f"{M}/mutations", {MERCHANT, OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/operations": Route("GET", f"{M}/operations", ALL_ROLES, 200),
    "merchants/<merchant:merchant_id>/operations/<operation:operation_id>": Route(
        "GET", f"{M}/operations/{{operation}}", ALL_ROLES, 200
    ),
    "merchants/<merchant:merchant_id>/operations/<operation:operation_id>/cancel": Route(
        "POST", f"{M}/operations/{{operation}}/cancel", {MERCHANT}, 409, 404, 404
    ),
    "merchants/<merchant:merchant_id>/operations/<operation:operation_id>/look-up": Route(
        "POST", f"{M}/operations/{{operation}}/look-up", {OPERATOR}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/operations/<operation:operation_id>/end-authentication": (
        Route("POST", f"{M}/operations/{{operation}}/end-authentication", {MERCHANT}, 409, 404, 404)
    ),
    "merchants/<merchant:merchant_id>/events": Route(
        "GET", f"{M}/events", {MERCHANT}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/webhook-endpoints": Route(
        "GET", f"{M}/webhook-endpoints", {MERCHANT}, 200, 404, 404
    ),
    "merchants/<merchant:merchant_id>/webhook-deliveries": Route(
        "GET", f"{M}/webhook-deliveries", {MERCHANT}, 200, 404, 404
    ),
    f"{WEBHOOK_DELIVERY}/redeliver": Route(
        "POST", f"{M}/webhook-deliveries/{{delivery}}/redeliver", {MERCHANT}, 202, 404, 404
    ),
    **{
        f"{WEBHOOK_ENDPOINT}{action}": Route(
            method, f"{M}/webhook-endpoints/{{endpoint}}{action}", {MERCHANT}, own, 404, 404
        )
        # In request order: the endpoint is deleted last.
        for method, action, own in (
            ("POST", "/test", 202),
            ("POST", "/rotate-secret", 200),
            ("POST", "/disable", 200),
            ("POST", "/enable", 200),
            ("POST", "/redeliver", 400),  # the body lacks a start time
            ("DELETE", "", 200),
        )
    },
    "merchants/<merchant:merchant_id>/idempotency-keys/<path:key>": Route(
        "GET", f"{M}/idempotency-keys/{{key}}", ALL_ROLES, 200
    ),
}
OPEN_TO_ALL = {
    "handlers/<slug:handler>/<merchant:merchant_id>/events",  # signed by the provider
    "handlers/<slug:handler>/<merchant:merchant_id>/authorizations",  # likewise
    "onboarding/renew",  # its token is signed
    "onboarding/continue",  # likewise
    "onboarding/return",  # a static page
    r"^pay/(?P<link>\w+)(?P<returning>/return)?$",  # the link is the buyer's secret
    r"^buyer(?:/(?P<link>[\s\S]*))?$",  # likewise
    r"^buyer/address/(?P<request_id>\w+)_secret_(?P<secret>[0-9a-f]+)$",  # likewise
    r"^buyer/(?P<link>\w+)/requests$",  # likewise
    r"^buyer/(?P<link>\w+)/receipt$",  # likewise
    r"^buyer/(?P<link>\w+)/withdrawal$",  # likewise
    r"^buyer/(?P<link>\w+)/end-authentication$",  # likewise
    f"{CHECK}$",  # likewise
    *(f"{CHECK_STEP}/{action}$" for action in ("card", "return", "skip")),  # likewise
    f"{VISIT}/cancel$",  # likewise
    *(f"{VISIT}{action}$" for action in ("", "/attempts", "/return", "/own-cart")),  # likewise
    r"^feeds/(?P<feed_id>[0-9]{1,18})_secret_(?P<secret>\w+)/(?P<name>[\w.]+)$",  # likewise
    "healthz",
    "readyz",
    "metrics",  # has a token of its own
    "openapi.json",
    "docs",
    "",  # the catch-all 404
}
# These check the role themselves: see tests/protocols.
PROTOCOLS = ("^mcp", "^merchants/", "ucp/", "^ucp", "acp/", "^acp", ".well-known/")
PROTOCOLS += ("woocommerce/orders/",)  # see tests/orders/api/woocommerce
# These take no API key: see tests/orders/api/oauth and tests/orders/api/buyer/account.
BUYERS = ("oauth/", r"^\.well-known/oauth-", "account/")
UI_PREFIXES = ("admin/", "orders/", "^orders$", "^admin$")


def all_routes() -> set[str]:
    """Return every route pattern, except those of the UIs, agent protocols and buyer accounts."""

    def walk(patterns: list[URLPattern | URLResolver], prefix: str) -> set[str]:
        found = set()
        for pattern in patterns:
            route = prefix + str(pattern.pattern)
            if isinstance(pattern, URLResolver):
                found |= walk(pattern.url_patterns, route)
            else:
                found.add(route)
        return found

    routes = walk(get_resolver().url_patterns, "")
    return {route for route in routes if not route.startswith(UI_PREFIXES + PROTOCOLS + BUYERS)}


class TestARole:
    def test_is_required_on_every_non_public_route(self) -> None:
        missing = all_routes() - set(ROUTES) - set(SPENDING_ROUTES) - CATALOGUE_ROUTES - OPEN_TO_ALL

        assert missing == set()

    def test_has_the_listed_access_and_none_at_another_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(**addressed({})), new_key()
        order = acme.complete(checkout, key).json()["order_id"]
        webhooks = f"/merchants/{acme.id}/webhook-endpoints"
        url = {"url": "https://shop.invalid/"}
        endpoint = acme.call("POST", webhooks, url, role=MERCHANT).json()["id"]
        ids = {
            "m": acme.id,
            "checkout": checkout,
            "order": order,
            "operation": acme.operations()[0]["id"],
            "request": requested(acme, order)["id"],
            "key": key,
            "endpoint": endpoint,
            "delivery": acme.call("POST", f"{webhooks}/{endpoint}/test", role=MERCHANT).json()[
                "id"
            ],
        }
        for route in ROUTES.values():
            path = route.path.format(**ids)
            for role in ALL_ROLES:
                own, foreign = send(acme, route, path, role), send(rival, route, path, role)
                is_allowed = role in route.allowed
                assert own.status == (route.own if is_allowed else 403), (route, role, own.content)
                expected = route.foreign if is_allowed else route.foreign_role
                assert foreign.status == expected, (route, role, foreign.content)
                if not is_allowed:
                    # An agent may use this route too, but not with the prices that are sent here.
                    agents = {AGENT} if path == "/checkout" and role != AGENT else set()
                    roles = " or ".join(sorted(route.allowed | agents))
                    assert f"requires an API key with the {roles} role." in own.json()["detail"]
                    problem(own, "forbidden")
                assert order.encode() not in foreign.content
                if route.method == "GET":
                    head = acme.call("HEAD", path, role=role)
                    assert (head.status, head.content) == (own.status, b"")
        assert stripe.summary(acme.account).charges == 1
        assert stripe.requests(account=rival.account) == []

    def test_is_checked_before_the_body(self, acme: Shop) -> None:
        path = f"/checkout/{acme.checkout()}/complete"

        problem(acme.call("POST", path, raw=b"{", role="operator"), "forbidden")


def send(shop: Shop, route: Route, path: str, role: str) -> Reply:
    """Send the route's request as a role."""
    if route.method == "GET":
        return shop.call("GET", path, role=role)
    body = {"/checkout": BASKET}.get(path, PAY if path.endswith("/complete") else {})
    if path.endswith("/ship"):
        body = {"despite_holds": ["cancellation_requested"]}
    return shop.call(route.method, path, body, role=role, key=new_key())


class TestTwoAgentsOfOneMerchant:
    def test_see_their_own_orders_operations_and_keys_only(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        names = {"ann": acme.another_key("agent", "ann"), "bob": acme.another_key("agent", "bob")}
        paths_by_agent = {}
        for name, token in names.items():
            key = new_key(name)
            order = acme.complete(acme.checkout(), key, token=token).json()
            operation = acme.operations(idempotency_key=key)[0]["id"]
            paths_by_agent[name] = [
                f"/merchants/{acme.id}/orders/{order['order_id']}",
                f"/merchants/{acme.id}/operations/{operation}",
                f"/merchants/{acme.id}/idempotency-keys/{key}",
            ]
        for name, token in names.items():
            for owner, paths in paths_by_agent.items():
                statuses = [acme.call("GET", path, token=token).status for path in paths]
                assert statuses == [200 if owner == name else 404] * 3
            listed = acme.call("GET", f"/merchants/{acme.id}/operations", token=token).json()
            assert [row["id"] for row in listed["data"]] == [
                paths_by_agent[name][1].rsplit("/", 1)[1]
            ]
        for role in ("merchant", "operator"):
            statuses = [
                acme.get(path, role=role).status
                for paths in paths_by_agent.values()
                for path in paths
            ]
            assert statuses == [200] * 6

    def test_do_not_see_each_others_attempts_on_a_checkout(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        order = acme.complete(checkout, new_key(), token=acme.another_key("agent", "ann")).json()

        response = acme.call("GET", f"/checkout/{checkout}", token=acme.another_key("agent", "bob"))

        assert response.json()["status"] == "completed"
        assert response.json()["order_id"] is None
        assert response.json()["operation"] is None
        assert order["order_id"] not in response.content.decode()
        assert "complete_attempts" not in response.json()


class TestAnApiKey:
    def test_records_its_last_use(self, acme: Shop) -> None:
        def last_uses() -> set[object]:
            keys = ApiKey.objects.filter(merchant_id=acme.id, role="operator")
            return set(keys.values_list("last_used_at", flat=True))

        before = last_uses()
        acme.get("{m}/orders", role="operator")
        authentication._uses.flush()

        assert before == {None}
        assert None not in last_uses()

    def test_is_refused_everywhere_within_five_seconds_of_its_revocation(
        self, shared_shop: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        clock = SimpleNamespace(monotonic=lambda: 1000.0)
        monkeypatch.setattr(authentication, "time", clock)
        token = shared_shop.another_key("merchant", "leaked")
        path = f"/merchants/{shared_shop.id}/orders"
        assert shared_shop.call("GET", path, token=token).status == 200
        cached = authentication._clients.copy()

        call_command("revoke_api_key", "_".join(token.split("_")[:3]), verbosity=0)
        # Other processes still have the key cached.
        authentication._clients.update(cached)
        clock.monotonic = lambda: 1005.0

        problem(shared_shop.call("GET", path, token=token), "unauthenticated")

    def test_is_not_cached_longer_by_a_stalled_process(
        self, shared_shop: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        clock = SimpleNamespace(monotonic=lambda: 1000.0)
        monkeypatch.setattr(authentication, "time", clock)
        token = shared_shop.another_key("merchant", "leaked")
        path = f"/merchants/{shared_shop.id}/orders"

        def stall(execute: Any, sql: str, *args: Any) -> Any:
            result = execute(sql, *args)
            clock.monotonic = lambda: 1010.0
            return result

        with connection.execute_wrapper(stall):
            assert shared_shop.call("GET", path, token=token).status == 200
        ApiKey.objects.filter(name="leaked", merchant_id=shared_shop.id).update(revoked_at=Now())

        problem(shared_shop.call("GET", path, token=token), "unauthenticated")

    @pytest.mark.parametrize("change", ["x", "-", ""])
    def test_is_rejected_if_truncated_or_changed(self, shared_shop: Shop, change: str) -> None:
        token = shared_shop.keys["merchant"][:-1] + change

        problem(
            shared_shop.call("GET", f"/merchants/{shared_shop.id}/orders", token=token),
            "unauthenticated",
        )


class TestSafeMethods:
    def test_change_nothing(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        paths = [
            "/checkout",
            f"/checkout/{checkout}/complete",
            f"/checkout/{checkout}/cancel",
            f"/merchants/{acme.id}/operations/op_{'0' * 32}/cancel",
        ]
        entries = acme.mutations()
        headers = {
            "Origin": "https://evil.example",
            "Access-Control-Request-Method": "POST",
            "X-HTTP-Method-Override": "POST",
        }
        for path in paths:
            for method in ("GET", "HEAD", "OPTIONS"):
                response = acme.call(method, path, PAY, role="merchant", key="k", headers=headers)
                assert response.status == (200 if method == "OPTIONS" else 405)
                assert not any(name.startswith("Access-Control") for name in response.headers)

        assert acme.mutations() == entries
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert acme.get("{m}/idempotency-keys/k").status == 404
        assert stripe.requests(account=acme.account) == []
