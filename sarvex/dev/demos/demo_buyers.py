"""The demo merchant's fictional buyers."""

from __future__ import annotations

from typing import Any

from sarvex.dev.samples.baskets import basket

_GIVEN_NAMES = """
Amara Beatriz Callum Dalia Elias Freya Gideon Hana Idris Juniper Kofi Leila Marcus Nadia Oscar
Paloma Quentin Rosa Silas Tamsin Uma Vikram Willa Yara
"""
_FAMILY_NAMES = """
Abara Bellamy Castillo Dunmore Eriksen Farrow Galloway Hartley Iwasaki Jovanovic Kapoor Lindgren
Marlowe Nakamura Oyelaran Pereira Quinlan Rahimi Sandoval Thornton Underhill Varga Whitlock Zamora
"""
NAMES = [f"{given} {family}" for given in _GIVEN_NAMES.split() for family in _FAMILY_NAMES.split()]
BUDGET_BUYER = "Robin Ellis"
ERRAND_DOMAIN = "@errand.example.com"


def email_of(name: str) -> str:
    return f"{name.lower().replace(' ', '.')}@example.com"


def contact_of(name: str) -> dict[str, Any]:
    """Return a checkout's `buyer` and `shipping_address`."""
    address = basket(name, currency="usd")["shipping_address"]
    return {"buyer": {"name": name, "email": email_of(name)}, "shipping_address": address}
