"""Tell a wish for which the shop has no option from a misspelt or misplaced argument."""

from __future__ import annotations

from difflib import get_close_matches

from orders.api.mcp import schemas
from orders.api.validation.inputs import UNKNOWN_FIELD

SCHEMAS = (schemas.UPDATE_CHECKOUT, schemas.COMPLETE_CHECKOUT, schemas.FIND_PRODUCTS)
PARTS = (schemas.REQUEST_RETURN, schemas.RETURNED_ITEM, schemas.ADDRESS, schemas.PAYMENT)
# The names that models guess for things that the tools do have, or copy from a result.
SYNONYMS = """id query search category color size variant options items qty price unit_amount
    address street zip postcode region province first_name last_name full_name phone_number coupon
    promo_code shipping_method language order_number message gift_message comment currency amount
    amount_total amount_subtotal amount_tax quantity_shipped quantity_refunded shop_sku"""
KNOWN = set(SYNONYMS.split()).union(*(schema["properties"] for schema in SCHEMAS + PARTS))
NO_OPTION = (
    "The shop has no such option: {}. Tell the buyer before you go on, and ask whether to continue"
    " without it. An unpaid cart's `note` can pass on a wish, but the shop need not act on it."
    " If you only meant an argument of the input schema, use its name."
)


def wish_step(errors: dict[str, list[str]]) -> str:
    """Return the step for the unknown arguments that resemble no tool's, or "" if there is none."""
    wishes = [
        f"`{path}`"
        for path, messages in errors.items()
        if UNKNOWN_FIELD in messages
        and not get_close_matches(path.rpartition(".")[2].lower(), KNOWN, cutoff=0.85)
    ]
    return NO_OPTION.format(", ".join(wishes)) if wishes else ""
