"""The UCP versions and capabilities that Sarvex serves, and their negotiation with a platform."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from orders.api.ucp.errors import ProtocolError

LATEST, PREVIOUS = VERSIONS = ("2026-08-25", "2026-04-08")

CHECKOUT = "dev.ucp.shopping.checkout"
FULFILLMENT = "dev.ucp.shopping.fulfillment"
DISCOUNT = "dev.ucp.shopping.discount"
ORDER = "dev.ucp.shopping.order"
CART = "dev.ucp.shopping.cart"
SEARCH = "dev.ucp.shopping.catalog.search"
LOOKUP = "dev.ucp.shopping.catalog.lookup"
# The capabilities that each extension extends. It is active only with one of them.
PARENTS = {FULFILLMENT: (CHECKOUT,), DISCOUNT: (CHECKOUT, CART)}
CHECKOUT_EXTENSIONS = tuple(PARENTS)
CAPABILITIES = (CHECKOUT, *CHECKOUT_EXTENSIONS, ORDER, CART, SEARCH, LOOKUP)


@dataclass(frozen=True, slots=True)
class Agreement:
    """A protocol version, and the capabilities that both sides have at that version."""

    version: str
    capabilities: tuple[str, ...]

    def envelope(self, capability: str) -> dict[str, Any]:
        """Return a response's `ucp`, which names its capability and the active extensions."""
        relevant = {
            name: [{"version": self.version}]
            for name in self.capabilities
            if capability in PARENTS.get(name, (name,))
        }
        return {"version": self.version, "status": "success", "capabilities": relevant}


def negotiate(profile: Mapping[str, Any]) -> Agreement:
    """Intersect a platform's profile with ours. Raises `ProtocolError` for another version."""
    version, offered = profile["ucp"]["version"], profile["ucp"]["capabilities"]
    if version not in VERSIONS:
        raise ProtocolError(
            422,
            "version_unsupported",
            f"The platform's profile has UCP version {version}. Supported versions:"
            f" {', '.join(VERSIONS)}.",
        )
    names = [
        name
        for name in CAPABILITIES
        if any(entry.get("version") == version for entry in offered.get(name, ()))
    ]
    active = (name for name in names if set(PARENTS.get(name, (name,))).intersection(names))
    return Agreement(version, tuple(active))
