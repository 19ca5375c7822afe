"""Every error is a problem document, whichever layer raises it."""

from __future__ import annotations

from typing import Any

import pytest
from django.conf import settings
from django.db import OperationalError
from django.test import Client

from idempotency import replay_cache
from orders.api.protocols.pay import PaymentRequest
from orders.api.rest import orders
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, problem
from tests.support.shops.shop import BASKET, Shop, new_key

pytestmark = pytest.mark.slow

A_CHECKOUT = "cs_" + "0" * 32
AN_ORDER = "0" * 24
AN_OPERATION = "op_" + "0" * 32


UNKNOWN = [
    "/",
    "/nothing",
    "/checkouts",
    "/checkout/cs_1",
    "/checkout/99999999999999999999",
    f"/checkout/{A_CHECKOUT}/refund",
    f"/checkout/{A_CHECKOUT.upper()}",
    f"/checkout/{A_CHECKOUT}%0a",
    f"/checkout/{A_CHECKOUT}%00",
    "/checkout/" + "x" * 10_000,
    "/checkout/" + "x" * 10_000 + "/complete",
    "/checkout/../../etc/passwd",
    "/checkout/%ff%fe",
    "/merchants",
    "/merchants/{m}",
    "/merchants/{m}/orders/99999999999999999999",
    "/merchants/{m}/orders/-1",
    "/merchants/{m}/orders/" + "a" * 10_000,
    "/merchants/{m}/operations/op_1",
    "/merchants/{m}/idempotency-keys",
    "/merchants/" + "m" * 10_000 + "/orders",
    "/static/nothing.js",
]


class TestUnknownPath:
    @pytest.mark.parametrize("debug", [False, True])
    def test_is_not_found(
        self, shared_shop: Shop, monkeypatch: pytest.MonkeyPatch, debug: bool
    ) -> None:
        monkeypatch.setattr(settings, "DEBUG", debug)

        for path in UNKNOWN:
            for method in ("GET", "POST"):
                response = shared_shop.call(
                    method, path.replace("{m}", shared_shop.id), role="merchant"
                )
                problem(response, "not_found")
                assert len(response.content) < 500


