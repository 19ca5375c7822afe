"""A card's spending limits (https://docs.stripe.com/issuing/controls/spending-controls)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import stripe

from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.lists import readable

INTERVALS = {
    "purchase": "per_authorization",
    "day": "daily",
    "week": "weekly",
    "month": "monthly",
    "total": "all_time",
}


def spending_limits(limits: Mapping[str, int]) -> list[dict[str, Any]]:
    """Return Stripe's `spending_limits`, always in the same order."""
    return [
        {"amount": limits[name], "interval": interval}
        for name, interval in INTERVALS.items()
        if name in limits
    ]


def set_limits(client: stripe.StripeClient, reference: str, limits: Mapping[str, int]) -> None:
    """Replace the card's limits if they differ. Raises `ProviderUnreadable`.

    It sends no metadata, because the operation id there proves the last change of status.
    """
    cards, wanted = client.v1.issuing.cards, spending_limits(limits)
    with readable():
        controls = cards.retrieve(reference).to_dict()["spending_controls"]
        if _matches(controls, wanted):
            return
        # Stripe does not document whether an update keeps the controls that it omits.
        kept = {
            name: value
            for name, value in controls.items()
            if value and name.startswith(("allowed_", "blocked_"))
        }
        others = [limit for limit in controls["spending_limits"] or () if not _is_ours(limit)]
        params: Any = {"spending_controls": {**kept, "spending_limits": [*wanted, *others]}}
        try:
            card = cards.update(reference, params).to_dict()
        except stripe.StripeError as error:
            status = error.http_status or "no response"
            raise ProviderUnreadable(f"Stripe did not confirm the limits: {status}") from error
        if not _matches(card["spending_controls"], wanted):
            raise ProviderUnreadable("Stripe returned different limits.")


def _is_ours(limit: dict[str, Any]) -> bool:
    return not limit.get("categories") and limit["interval"] in INTERVALS.values()


def _matches(controls: dict[str, Any], wanted: list[dict[str, Any]]) -> bool:
    current, expected = (
        {(limit["interval"], limit["amount"]) for limit in limits if _is_ours(limit)}
        for limits in (controls["spending_limits"] or (), wanted)
    )
    return current == expected
