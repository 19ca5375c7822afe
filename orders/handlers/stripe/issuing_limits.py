"""A card's spending limits (https://docs.stripe.com/issuing/controls/spending-controls).

Stripe does not say who set a limit. So each update also writes Sarvex's limits and the merchant's
to the card's metadata, and any later difference is the merchant's edit. One request writes both,
so this holds after a lost response or a database restore.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import stripe

from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.documents import nested
from orders.handlers.stripe.errors import describe_status
from orders.handlers.stripe.lists import wrap_read_errors

INTERVALS = {
    "purchase": "per_authorization",
    "day": "daily",
    "week": "weekly",
    "month": "monthly",
    "total": "all_time",
}
NAMES = {interval: name for name, interval in INTERVALS.items()}
DEFAULT_LIMITS = {"day": 50_000}  # of a card that was created without any
OWN_KEY, STRICTER_KEY = "sarvex_limits", "sarvex_stricter_limits"
METADATA_LIMIT = re.compile(rf"({'|'.join(INTERVALS)})=([0-9]+)")


def spending_limits(limits: Mapping[str, int]) -> list[dict[str, Any]]:
    """Return Stripe's `spending_limits`, always in the same order."""
    return [
        {"amount": limits[name], "interval": interval}
        for name, interval in INTERVALS.items()
        if name in limits
    ]


def set_limits(
    client: stripe.StripeClient,
    reference: str,
    limits: Mapping[str, int],
    previous: Mapping[str, int] | None = None,
) -> dict[str, int]:
    """Set the limits, but keep and return the merchant's stricter ones.

    `previous` replaces the metadata until the first update. Raises `ProviderUnreadable`.
    """
    cards = client.v1.issuing.cards
    with wrap_read_errors():
        card = cards.retrieve(reference).to_dict()
        controls, current = card["spending_controls"], _limits_of(card)
        own = _limits_in_metadata(card, OWN_KEY) or (
            current if previous is None else previous or DEFAULT_LIMITS
        )
        stricter = _stricter(current, own, known=_limits_in_metadata(card, STRICTER_KEY))
        wanted = _lowest(limits, stricter)
        if (current, own) == (wanted, limits):
            return stricter
        # Stripe does not document whether an update keeps the controls that it omits.
        kept = {
            name: value
            for name, value in controls.items()
            if value and name.startswith(("allowed_", "blocked_"))
        }
        others = [limit for limit in controls["spending_limits"] or () if not _is_ours(limit)]
        params: Any = {
            "spending_controls": {**kept, "spending_limits": [*spending_limits(wanted), *others]},
            # Stripe merges metadata, so the id of the last change of status stays.
            "metadata": {OWN_KEY: _format_limits(limits), STRICTER_KEY: _format_limits(stricter)},
        }
        try:
            card = cards.update(reference, params).to_dict()
        except stripe.StripeError as error:
            status = describe_status(error)
            raise ProviderUnreadable(f"Stripe did not confirm the limits: {status}") from error
        if _limits_of(card) != wanted:
            raise ProviderUnreadable("Stripe returned different limits.")
    return stricter


def _stricter(
    current: Mapping[str, int], own: Mapping[str, int], *, known: Mapping[str, int]
) -> dict[str, int]:
    """Return the merchant's limits. A `known` one can be hidden behind a lower one of Sarvex."""
    stricter = {}
    for name, amount in current.items():
        if name not in own or amount < own[name]:
            stricter[name] = amount
        elif name in known and amount == own[name] <= known[name]:
            stricter[name] = known[name]
    return stricter


def _lowest(*limits: Mapping[str, int]) -> dict[str, int]:
    names = {name for amounts in limits for name in amounts}
    return {name: min(amounts[name] for amounts in limits if name in amounts) for name in names}


def _is_ours(limit: dict[str, Any]) -> bool:
    return not limit.get("categories") and limit["interval"] in INTERVALS.values()


def _limits_of(card: dict[str, Any]) -> dict[str, int]:
    limits = filter(_is_ours, card["spending_controls"]["spending_limits"] or ())
    return _lowest(*({NAMES[limit["interval"]]: limit["amount"]} for limit in limits))


def _format_limits(limits: Mapping[str, int]) -> str:
    return " ".join(f"{name}={amount}" for name, amount in sorted(limits.items()))


def _limits_in_metadata(card: dict[str, Any], key: str) -> dict[str, int]:
    note = nested(card, "metadata").get(key, "")
    return {name: int(amount) for name, amount in METADATA_LIMIT.findall(note)}
