"""Two MCP clients for tests: a small one for a `Shop`, and the official one."""

from __future__ import annotations

import json
import re
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, Shop
from tests.support.shops.stores import items

VERSION = "2026-07-28"


def tool_request(name: str, arguments: dict[str, Any]) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the body and headers of a tool call, without authentication."""
    meta = {
        "io.modelcontextprotocol/protocolVersion": VERSION,
        "io.modelcontextprotocol/clientCapabilities": {},
        "io.modelcontextprotocol/clientInfo": {"name": "test-client", "version": "1"},
    }
    params = {"name": name, "arguments": arguments, "_meta": meta}
    headers = {"MCP-Protocol-Version": VERSION, "Mcp-Method": "tools/call", "Mcp-Name": name}
    return {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}, headers


def result_of(response: Reply) -> dict[str, Any]:
    """Return a tool's full result, and check the compact one that a model reads."""
    assert response.status == 200, response.content
    result = response.json()["result"]
    document = result["structuredContent"]
    assert json.loads(result["content"][0]["text"]) == document
    assert result["isError"] == ("error" in document)
    full = result.get("_meta", {}).get("sarvex/full", document)
    assert document.get("next_step") == full.get("next_step")
    named = set(re.findall(r"`(\w+)[`.]", full.get("next_step", "")))
    lost = {name for name in named if full.get(name) and name not in document}
    assert not lost - {"line_items", "id"}, f"`next_step` names {lost}, which a model cannot see"
    return full


@dataclass
class Mcp:
    """Calls tools in process, or over HTTP for `shop.at(url)`. `token` replaces the agent's key."""

    shop: Shop
    token: str | None = None
    path: str = "/mcp"

    def send(self, tool: str, /, **arguments: Any) -> Reply:
        body, headers = tool_request(tool, arguments)
        return self.shop.call("POST", self.path, body, token=self.token, headers=headers)

    def call(self, tool: str, /, **arguments: Any) -> dict[str, Any]:
        return result_of(self.send(tool, **arguments))

    def create(self, line_items: Any = None, **arguments: Any) -> str:
        """Create a checkout, by default of two mugs, and return its id."""
        checkout = self.call("create_checkout", line_items=line_items or items(MUG=2), **arguments)
        assert "error" not in checkout, checkout
        return checkout["checkout_id"]

    def complete(
        self, checkout_id: str, key: str | None, pm: str = "pm_card_visa", **arguments: Any
    ) -> dict[str, Any]:
        """Return `status` (completed, pending or requires_action) and `order_id`, or `error`."""
        return self.call(
            "complete_checkout",
            checkout_id=checkout_id,
            idempotency_key=key,
            payment={"handler": self.shop.handler, "token": pm},
            **arguments,
        )


@asynccontextmanager
async def official_client(url: str, headers: dict[str, str], *, mode: str):
    """Connect the `mcp` package's client. `mode` is "auto" or "legacy"."""
    # Importing these takes a second, which other tests need not wait for.
    import httpx2
    from mcp import Client
    from mcp.client.streamable_http import streamable_http_client

    async with (
        httpx2.AsyncClient(headers=headers, timeout=TEST_TIMEOUT, trust_env=False) as http,
        Client(streamable_http_client(url, http_client=http), mode=mode) as client,
    ):
        yield client


async def buy_with_official_client(url: str, headers: dict[str, str], *, mode: str, sku: str):
    """Buy two of a product, retrying with a new key. Return the protocol version and the order."""
    async with official_client(url, headers, mode=mode) as client:

        async def call(tool, **arguments):
            result = await client.call_tool(tool, arguments)  # checks the output schema
            assert not result.is_error, result.content
            return result.structured_content

        [product] = (await call("find_products", sku=sku))["data"]
        checkout = await call("create_checkout", line_items=items(**{product["sku"]: 2}))
        purchase = {
            "checkout_id": checkout["checkout_id"],
            "payment": {"handler": "stripe", "token": "pm_card_visa"},
            "expected_amount_total": checkout["amount_total"],
        }
        key = checkout["checkout_id"]
        paid = await call("complete_checkout", **purchase, idempotency_key=f"{key}-1")
        again = await call("complete_checkout", **purchase, idempotency_key=f"{key}-2")
        assert again["order_id"] == paid["order_id"]
        return client.protocol_version, await call("get_order", order_id=paid["order_id"])
