"""A check's sample purchase. Its provider fields come from the same code as a real one's."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from django.conf import settings
from django.utils import timezone

from orders.core.charge_details import describe, order_details, shipping_details
from orders.handlers.payment_forms import Browser, Visit
from orders.models import CheckoutSession, Merchant

BUYER = {"name": "Zoë Tester", "email": "provider-check@example.com", "phone": "+14155550123"}
ADDRESS = {
    "line1": "1 Market Street",
    "line2": "Suite 200",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}
IP_ADDRESS = "192.0.2.1"  # reserved for documentation
USER_AGENT = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"


def base_url() -> str:
    return str(settings.SARVEX_URL or "https://example.com").rstrip("/")


def sample_browser(risk: dict[str, Any], *, wants_challenge: bool = False) -> Browser:
    return Browser(
        origin=base_url(),
        ip_address=IP_ADDRESS,
        user_agent=USER_AGENT,
        risk=risk,
        wants_challenge=wants_challenge,
    )


@dataclass(frozen=True)
class Purchase:
    amount: int
    currency: str
    seed: str = field(default_factory=lambda: secrets.token_hex(16))  # of its ids

    def metadata(self, merchant_id: str) -> dict[str, str]:
        return {
            "sarvex_merchant": merchant_id,
            "sarvex_checkout": f"cs_{self._digits[:32]}",
            "sarvex_order": self._digits[:24],
            "sarvex_request": self._digits[32:48],
            "sarvex_shop_order": self._digits[48:],
        }

    def charge_fields(self) -> dict[str, Any]:
        """Return the fields of a `ChargeRequest` that come from the checkout."""
        number = f"CHECK-{self._digits[:6].upper()}"  # Braintree takes 12 characters
        extra = self.amount // 1000 * 100  # some currencies allow only multiples of 100
        item = {"sku": "CHECK", "name": "Sarvex provider check", "quantity": 1}
        checkout = CheckoutSession(
            line_items=[item | {"unit_amount": self.amount - extra}],
            shipping_amount=extra,
            tax_amount=extra,
            discount_amount=extra,
            shipping_address=ADDRESS,
        )
        return {
            "description": describe(checkout, number),
            "order": order_details(checkout, BUYER, number),
            "shipping": shipping_details(checkout, BUYER),
        }

    def visit(self, merchant: Merchant, *, capture: bool, challenge: bool, saves: bool) -> Visit:
        fields = self.charge_fields()
        return Visit(
            id=secrets.token_hex(16),
            opened_at=timezone.now(),
            merchant_name=merchant.name,
            amount=self.amount,
            currency=self.currency,
            capture=capture,
            order=fields["order"],
            shipping=fields["shipping"],
            wants_challenge=challenge or saves,
            saves_method=saves,
            takes_wallets=not challenge,
            ip_address=IP_ADDRESS,
        )

    @property
    def _digits(self) -> str:
        return sha256(self.seed.encode()).hexdigest()
