"""The tool that finds products, and tells a model how to improve its search."""

from __future__ import annotations

import re
from typing import Any

from orders.api.mcp.advice import CREATE, update
from orders.api.mcp.arguments import Arguments, Caller, ProductQuery
from orders.api.mcp.cards.picture_hosts import cache_origins
from orders.api.mcp.next_steps import compose
from orders.api.protocols.products import product_page
from orders.api.validation.inputs import Text, validated
from orders.currencies import format_amount, read_amount
from orders.models import Merchant

PRICES = ("min_price", "max_price")
PRICE_PHRASE = re.compile(r"[$€£¥]|\b(under|below|over|above|than|up to) \d", re.IGNORECASE)
BUY = f"To buy, call {CREATE}."
ADD = f"To add to the open cart, call {update(line_items='all of its items, old and new')}."
SOLD_OUT = (
    "All of these are sold out. Tell the buyer. For alternatives, repeat this call with a wider `q`"
    " and `in_stock` true, and ask before you substitute one."
)
SOME_SOLD_OUT = "`stock` 0 means sold out. Ask before you substitute."
NOTHING_IN_STOCK = "Nothing in stock matches. It may be sold out: repeat this without `in_stock`."
NEAR = "These products only resemble `q`. Check with the buyer that one is what they meant."
NOTHING = "Nothing matches. Repeat this call with fewer words, or without arguments."
NOTHING_FILTERED = "Nothing matches. Keep the buyer's limits, and use fewer words or no `q`."
MORE = "For more products, repeat this call with `next_cursor` as `cursor`."


class CardQuery(ProductQuery):
    group = Text(required=False, max_length=200)


def find_products(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    action = ADD if arguments.pop("open_checkout_id", None) else BUY
    fields = validated(CardQuery if caller.from_card else ProductQuery, arguments)
    parameters = {name: str(value) for name, value in fields.items()}
    result = product_page(caller.principal, parameters, group=fields.get("group", ""))
    cache_origins(caller.principal.merchant_id, result["data"])
    steps = [_outcome(fields, result, action), *_price_steps(caller, fields, result)]
    return result | {"next_step": " ".join([*steps, MORE] if result["next_cursor"] else steps)}


def _outcome(fields: Arguments, result: dict[str, Any], action: str) -> str:
    sold_out = [product["stock"] == 0 for product in result["data"]]
    if sold_out and all(sold_out):
        outcome = "All on this page are sold out." if result["next_cursor"] else SOLD_OUT
        return compose(outcome, notes=[NEAR if result["near"] else ""])
    if sold_out:
        warnings = [NEAR if result["near"] else "", SOME_SOLD_OUT if any(sold_out) else ""]
        return compose(action, warnings=warnings)
    if result["next_cursor"]:  # a connected store is searched in batches
        return "Nothing on this page matches."
    if fields.get("in_stock"):
        return NOTHING_IN_STOCK
    return NOTHING_FILTERED if "q" in fields and fields.keys() & PRICES else NOTHING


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
