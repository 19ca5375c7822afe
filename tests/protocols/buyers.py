"""One interface to every protocol, for tests that must hold in all of them."""

from __future__ import annotations

from dataclasses import dataclass

from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp, result_of
from tests.protocols.ucp import Ucp, cart, payment
from tests.support.shops.shop import Reply, Shop, new_key
from tests.support.shops.stores import items, open_cart

PAID, PENDING, DECLINED = "paid", "pending", "declined"
# The checkout was paid by another request.
TOO_LATE = "too late"


@dataclass(frozen=True)
class Outcome:
    """A completion's protocol-independent result. `document` is its payload."""

    meaning: str
    document: dict
    order_id: str | None = None


def unexpected(response: Reply) -> AssertionError:
    return AssertionError(f"unexpected response: {response.status} {response.content!r}")


class NativeBuyer:
    def __init__(self, shop: Shop):
        self.shop = shop

    def open(self) -> str:
        return open_cart(self.shop, items(MUG=2))

    def complete(self, checkout_id: str, key: str, token: str) -> Outcome:
        response = self.shop.complete(checkout_id, key, token)
        document = response.json()
        if response.status == 200:
            return Outcome(PAID, document, document["order_id"])
        if response.status == 202 or (response.status == 409 and document["retryable"]):
            return Outcome(PENDING, document)
        if response.status == 402:
            return Outcome(DECLINED, document)
        if document["code"] == "checkout_already_completed":
            return Outcome(TOO_LATE, document)
        raise unexpected(response)


class AcpBuyer:
    def __init__(self, shop: Shop):
        self.client = Acp(shop)

    def open(self) -> str:
        return self.client.open()

    def complete(self, checkout_id: str, key: str, token: str) -> Outcome:
        response = self.client.complete(checkout_id, token, key=key)
        document = response.json()
        if response.status == 200 and document["status"] == "completed":
            return Outcome(PAID, document, document["order"]["id"])
        if response.status == 200 and "payment_declined" in _codes(document):
            return Outcome(DECLINED, document)
        if response.status != 409:
            raise unexpected(response)
        if document["code"] == "checkout_already_completed":
            return Outcome(TOO_LATE, document)
        assert document["code"] in ("idempotency_in_flight", "checkout_in_progress"), document
        assert int(response.headers["Retry-After"]) > 0
        return Outcome(PENDING, document)


class UcpBuyer:
    def __init__(self, shop: Shop):
        self.client = Ucp.of(shop)

    def open(self) -> str:
        return self.client.open()

    def complete(self, checkout_id: str, key: str, token: str) -> Outcome:
        response = self.client.complete(checkout_id, token, key=key)
        if response.status == 409 and response.json()["code"] == "checkout_already_completed":
            return Outcome(TOO_LATE, response.json())
        if response.status != 200:
            raise unexpected(response)
        return _ucp_outcome(response.json())


class UcpMcpBuyer:
    def __init__(self, shop: Shop):
        self.client, self.handler = Mcp(shop, path="/ucp/mcp"), shop.handler
        self.profile_url = Ucp.of(shop).profile_url

    def _send(self, tool: str, key: str, **arguments) -> Reply:
        meta = {"ucp-agent": {"profile": self.profile_url}, "idempotency-key": key}
        return self.client.send(tool, meta=meta, **arguments)

    def open(self) -> str:
        response = self._send("create_checkout", new_key(), checkout=cart())
        return response.json()["result"]["structuredContent"]["id"]

    def complete(self, checkout_id: str, key: str, token: str) -> Outcome:
        body = payment(token, self.handler)
        response = self._send("complete_checkout", key, id=checkout_id, checkout=body)
        if "result" in response.json():
            return _ucp_outcome(response.json()["result"]["structuredContent"])
        if response.json()["error"]["data"]["code"] == "checkout_already_completed":
            return Outcome(TOO_LATE, response.json())
        raise unexpected(response)


class McpBuyer:
    def __init__(self, shop: Shop):
        self.client, self.handler = Mcp(shop), shop.handler

    def open(self) -> str:
        return self.client.create()

    def send(self, checkout_id: str, key: str, token: str, **arguments) -> Reply:
        return self.client.send(
            "complete_checkout",
            checkout_id=checkout_id,
            idempotency_key=key,
            payment={"handler": self.handler, "token": token},
            **arguments,
        )

    def complete(self, checkout_id: str, key: str, token: str) -> Outcome:
        response = self.send(checkout_id, key, token)
        document = result_of(response)
        if document.get("status") == "completed":
            return Outcome(PAID, document, document["order_id"])
        if document.get("status") == "pending":
            return Outcome(PENDING, document)
        if document["error"]["code"] == "payment_declined":
            return Outcome(DECLINED, document)
        raise unexpected(response)


def _ucp_outcome(checkout: dict) -> Outcome:
    if checkout["status"] == "completed":
        return Outcome(PAID, checkout, checkout["order"]["id"])
    if checkout["status"] == "complete_in_progress":
        assert "order" not in checkout
        assert "payment_failed" not in _codes(checkout)
        return Outcome(PENDING, checkout)
    assert "payment_failed" in _codes(checkout), checkout
    return Outcome(DECLINED, checkout)


def _codes(session: dict) -> list[str]:
    return [message.get("code") for message in session.get("messages", [])]


BUYERS = {"mcp": McpBuyer, "ucp": UcpBuyer, "ucp over mcp": UcpMcpBuyer, "acp": AcpBuyer}