class TestMissingResource:
    def test_is_indistinguishable_from_another_merchants(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order = acme.complete(checkout, key).json()["order_id"]
        operation = acme.operations()[0]["id"]
        pairs = [
            (f"/checkout/{checkout}", f"/checkout/{A_CHECKOUT}"),
            (f"/merchants/{rival.id}/orders/{order}", f"/merchants/{rival.id}/orders/{AN_ORDER}"),
            (
                f"/merchants/{rival.id}/operations/{operation}",
                f"/merchants/{rival.id}/operations/{AN_OPERATION}",
            ),
            (
                f"/merchants/{rival.id}/idempotency-keys/{key}",
                f"/merchants/{rival.id}/idempotency-keys/no-such-key",
            ),
            (f"/merchants/{acme.id}/orders", "/merchants/no-such-merchant/orders"),
        ]
        for foreign, missing in pairs:
            for role in rival.keys:
                responses = [rival.call("GET", path, role=role) for path in (foreign, missing)]
                details = [problem(response, "not_found")["detail"] for response in responses]
                assert details[0] == details[1]

    def test_is_not_found_for_a_key_of_ten_thousand_characters(self, shared_shop: Shop) -> None:
        path = f"/merchants/{shared_shop.id}/idempotency-keys/{'k' * 10_000}"

        problem(shared_shop.call("GET", path, role="merchant"), "not_found")

    @pytest.mark.fast
    def test_leaves_the_key_unused(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()

        problem(acme.complete(A_CHECKOUT, key), "not_found")
        cancel = acme.call("POST", f"/checkout/{A_CHECKOUT}/cancel", key=key)

        problem(cancel, "not_found")
        assert acme.complete(acme.checkout(), key).status == 200


class TestAuthentication:
    @pytest.mark.parametrize(
        "authorization",
        ["", "Bearer", "Bearer ", "Bearer nonsense", "Basic YTpi", "svx_agent_00000000_x", "\x00"],
    )
    def test_failure_returns_a_bearer_challenge(
        self, shared_shop: Shop, authorization: str
    ) -> None:
        headers = {"Authorization": authorization}
        for method, path in (("GET", f"/merchants/{shared_shop.id}/orders"), ("POST", "/checkout")):
            response = shared_shop.call(method, path, headers=headers)
            problem(response, "unauthenticated")
            assert response.headers["WWW-Authenticate"].startswith("Bearer")

    def test_is_checked_before_the_body(self, shared_shop: Shop) -> None:
        response = shared_shop.call("POST", "/checkout", raw=b"{", token="nonsense")

        problem(response, "unauthenticated")

    def test_requires_an_authorization_header(self) -> None:
        response = Client().get("/merchants/acme/orders")

        assert response.status_code == 401
        assert response["Content-Type"] == "application/problem+json"

    def test_scheme_is_case_insensitive(self, shared_shop: Shop) -> None:
        headers = {"Authorization": f"bEARER   {shared_shop.keys['merchant']} "}

        response = shared_shop.call("GET", f"/merchants/{shared_shop.id}/orders", headers=headers)

        assert response.status == 200


class TestAWrongMethod:
    @pytest.mark.sample("/checkout-POST")
    @pytest.mark.parametrize(
        ("path", "allowed"),
        [
            ("/checkout", "POST"),
            ("/checkout/{checkout}", "GET"),
            ("/checkout/{checkout}/complete", "POST"),
            ("/checkout/{checkout}/cancel", "POST"),
            ("/merchants/{m}/orders", "GET"),
            (f"/merchants/{{m}}/orders/{AN_ORDER}", "GET"),
            ("/merchants/{m}/mutations", "GET"),
            ("/merchants/{m}/operations", "GET"),
            (f"/merchants/{{m}}/operations/{AN_OPERATION}", "GET"),
            (f"/merchants/{{m}}/operations/{AN_OPERATION}/cancel", "POST"),
            (f"/merchants/{{m}}/operations/{AN_OPERATION}/look-up", "POST"),
            ("/merchants/{m}/idempotency-keys/k", "GET"),
            ("/handlers/stripe/{m}/events", "POST"),
            ("/openapi.json", "GET"),
            ("/docs", "GET"),
        ],
    )
    def test_returns_the_allow_header_and_changes_nothing(
        self, shared_shop: Shop, path: str, allowed: str
    ) -> None:
        checkout = shared_shop.checkout()
        path = path.format(m=shared_shop.id, checkout=checkout)
        entry_count = len(shared_shop.mutations())
        others = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "TRACE", "BREW"} - {allowed}
        if path == f"/checkout/{checkout}":
            others.remove("POST")  # POST updates a checkout

        for method in others - ({"HEAD"} if allowed == "GET" else set()):
            response = shared_shop.call(method, path, PAY, role="merchant", key=new_key())
            assert response.status == 405, (method, response.content)
            assert allowed in response.headers["Allow"].split(", ")
            assert method not in response.headers["Allow"].split(", ")
            if method != "HEAD":
                problem(response, "method_not_allowed")
        response = shared_shop.call("OPTIONS", path, PAY, role="merchant", key=new_key())

        assert response.status < 500
        assert allowed in response.headers["Allow"].split(", ")
        assert shared_shop.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert len(shared_shop.mutations()) == entry_count


class TestInternalError:
    @pytest.mark.parametrize("debug", [False, True])
    def test_reveals_no_details(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch, debug: bool
    ) -> None:
        monkeypatch.setattr(settings, "DEBUG", debug)
        monkeypatch.setattr(orders, "list_response", _raise)
        monkeypatch.setattr(PaymentRequest, "pay", _raise)
        monkeypatch.setattr(replay_cache, "is_up", _raise)

        responses = [
            acme.get("{m}/orders"),
            acme.complete(acme.checkout(), new_key()),
            acme.get("/readyz"),
        ]

        for response in responses:
            problem(response, "internal_error")
            assert b"secret-of-the-trade" not in response.content
            assert b"Traceback" not in response.content

    def test_leaves_the_key_unused(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        with monkeypatch.context() as broken:
            broken.setattr(PaymentRequest, "pay", _raise)
            problem(acme.complete(checkout, key), "internal_error")

        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1


class TestUnreachableDatabase:
    def test_returns_a_retryable_503(self, acme: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(orders, "list_response", _raise_connection_error)

        error = problem(acme.get("{m}/orders"), "service_unavailable")

        assert "password" not in str(error)


class TestATrailingSlash:
    @pytest.mark.extended
    def test_is_ignored_without_a_redirect(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        for debug in (False, True):
            monkeypatch.setattr(settings, "DEBUG", debug)
            key = new_key()
            created = acme.call("POST", "/checkout/", BASKET, role="merchant")
            checkout = created.json()["id"]
            response = acme.call("POST", f"/checkout/{checkout}/complete/", PAY, key=key)
            again = acme.call("POST", f"/checkout/{checkout}/complete", PAY, key=key)

            assert (created.status, response.status) == (201, 200)
            assert again.replayed
            assert again.content == response.content
            for path in (f"/checkout/{checkout}", f"/merchants/{acme.id}/orders", "/healthz"):
                with_slash, without = acme.get(path + "/"), acme.get(path)
                assert with_slash.status == without.status == 200
                assert with_slash.content == without.content
            assert acme.get("/nothing/").status == 404

    @pytest.mark.extended
    def test_is_kept_if_part_of_an_idempotency_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key("a/b") + "/"
        acme.complete(acme.checkout(), key)
        acme.complete(acme.checkout(), key[:-1])

        for sent in (key, key[:-1]):
            response = acme.get(f"{{m}}/idempotency-keys/{sent}")
            assert response.json()["idempotency_key"] == sent

    def test_is_ignored_after_other_idempotency_keys(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        acme.complete(acme.checkout(), "a")

        assert acme.get("{m}/idempotency-keys/a/").json()["idempotency_key"] == "a"
        assert acme.get("{m}/idempotency-keys/a//").json()["idempotency_key"] == "a"


class TestErrorResponse:
    @pytest.mark.parametrize(
        ("code", "overrides"),
        [
            ("invalid_request", {"raw": b"{}"}),
            ("malformed_json", {"raw": b"{"}),
            ("unauthenticated", {"token": "nonsense"}),
            ("forbidden", {"role": "operator"}),
            ("not_found", {"path": "/nothing"}),
            ("method_not_allowed", {"method": "PUT"}),
            ("payload_too_large", {"raw": b"x" * 300_000}),
            ("unsupported_media_type", {"raw": b"{}", "content_type": "text/plain"}),
        ],
    )
    def test_echoes_the_key(self, shared_shop: Shop, code: str, overrides: dict[str, Any]) -> None:
        key, path = new_key(), f"/checkout/{shared_shop.checkout()}/complete"

        response = shared_shop.call(
            **{"method": "POST", "path": path, "key": f'"{key}"', **overrides}
        )

        problem(response, code)
        assert response.headers["Idempotency-Key"] == key

    def test_is_returned_for_too_many_query_parameters(self, shared_shop: Shop) -> None:
        query = "&".join(f"p{number}=1" for number in range(2000))

        problem(shared_shop.get(f"{{m}}/orders?{query}"), "invalid_request")


def _raise(*_: Any, **__: Any) -> Any:
    raise RuntimeError("secret-of-the-trade")


def _raise_connection_error(*_: Any, **__: Any) -> Any:
    raise OperationalError("connection to postgres://sarvex:password@db failed")
