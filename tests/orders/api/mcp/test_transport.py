"""MCP's transport: both handshakes, and JSON-RPC errors for invalid requests."""

from __future__ import annotations

import asyncio
import re

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.protocols.mcp import (
    VERSION,
    buy_with_official_client,
    official_client,
    tool_request,
)
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow

CALL, HEADERS = tool_request("find_products", {})


def rpc(method, **params):
    return {"jsonrpc": "2.0", "id": 7, "method": method, "params": params}


def bearer(key):
    return {"Authorization": f"Bearer {key}"}


class TestOfficialClient:
    @pytest.mark.sample("auto-2026-07-28")
    @pytest.mark.parametrize(("mode", "version"), [("auto", VERSION), ("legacy", "2025-11-25")])
    def test_buys_and_explains_a_wrong_key(self, acme, web, stripe, mode, version):
        add_product(acme)
        url = f"{web}/mcp"

        async def connect_with_a_wrong_key():
            async with official_client(url, bearer("wrong"), mode=mode):
                pass

        negotiated, order = asyncio.run(
            buy_with_official_client(url, bearer(acme.keys["agent"]), mode=mode, sku="MUG")
        )
        with pytest.raises(ExceptionGroup) as failure:
            asyncio.run(connect_with_a_wrong_key())

        assert (negotiated, order["amount_captured"]) == (version, 3000)
        assert len(stripe.requests(account=acme.account, method="POST")) == 1
        assert failure.group_contains(Exception, match="The API key is invalid")

    def test_runs_the_example_in_the_manual(self, acme, web, monkeypatch, capsys):
        add_product(acme, "TEE-M")
        section = (
            (CHECKOUT / "docs/agents/protocols.md").read_text("utf-8").partition("\n## MCP\n")[2]
        )
        example = re.findall(r"```python\n(.*?)```", section, re.DOTALL)[0]
        monkeypatch.setenv("SARVEX_URL", web)
        monkeypatch.setenv("SARVEX_KEY", acme.keys["agent"])
        monkeypatch.setenv("NO_PROXY", "*")

        exec(example, {})  # noqa: S102

        [order] = acme.orders()
        assert capsys.readouterr().out == f"completed {order['order_id']}\n"


class TestMessages:
    def test_negotiates_old_versions_and_names_the_handlers(self, acme):
        for requested, version in [("2024-11-05", "2024-11-05"), (["x"], "2025-11-25")]:
            result = acme.call("POST", "/mcp/", rpc("initialize", protocolVersion=requested))

            assert result.json()["result"]["protocolVersion"] == version
            assert "payment handlers: stripe (card" in result.json()["result"]["instructions"]

    def test_serves_notifications_and_batches(self, acme):
        notification = {"jsonrpc": "2.0", "method": "notifications/initialized"}

        accepted = acme.call("POST", "/mcp", notification)
        ping, invalid = acme.call("POST", "/mcp", [notification, rpc("ping"), 3]).json()

        assert (accepted.status, accepted.content) == (202, b"")
        assert ping == {"jsonrpc": "2.0", "id": 7, "result": {}}
        assert invalid["error"]["code"] == -32600

    def test_rejects_bad_requests_with_json_rpc_errors(self, acme):
        modern = {"MCP-Protocol-Version": VERSION}
        unknown_method = {**CALL, "method": "prompts/list"}
        cases = [
            (405, -32600, {"method": "GET"}),
            (405, -32600, {"method": "DELETE"}),
            (404, -32600, {"path": "/mcp/sse"}),
            (403, -32000, {"headers": {"Origin": "https://rival.example"}}),
            (401, -32000, {"token": "wrong"}),
            (401, -32000, {"token": "wrong", "body": CALL, "headers": HEADERS}),
            (400, -32700, {"raw": b"{"}),
            (400, -32600, {"raw": b""}),
            (413, -32600, {"raw": b" " * 300_000}),
            (415, -32600, {"content_type": "text/plain"}),
            (400, -32600, {"body": []}),
            (400, -32600, {"body": [CALL], "headers": modern}),
            (400, -32600, {"body": {"id": 1, "method": "ping"}}),
            (400, -32600, {"body": {"jsonrpc": "2.0", "method": "tools/call"}}),
            (400, -32600, {"body": {**rpc("ping"), "id": True}}),
            (400, -32602, {"body": {**rpc("ping"), "params": [1]}}),
            (400, -32022, {"headers": {"MCP-Protocol-Version": "2099-01-01"}}),
            (400, -32602, {"headers": modern}),
            (400, -32020, {"body": CALL}),
            (400, -32020, {"body": CALL, "headers": HEADERS | {"Mcp-Name": "get_order"}}),
            (
                404,
                -32601,
                {"body": unknown_method, "headers": modern | {"Mcp-Method": "prompts/list"}},
            ),
            (200, -32601, {"body": rpc("prompts/list")}),
            (200, -32602, {"body": rpc("tools/call", name=["refund"])}),
            (200, -32602, {"body": rpc("tools/call", name="get_order", arguments=[])}),
        ]
        for status, code, changes in cases:
            response = acme.call(
                **{"method": "POST", "path": "/mcp", "body": rpc("ping"), **changes}
            )

            assert response.headers["Content-Type"] == "application/json"
            assert (response.status, response.json()["error"]["code"]) == (status, code), (
                response.content
            )
