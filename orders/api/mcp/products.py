"""The tool that finds products, and tells a model how to improve its search."""

from __future__ import annotations

import re
from typing import Any

from orders.api.mcp.advice import CREATE
from orders.api.mcp.arguments import Arguments, Caller, ProductQuery
from orders.api.mcp.cards.picture_hosts import cache_origins
from orders.api.protocols.products import product_page
from orders.api.validation.inputs import Text, validated
from orders.currencies import format_amount, read_amount
from orders.models import Merchant

PRICES = ("min_price", "max_price")
PRICE_PHRASE = re.compile(r"[$€£¥]|\b(under|below|over|above|than|up to) \d", re.IGNORECASE)
BUY = f"To buy, call {CREATE}."
NEAR = "These products only resemble `q`. Check with the buyer that one is what they meant."
NOTHING = "Nothing matches. Repeat this call with fewer words, or without arguments."
NOTHING_FILTERED = "Nothing matches. Keep the buyer's limits, and use fewer words or no `q`."
MORE = "For more products, repeat this call with `next_cursor` as `cursor`."


class CardQuery(ProductQuery):
    group = Text(required=False, max_length=200)


def find_products(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    arguments.pop("open_checkout_id", None)  # only the card reads it
    fields = validated(CardQuery if caller.from_card else ProductQuery, arguments)
    parameters = {name: str(value) for name, value in fields.items()}
    result = product_page(caller.principal, parameters, group=fields.get("group", ""))
    cache_origins(caller.principal.merchant_id, result["data"])
    if result["data"]:
        outcome = f"{NEAR} {BUY}" if result["near"] else BUY
    elif result["next_cursor"]:  # a connected store is searched in batches
        outcome = "Nothing on this page matches."
    else:
        outcome = NOTHING_FILTERED if "q" in fields and fields.keys() & PRICES else NOTHING
    steps = [outcome, *_price_steps(caller, fields, result)]
    return result | {"next_step": " ".join([*steps, MORE] if result["next_cursor"] else steps)}


def _price_steps(caller: Caller, fields: Arguments, result: dict[str, Any]) -> list[str]:
    """Spell out the limits, so that a model sees a wrong unit, and explain a price in `q`."""
    products, query = result["data"], fields.get("q", "")
    is_miss = result["near"] or not products
    has_price = PRICE_PHRASE.search(query) or (is_miss and re.search(r"\d", query))
    limits = [name for name in PRICES if name in fields]
    if not (limits or has_price):
        return []
    currencies = Merchant.objects.values_list("currency", flat=True)
    currency = (
        products[0]["currency"] if products else currencies.get(id=caller.principal.merchant_id)
    )
    steps = [f"Your `{name}` means {format_amount(fields[name], currency)}." for name in limits]
    if has_price:
        steps.append("`q` does not limit prices: move any limit to `min_price` or `max_price`.")
    example = read_amount("20", currency)
    return [*steps, f"Limits are in minor units: {example} is {format_amount(example, currency)}."]
