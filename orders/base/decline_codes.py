"""Decline reasons that agents and buyers must not learn: https://docs.stripe.com/declines/codes."""

from __future__ import annotations

GENERIC_CODE = "generic_decline"
GENERIC_MESSAGE = "Your card was declined."
# Each would tell a thief that the card is known to be compromised.
CONFIDENTIAL_CODES = frozenset(
    {
        "stolen_card",
        "lost_card",
        "fraudulent",
        "merchant_blacklist",
        "pickup_card",
        "restricted_card",
    }
)


def visible_code(code: str, *, for_merchant: bool) -> str:
    """Return a decline code as its reader may see it."""
    return GENERIC_CODE if code in CONFIDENTIAL_CODES and not for_merchant else code
