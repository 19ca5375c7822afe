"""Charges that may take money only after the buyer has completed the bank's challenge.

A bank can ignore the request for one, also after `requires_action`, and only the authorised charge
says so. Such an intent only authorises a card. Its metadata marks it, so that webhooks,
lists and look-ups all read it alike.
"""

from __future__ import annotations

from typing import Any

from orders.base.bank_methods import BANK_METHODS

MARKER = "sarvex_after_challenge"
CAPTURE, KEEP = "capture", "keep"


def was_challenged(intent: dict[str, Any]) -> bool:
    """Whether the intent's expanded `latest_charge` shows that the buyer's bank asked them."""
    details = _field(intent, "latest_charge", "payment_method_details")
    if str(_field(details, "type")) in BANK_METHODS:  # none is paid without the account's holder
        return bool(_field(intent, "latest_charge", "paid"))
    proof = _field(details, "card", "three_d_secure")
    is_challenge = _field(proof, "authentication_flow") == "challenge"
    return bool(is_challenge and _field(proof, "result") == "authenticated")


def lacks_challenge(intent: dict[str, Any]) -> bool:
    """Whether the intent needs a challenge, and shows none."""
    return bool(_field(intent, "metadata", MARKER)) and not was_challenged(intent)


def is_provisional(intent: dict[str, Any]) -> bool:
    """Whether the intent is authorised, but its charge must still capture or cancel it."""
    if intent.get("status") != "requires_capture":
        return False
    return _field(intent, "metadata", MARKER) == CAPTURE or lacks_challenge(intent)


def was_canceled_unchallenged(intent: dict[str, Any]) -> bool:
    """Whether the intent was authorised without its challenge, and then cancelled."""
    is_released = intent.get("status") == "canceled" and _field(intent, "latest_charge", "paid")
    return bool(is_released) and lacks_challenge(intent)


def _field(value: Any, *path: str) -> Any:
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value
