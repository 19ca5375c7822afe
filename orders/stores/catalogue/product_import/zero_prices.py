"""Keep products at a price of 0 off sale. Shops use it for add-ons and for "price on request"."""

from __future__ import annotations

from typing import Any

from orders.stores.catalogue.product_import.questions import Questions

FREE = (
    "These products have a price of 0, as add-ons often do. Can agents buy them for nothing?",
    {
        "keep": "No, unless they are already free and for sale here",
        "withdraw": "No, none of them",
        "sell": "Yes, give them all away",
    },
)
PRICED = (
    "These products were not for sale at a price of 0, and now get a price. Are they for sale?",
    {"keep": "Keep them inactive", "sell": "Sell them"},
)


def decide_zero_price(values: dict[str, Any], stored: dict[str, Any], questions: Questions) -> None:
    """Set `is_active` in a row's `values`. `stored` is empty for a new product."""
    if not values.get("is_active", "unit_amount" in values):
        return  # a draft, or a row that sets neither the price nor the status
    was_zero, was_active = stored.get("unit_amount") == 0, stored.get("is_active", True)
    is_zero = values.get("unit_amount", stored.get("unit_amount")) == 0
    is_active = values.get("is_active", was_active)
    if (is_zero and is_active) or (was_zero and not is_active):
        key, question = ("free", FREE) if is_zero else ("priced", PRICED)
        product = f"{values['sku']}: {values.get('name', stored.get('name', ''))}"
        answer = questions.ask_about(product, key, *question, default="keep")
        values["is_active"] = answer == "sell" or (answer == "keep" and was_zero and was_active)
