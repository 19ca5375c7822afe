"""A merchant's setup progress, derived from its data."""

from __future__ import annotations

from dataclasses import dataclass

from orders.merchants.providers import ProviderStatus, providers_of
from orders.merchants.trial_purchase import ORDER_NUMBER_PREFIX
from orders.models import ApiKey, Merchant, Order

RECENT_ORDERS = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class SetupProgress:
    providers: list[ProviderStatus]
    has_store: bool  # a remote store, or a product in the catalogue
    has_key: bool
    has_order: bool

    @property
    def has_provider(self) -> bool:
        """Whether a provider can take payments and deliver its events."""
        return any(
            p.is_configured and not (p.lacks_webhook_secret or p.is_disabled)
            for p in self.providers
        )

    @property
    def steps(self) -> tuple[bool, ...]:
        return self.has_provider, self.has_store, self.has_key, self.has_order

    @property
    def done(self) -> int:
        return sum(self.steps)

    @property
    def is_complete(self) -> bool:
        return all(self.steps)


def setup_progress(merchant: Merchant) -> SetupProgress:
    return SetupProgress(
        providers=providers_of(merchant.id),
        has_store=merchant.store_id is not None or merchant.products.exists(),
        has_key=merchant.api_keys.filter(revoked_at=None).exclude(role=ApiKey.Role.STORE).exists(),
        has_order=bool(_recent_order_numbers(merchant)),
    )


def unfinished_setup(merchant: Merchant) -> SetupProgress | None:
    """Return the progress of a merchant that has steps left and no orders but test purchases."""
    if not all(
        number.startswith(ORDER_NUMBER_PREFIX) for number in _recent_order_numbers(merchant)
    ):
        return None
    progress = setup_progress(merchant)
    return None if progress.is_complete else progress


def _recent_order_numbers(merchant: Merchant) -> list[str]:
    orders = Order.objects.filter(merchant=merchant).order_by("-created_at", "-id")
    numbers = orders.values_list("merchant_order_id", flat=True)[:RECENT_ORDERS]
    return [number or "" for number in numbers]
