"""An ACP client for a `Shop`, in process or over HTTP."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from tests.support.shops.shop import Reply, Shop, new_key

VERSION = "2026-04-17"
SESSIONS = "/acp/checkout_sessions"
CARD = "pm_card_visa"
ADDRESS = {
    "name": "Ada Byron",
    "line_one": "12 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "country": "US",
    "postal_code": "97204",
}


def create_body(**fields: Any) -> dict[str, Any]:
    """Return a body that creates a session, by default of two mugs
    (`tests.support.shops.stores.add_product`)."""
    items = [{"id": "MUG", "quantity": 2}]
    return {"currency": "usd", "capabilities": {}, "line_items": items, **fields}


def complete_body(token: str = CARD, *, handler: str = "stripe", **fields: Any) -> dict[str, Any]:
    instrument = {"type": "card", "credential": {"type": "spt", "token": token}}
    return {"payment_data": {"handler_id": handler, "instrument": instrument}, **fields}


@dataclass
class Acp:
    """A POST without a `key` gets a new one. `api_key` replaces the shop's agent key."""

    shop: Shop
    api_key: str | None = None

    def call(
        self,
        method: str,
        path: str = "",
        body: Any = None,
        *,
        key: str | None = "",
        headers: dict[str, str] | None = None,
        **options: Any,
    ) -> Reply:
        """Send a request to a path below the sessions; with `key=None` it has no key."""
        if key == "":
            key = new_key("acp") if method == "POST" else None
        headers = {"API-Version": VERSION, **(headers or {})}
        return self.shop.call(
            method, SESSIONS + path, body, key=key, token=self.api_key, headers=headers, **options
        )

    def create(self, *, key: str = "", **fields: Any) -> Reply:
        return self.call("POST", "", create_body(**fields), key=key)

    def open(self, **fields: Any) -> str:
        """Create a session and return its id."""
        response = self.create(**fields)
        assert response.status == 201, response.content
        session_id: str = response.json()["id"]
        return session_id

    def get(self, session_id: str) -> Reply:
        return self.call("GET", f"/{session_id}")

    def update(self, session_id: str, *, key: str = "", **fields: Any) -> Reply:
        return self.call("POST", f"/{session_id}", fields, key=key)

    def complete(
        self,
        session_id: str,
        token: str = CARD,
        *,
        key: str = "",
        headers: dict[str, str] | None = None,
        **fields: Any,
    ) -> Reply:
        body = complete_body(token, **{"handler": self.shop.handler, **fields})
        return self.call("POST", f"/{session_id}/complete", body, key=key, headers=headers)

    def cancel(self, session_id: str, *, key: str = "") -> Reply:
        return self.call("POST", f"/{session_id}/cancel", key=key)
