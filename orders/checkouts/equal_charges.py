"""Find a connection's latest charges for the same items, without loading its other purchases.

One statement reads the buyer's orders and the charges that have none, so a charge that settles
meanwhile is in one of them. `OFFSET 0` keeps each subquery on its own index.
"""
# ruff: noqa: S608

from __future__ import annotations

from collections import Counter
from datetime import datetime
from typing import Any, NamedTuple

from psycopg.types.json import Jsonb

from orders.base.actor_names import CONNECTIONS
from orders.base.statements import fetch

# A payment can settle after later ones, so the newest order need not have the latest charge.
NEWEST_ORDERS = 10

_HAS_QUANTITIES = """%(quantities)s = (
    SELECT jsonb_object_agg(item, quantity) FROM (
        SELECT coalesce(nullif(line ->> 'sku', ''), line ->> 'name', '') AS item,
            sum((line ->> 'quantity')::bigint) AS quantity
        FROM jsonb_array_elements(line_items) line GROUP BY 1
    ) items
)"""
_PAID = f"""(
    SELECT charge.* FROM (
        SELECT order_id FROM orders_order
        WHERE actor = %(actor)s AND actor LIKE '%%{CONNECTIONS}' AND created_at > %(since)s
            AND checkout_id <> %(checkout)s AND {{condition}} AND {_HAS_QUANTITIES}
        ORDER BY created_at DESC LIMIT {NEWEST_ORDERS}
    ) paid, LATERAL (
        SELECT created_at, checkout_id, mandate_id IS NOT NULL FROM orders_operation
        WHERE order_id = paid.order_id AND type = 'charge' OFFSET 0
    ) charge
)"""
_UNFINISHED = f"""(
    SELECT created_at, checkout_id, mandate_id IS NOT NULL FROM (
        SELECT created_at, checkout_id, mandate_id, merchant_id FROM orders_operation
        WHERE {{condition}} AND type = 'charge' AND actor = %(actor)s OFFSET 0
    ) charge, LATERAL (
        SELECT line_items FROM orders_checkoutsession WHERE id = charge.checkout_id OFFSET 0
    ) checkout
    WHERE merchant_id = %(merchant)s AND checkout_id <> %(checkout)s AND {_HAS_QUANTITIES}
)"""
_STATEMENT = " UNION ALL ".join(
    [
        _PAID.format(condition="mandate_id IS NULL"),
        _PAID.format(condition="mandate_id IS NOT NULL"),
        _UNFINISHED.format(condition="status = 'indeterminate'"),
        _UNFINISHED.format(condition="status IN ('accepted', 'submitting')"),
    ]
)


class EqualCharge(NamedTuple):
    created_at: datetime
    checkout_id: str
    used_budget: bool


def equal_charges_of_connection(
    merchant_id: str,
    actor: str,
    checkout_id: str,
    line_items: list[dict[str, Any]],
    *,
    since: datetime,
) -> list[EqualCharge]:
    """Return other checkouts' charges for these quantities: unfinished, or paid after `since`.

    If any of them used a budget, so did one of those returned.
    """
    quantities: Counter[str] = Counter()
    for item in line_items:
        quantities[item.get("sku") or item.get("name") or ""] += item["quantity"]
    values = {
        "merchant": merchant_id,
        "actor": actor,
        "since": since,
        "checkout": checkout_id,
        "quantities": Jsonb(quantities),
    }
    return [EqualCharge(*row) for row in fetch(_STATEMENT, values)]
