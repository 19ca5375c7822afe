"""The placeholder for erased personal data."""

from __future__ import annotations

from typing import Any

ERASED = "[erased]"


def is_known_address(address: dict[str, Any] | None) -> bool:
    """Whether there is a shipping address, and not just the region that an erasure keeps."""
    return bool(address and address.get("line1") != ERASED)


def may_be_erased(buyer: dict[str, Any], address: dict[str, Any] | None) -> bool:
    """Whether a purchase has no more personal details than an erasure leaves."""
    address = address or {}
    return address.get("line1") == ERASED or not (buyer or address.get("line1"))
