"""An MCP client at a merchant's own URL: a guest, or with a key or token."""

import json

from django.test import Client
from requests.structures import CaseInsensitiveDict

from tests.orders.platforms.commands import run
from tests.protocols.mcp import Mcp, tool_request
from tests.support.buyers.buyer import Tab
from tests.support.shops.shop import Reply


def open_to_guests(shop, *options):
    run("set_agent_settings", shop.id, "--guests=on", *options)


def tab_of(shop, cart):
    """Open the `buyer_url` of a tool's result."""
    tab = Tab(shop, cart["id"].partition("_secret_")[0])
    tab.go(cart["buyer_url"])
    return tab


class Chat(Mcp):
    """Sends no credentials unless it has a `token`."""

    def __init__(self, shop, token=None, *, address="127.0.0.1", path=None, headers=None):
        super().__init__(shop, token, path or f"/merchants/{shop.id}/mcp")
        credentials = {"Authorization": f"Bearer {token}"} if token else {}
        self.address, self.headers = address, credentials | (headers or {})

    def post(self, body, headers=None):
        response = Client(REMOTE_ADDR=self.address).post(
            self.path, json.dumps(body), "application/json", headers=self.headers | (headers or {})
        )
        return Reply(response.status_code, CaseInsensitiveDict(response.headers), response.content)

    def send(self, tool, /, **arguments):
        return self.post(*tool_request(tool, arguments))

    def rpc(self, method, **params):
        return self.post({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})

    def tools(self):
        return {tool["name"]: tool for tool in self.rpc("tools/list").json()["result"]["tools"]}

    def instructions(self):
        response = self.rpc("initialize", protocolVersion="2025-11-25")
        return response.json()["result"]["instructions"]
