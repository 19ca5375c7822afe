"""UCP's MCP tools. The operations behind them are tested over REST."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

import pytest

from orders.api.ucp.capabilities import LATEST, PREVIOUS
from orders.models import CheckoutSession
from tests.protocols.mcp import Mcp, official_client, result_of
from tests.protocols.signing import Signer, p256
from tests.protocols.ucp import Ucp, cart, payment, profile, stock_shop

pytestmark = pytest.mark.slow


@dataclass
class UcpTools:
    """Calls the tools as the platform `ucp`."""

    ucp: Ucp

    def arguments(self, key=None, **arguments):
        meta = {"ucp-agent": {"profile": self.ucp.profile_url}}
        return {"meta": meta | ({"idempotency-key": key} if key else {}), **arguments}

    def send(self, tool, key=None, **arguments):
        client = Mcp(self.ucp.shop, token=self.ucp.api_key, path="/ucp/mcp")
        return client.send(tool, **self.arguments(key, **arguments))

    def call(self, tool, key=None, **arguments):
        return result_of(self.send(tool, key, **arguments))


@pytest.fixture
def tools(acme):
    stock_shop(acme, ships=False)
    return UcpTools(Ucp.of(acme))


def error_of(response):
    error = response.json()["error"]
    return response.status, error["code"], error["data"]["code"]


@pytest.mark.parametrize(("mode", "version"), [("auto", LATEST), ("legacy", PREVIOUS)])
def test_the_official_client_buys(acme, web, mode, version):
    stock_shop(acme, ships=False)
    tools = UcpTools(Ucp.of(acme, profile(version)))
    headers = {"Authorization": f"Bearer {acme.keys['agent']}"}

    async def buy():
        async with official_client(f"{web}/ucp/mcp", headers, mode=mode) as client:

            async def call(tool, key=None, **arguments):
                result = await client.call_tool(tool, tools.arguments(key, **arguments))
                return result.structured_content

            checkout = (await call("create_checkout", checkout=cart()))["id"]
            await call("update_checkout", id=checkout, checkout=cart(MUG=3))
            paid = await call("complete_checkout", "key", id=checkout, checkout=payment())
            assert await call("complete_checkout", "key", id=checkout, checkout=payment()) == paid
            return await call("get_order", id=paid["order"]["id"])

    order = asyncio.run(buy())

    [native] = acme.orders()
    assert (order["ucp"]["version"], order["id"]) == (version, native["order_id"])
    assert native["amount_captured"] == 4500


@pytest.mark.fast
def test_a_retry_is_compared_by_its_arguments(tools):
    body = cart(codes=["FIVE"])

    first = tools.call("create_checkout", "key", checkout=body)
    reordered = tools.call("create_checkout", "key", checkout=dict(reversed(body.items())))
    other = tools.send("create_checkout", "key", checkout=cart())

    assert reordered == first
    assert error_of(other) == (409, -32000, "idempotency_key_reused")


def test_a_registered_platform_signs_instead_of_sending_a_key(tools, settings):
    shop, signer = tools.ucp.shop, Signer(key=p256())
    settings.SARVEX_DEFAULT_MERCHANT = shop.id
    ucp = Ucp.of(shop, profile(keys=[signer.jwk])).register("gemini", "signature")
    params = {"name": "create_checkout", "arguments": UcpTools(ucp).arguments(checkout=cart())}
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}

    unsigned = ucp.call("POST", "/mcp", message)
    ucp.signer = signer
    signed = ucp.call("POST", "/mcp", message)

    assert error_of(unsigned) == (401, -32000, "signature_missing")
    assert result_of(signed)["status"] == "ready_for_complete"


def test_protocol_errors_are_json_rpc_errors_and_have_no_effect(tools):
    shop, checkout = tools.ucp.shop, tools.call("create_checkout", checkout=cart())["id"]
    old = UcpTools(Ucp.of(shop, profile("2020-01-01")))
    stranger = UcpTools(Ucp(shop, tools.ucp.profile_url, api_key="wrong"))
    operator = UcpTools(Ucp(shop, tools.ucp.profile_url, api_key=shop.keys["operator"]))
    invalid, no_key = (400, -32602, "invalid_request"), (400, -32602, "idempotency_key_missing")
    cases = [
        (tools.send("create_checkout", meta=None), (400, -32001, "invalid_profile_url")),
        (old.send("create_checkout", checkout=cart()), (422, -32001, "version_unsupported")),
        (stranger.send("create_checkout", checkout=cart()), (401, -32000, "unauthenticated")),
        (operator.send("cancel_checkout", "key", id=checkout), (403, -32000, "forbidden")),
        (tools.send("create_checkout"), invalid),
        (tools.send("create_checkout", checkout={"line_items": 1}), invalid),
        (tools.send("get_order", id=[7]), invalid),
        (tools.send("update_checkout", id=checkout, checkout=cart() | {"id": "cs_1"}), invalid),
        (tools.send("complete_checkout", id=checkout, checkout=payment()), no_key),
        (tools.send("cancel_checkout", id=checkout), no_key),
        (tools.send("cancel_checkout", [7], id=checkout), (400, -32602, "idempotency_key_invalid")),
    ]

    assert [error_of(response) for response, _ in cases] == [expected for _, expected in cases]
    assert [row.status for row in CheckoutSession.objects.filter(merchant_id=shop.id)] == ["open"]
