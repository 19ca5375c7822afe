"""Apply a provider's webhook about cards."""

from __future__ import annotations

from orders.handlers.base import ProviderEventData
from orders.models import Merchant


def apply_event(merchant: Merchant, handler: str, notice: ProviderEventData, *, actor: str) -> str:
    """Read what the event is about, and describe the effect. Raise `ProviderSilent` to retry."""
    raise NotImplementedError
