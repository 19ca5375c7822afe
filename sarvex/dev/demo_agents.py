"""The demo merchant's legal links and public payment settings."""

from __future__ import annotations

from django.utils import timezone

from orders.models import AgentSettings
from orders.platforms.agent_settings import LINKS, set_agent_settings
from sarvex.dev.demo import MERCHANT

# Placeholders: only the Stripe simulator receives tokens that are made with them.
STRIPE_SETTINGS = {
    "stripe.account_id": "acct_demo",
    "stripe.network_id": "profile_demo",
    "stripe.publishable_key": "pk_test_demo",
    "stripe.google_pay_merchant_id": "01234567890123456789",
}


def seed_agent_settings(*, simulates_stripe: bool) -> None:
    """Set them once, so that a developer's changes survive a restart."""
    if AgentSettings.objects.filter(merchant=MERCHANT).exists():
        return
    links = {name: f"https://shop.example/{name}" for name in LINKS}
    set_agent_settings(
        merchant_id=MERCHANT,
        values=links | (STRIPE_SETTINGS if simulates_stripe else {}),
        actor="system:command",
        now=timezone.now(),
    )
