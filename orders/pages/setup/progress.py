"""The steps of a merchant's setup, and the state of each, derived from its data."""

from __future__ import annotations

from dataclasses import dataclass

from django.conf import settings

from orders.base.actor_names import USER_SUFFIX
from orders.merchants.providers import ProviderStatus, modes_of, providers_of
from orders.models import AgentSettings, ApiKey, Merchant
from orders.pages.agents.assistants import Assistants, assistants_of
from orders.platforms.agent_settings import LINKS
from orders.platforms.page_keys import page_key_problem
from orders.stores.catalogue.tax_warnings import tax_warnings

RECENT_ORDERS = 10
TITLES = {
    "details": "Shop details and legal links",
    "provider": "Payment provider",
    "products": "Products",
    "shipping": "Shipping",
    "tax": "Tax",
    "trial": "Trial order",
    "assistants": "Assistants",
    "live": "Go live",
}
DONE, TO_DO, SKIPPED, NOT_NEEDED = "Done", "To do", "Skipped", "Not needed"
IN_STORE = "In your store"  # Sarvex has not checked it


@dataclass(frozen=True, slots=True, kw_only=True)
class SetupProgress:
    states: dict[str, str]  # by step, in the order of `TITLES`
    providers: list[ProviderStatus]
    key_problems: dict[str, str]  # by enabled handler
    missing_details: list[str]
    tax_warnings: list[str]
    has_provider: bool  # one can take payments and deliver its events
    has_store: bool  # a remote store, or a product for sale in the catalogue
    has_key: bool

    @property
    def steps(self) -> tuple[bool, ...]:
        return tuple(state != TO_DO for state in self.states.values())

    @property
    def done(self) -> int:
        return sum(self.steps)

    @property
    def next_step(self) -> str:
        return next((name for name, state in self.states.items() if state == TO_DO), "")

    @property
    def is_complete(self) -> bool:
        """A shop that has skipped assistants has no next step, but is not complete."""
        return not self.next_step and self.states["assistants"] == DONE


def setup_progress(merchant: Merchant, *, assistants: Assistants | None = None) -> SetupProgress:
    """Without `assistants`, they are assumed to connect at `SARVEX_URL`."""
    assistants = assistants or assistants_of(merchant, settings.SARVEX_URL)
    providers, modes = providers_of(merchant.id), modes_of(merchant)
    enabled = [row for row in providers if row.is_configured and not row.is_disabled]
    key_problems = {row.handler: page_key_problem(merchant.id, row.handler) for row in enabled}
    has_events = [not row.lacks_webhook_secret for row in enabled]
    products = merchant.products.filter(is_active=True)
    is_connected, has_rates = merchant.store_id is not None, merchant.tax_rates.exists()
    has_store = is_connected or products.exists()
    missing = _missing_details(merchant, has_rates=has_rates)
    warnings = tax_warnings(merchant) if has_rates and not is_connected else []
    done = {
        "details": not missing,
        "provider": bool(enabled) and all(has_events) and not any(key_problems.values()),
        "products": has_store,
        "shipping": merchant.shipping_options.exists(),
        "tax": has_rates and not warnings,
        "trial": merchant.orders.filter(amount_captured__gt=0).exists(),
        "assistants": assistants.is_ready,
        "live": merchant.is_live,
    }
    skipped = set(merchant.skipped_steps.split()) - (set() if any(has_events) else {"provider"})
    sends_prices = not merchant.products.exists() and _has_sold(merchant)
    knows_goods = has_store or sends_prices or "products" in skipped
    unneeded = {
        "products": sends_prices,
        "shipping": knows_goods and not products.filter(requires_shipping=True).exists(),
        "tax": knows_goods and not products.filter(taxable=True).exists(),
        "live": bool(modes.other) and not modes.test,  # its handlers do not report their mode
    }

    def state_of(name: str) -> str:
        if is_connected and name in ("shipping", "tax"):
            return IN_STORE
        if done[name]:
            return DONE
        return SKIPPED if name in skipped else NOT_NEEDED if unneeded.get(name) else TO_DO

    return SetupProgress(
        states={name: state_of(name) for name in TITLES},
        providers=providers,
        key_problems=key_problems,
        missing_details=missing,
        tax_warnings=warnings,
        has_provider=any(has_events),
        has_store=has_store,
        has_key=merchant.api_keys.filter(revoked_at=None).exclude(role=ApiKey.Role.STORE).exists(),
    )


def unfinished_setup(merchant: Merchant) -> SetupProgress | None:
    """Return the progress of a merchant that has steps left and has not begun to sell."""
    if _has_sold(merchant) or (merchant.is_live and merchant.orders.exists()):
        return None
    progress = setup_progress(merchant)
    return progress if progress.next_step else None


def _missing_details(merchant: Merchant, *, has_rates: bool) -> list[str]:
    links = AgentSettings.of(merchant.id).links
    is_set = {
        "address": merchant.seller_address,
        "tax number": merchant.tax_number or not has_rates,
        "time zone": merchant.chosen_time_zone,
        **{LINKS[name].lower(): links.get(name) for name in ("terms", "privacy")},
    }
    return [label for label, value in is_set.items() if not value]


def _has_sold(merchant: Merchant) -> bool:
    """Whether a recent order came from outside the merchant's own pages."""
    actors = merchant.orders.order_by("-created_at", "-id").values_list("actor", flat=True)
    return any(not actor.endswith(USER_SUFFIX) for actor in actors[:RECENT_ORDERS])
