"""The discovery document. It describes the installation, and must not name a merchant."""

from __future__ import annotations

from typing import Any

VERSION = "2026-04-17"
DISCOUNT_EXTENSION = {
    "name": "discount",
    "extends": [
        "$.CheckoutSessionCreateRequest.discounts",
        "$.CheckoutSessionUpdateRequest.discounts",
        "$.CheckoutSession.discounts",
    ],
}


def discovery_document(base_url: str) -> dict[str, Any]:
    return {
        "protocol": {"name": "acp", "version": VERSION, "supported_versions": [VERSION]},
        "api_base_url": f"{base_url}/acp",
        "transports": ["rest"],
        "capabilities": {
            "services": ["checkout", "orders"],
            "extensions": [{"name": DISCOUNT_EXTENSION["name"]}],
        },
    }
