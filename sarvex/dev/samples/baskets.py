"""Fictional buyers and their baskets."""

from __future__ import annotations

from typing import Any

from django.utils.text import slugify

# SKU, name and price in minor units.
GOODS = (
    ("TEE-M", "Black tee, medium", 1500),
    ("KETTLE", "Pour-over kettle", 6400),
    ("MUG", "Blue mug", 1200),
    ("THROW", "Merino throw", 12900),
    ("BEANS", "House espresso, 500 g", 1850),
    ("PRINT", "Signed print", 4500),
    ("LAMP", "Oak desk lamp", 8900),
    ("TOTE", "Canvas tote", 2400),
    ("NOTES", "Dotted notebook", 950),
    ("APRON", "Linen apron", 3800),
    ("GRINDER", "Hand grinder", 7200),
)
# Street, city, state and postal code.
US_PLACES = (
    ("Alder Street", "Portland", "OR", "97205"),
    ("Guadalupe Street", "Austin", "TX", "78701"),
    ("Bergen Street", "Brooklyn", "NY", "11217"),
    ("Valencia Street", "San Francisco", "CA", "94110"),
    ("Milwaukee Avenue", "Chicago", "IL", "60647"),
    ("Pearl Street", "Boulder", "CO", "80302"),
    ("Pine Street", "Seattle", "WA", "98101"),
)
DOMAINS = ("example.com", "example.org", "example.net")
FREE_SHIPPING_FROM, SHIPPING, TAX_PERCENT = 7500, 600, 8


def basket(name: str, *, currency: str) -> dict[str, Any]:
    """Return the parameters of a checkout. The same name always gives the same basket."""
    seed = sum(map(ord, name))
    items = [_item(seed, quantity=1 + seed % 2)]
    if seed % 3 == 0:
        items.append(_item(seed + 4, quantity=1))
    subtotal = sum(item["quantity"] * item["unit_amount"] for item in items)
    buyer = {"name": name, "email": f"{slugify(name).replace('-', '.')}@{DOMAINS[seed % 3]}"}
    if currency == "usd":
        street, city, state, postal_code = US_PLACES[seed % len(US_PLACES)]
        address = {"city": city, "state": state, "postal_code": postal_code, "country": "US"}
        address["line1"] = f"{seed % 900 + 10} {street}"
        buyer["phone"] = f"+1 202 555 01{seed % 100:02}"  # reserved for fiction
    else:
        address = {"city": "Berlin", "postal_code": "10435", "country": "DE"}
        address["line1"] = f"Kastanienallee {seed % 90 + 1}"
    return {
        "currency": currency,
        "line_items": items,
        "shipping_amount": 0 if subtotal >= FREE_SHIPPING_FROM else SHIPPING,
        "tax_amount": subtotal * TAX_PERCENT // 100,
        "buyer": buyer,
        "shipping_address": {"name": name, **address},
    }


def _item(seed: int, *, quantity: int) -> dict[str, Any]:
    sku, name, unit_amount = GOODS[seed % len(GOODS)]
    return {"sku": sku, "name": name, "quantity": quantity, "unit_amount": unit_amount}
