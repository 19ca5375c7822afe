"""Rate limits per API key and for failed authentication, in every protocol."""

import secrets
from dataclasses import replace
from ipaddress import IPv6Address

import pytest
from django.test import Client

from orders.api import rate_limits
from orders.core.rate_counters import RATE_LIMITED
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.protocols.signing import Signer, p256
from tests.protocols.ucp import Ucp, profile, stock_shop

pytestmark = pytest.mark.slow

WINDOW = 3600
CHECKOUT = f"cs_{0:032}"


@pytest.fixture(autouse=True)
def long_window(monkeypatch):
    monkeypatch.setattr(rate_limits, "MINUTE", WINDOW)


@pytest.fixture
def address(settings):
    """Allow two failures, and return the header of a client that no other test has."""
    settings.SARVEX_AUTH_FAILURE_LIMIT, settings.SARVEX_PROXIES = 2, 1
    return new_address()


def new_address():
    return {"X-Forwarded-For": str(IPv6Address(b"\xfd" + secrets.token_bytes(15)))}


def rest(shop, token, headers):
    return shop.call("GET", f"/checkout/{CHECKOUT}", token=token, headers=headers)


def mcp(shop, token, headers):
    """`initialize` authenticates twice."""
    params = {"protocolVersion": "2025-06-18", "capabilities": {}}
    body = {"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params}
    return shop.call("POST", "/mcp", body, token=token, headers=headers)


def acp(shop, token, headers):
    return Acp(shop, token).call("GET", f"/{CHECKOUT}", headers=headers)


def ucp(shop, token, headers):
    return replace(Ucp.of(shop), api_key=token, headers=headers).get(CHECKOUT)


def ucp_tool(shop, token, headers):
    arguments = {"id": CHECKOUT, "meta": {"ucp-agent": {"profile": Ucp.of(shop).profile_url}}}
    params = {"name": "get_checkout", "arguments": arguments}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    return shop.call("POST", "/ucp/mcp", body, token=token, headers=headers)


# The fields of each protocol's error.
FORMATS = {
    rest: {"type", "title", "status", "detail", "code", "retryable", "request_id"},
    mcp: {"jsonrpc", "id", "error"},
    acp: {"type", "code", "message"},
    ucp: {"code", "content"},
    ucp_tool: {"jsonrpc", "id", "error"},
}


def assert_limited(response, send):
    body = response.json()
    assert response.status == 429
    assert 0 < int(response.headers["Retry-After"]) <= WINDOW
    assert body.keys() == FORMATS[send]
    assert (body["error"]["data"] if "error" in body else body)["code"] == "rate_limited"


class TestRequestLimit:
    @pytest.mark.sample("mcp")
    @pytest.mark.parametrize("send", FORMATS)
    def test_counts_each_request_of_a_key_once(self, acme, settings, send):
        settings.SARVEX_RATE_LIMIT = 2
        before = RATE_LIMITED.labels("requests")._value.get()
        first, second, third = (send(acme, acme.keys["agent"], {}) for _ in range(3))

        assert first.status == second.status != 429
        assert_limited(third, send)
        assert RATE_LIMITED.labels("requests")._value.get() == before + 1
        assert send(acme, acme.another_key("agent", "other"), {}).status == first.status

    def test_keeps_the_response_of_a_key_and_stores_none(self, acme, settings):
        paid, unpaid = acme.checkout(), acme.checkout()
        settings.SARVEX_RATE_LIMIT = 1
        order = acme.complete(paid, "paid")
        retry = acme.complete(paid, "paid")

        assert (order.status, retry.status) == (200, 429)
        assert "may have taken effect" in retry.json()["detail"]
        assert "may have taken effect" in Mcp(acme).send("get_mandate").json()["error"]["message"]
        assert acme.complete(unpaid, "unpaid").status == 429

        settings.SARVEX_RATE_LIMIT = 0
        assert acme.complete(paid, "paid").content == order.content
        assert acme.complete(unpaid, "unpaid").status == 200


class TestFailureLimit:
    @pytest.mark.sample("ucp_tool")
    @pytest.mark.parametrize("send", FORMATS)
    def test_limits_failures_and_never_a_valid_key(self, acme, address, send):
        first, second, third = (send(acme, f"wrong-{n}", address) for n in range(3))

        assert (first.status, second.status) == (401, 401)
        assert_limited(third, send)
        assert send(acme, acme.another_key("agent", "new"), address).status in (200, 404)
        assert send(acme, "wrong", new_address()).status == 401

    def test_ignores_an_address_that_the_client_claims(self, address, settings):
        def fail(forwarded_for, **extra):
            headers = {"X-Forwarded-For": forwarded_for}
            return Client().get(f"/checkout/{CHECKOUT}", headers=headers, **extra).status_code

        real = address["X-Forwarded-For"]
        assert [fail(f"192.0.2.{n}, {real}") for n in range(3)] == [401, 401, 429]
        settings.SARVEX_PROXIES = 0
        assert fail("192.0.2.9", REMOTE_ADDR=real) == 429

    def test_counts_failed_signatures_and_spares_the_keys_allowance(self, acme, address, settings):
        settings.SARVEX_RATE_LIMIT = 1
        key = acme.keys["agent"]
        signer = Signer().register(key)

        def signed_by(signer):
            return rest(
                acme, key, signer.sign("GET", f"http://testserver/checkout/{CHECKOUT}") | address
            )

        assert [signed_by(Signer()).status for _ in range(3)] == [401, 401, 429]
        assert signed_by(signer).status == 404

    def test_covers_platforms_without_an_api_key(self, acme, address, settings):
        stock_shop(acme, ships=False)
        settings.SARVEX_DEFAULT_MERCHANT, settings.SARVEX_RATE_LIMIT = acme.id, 1
        signer = Signer(key=p256())
        platform = Ucp.of(acme, profile(keys=[signer.jwk])).register("gemini", "signature")
        platform = replace(platform, signer=signer, headers=address)
        forger = replace(platform, signer=Signer(key=p256()))
        stranger = replace(platform, profile_url="https://stranger.example/profile")

        assert [each.create().status for each in (forger, stranger, forger)] == [401, 403, 429]
        assert [platform.create().status for _ in range(2)] == [201, 429]
