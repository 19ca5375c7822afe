"""Read the facts about purchases that `orders.core.rules.repeat_rules` compares."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

import orjson

from orders.base.geography.places import Street
from orders.core.rules.repeat_rules import ComparedPurchase, item_id, items_of
from orders.core.rules.withdrawal_rules import unrefunded_units, withdrawn_units
from orders.models import Order
from orders.models.compiled import fetch

# The anomaly scan reads a busy buyer's whole week, which is too slow with model instances.
# A pickup without tracking is delivered when it is marked as shipped.
_FACTS = """
SELECT wanted.id, c.id, c.created_at, o.created_at, c.repeat_of, coalesce(
    o.serial, (SELECT max(planned_serial) FROM orders_operation WHERE checkout_id = c.id), 0
), (
    SELECT max(at) FROM jsonb_array_elements(o.parcels) AS parcel, CAST(coalesce(
        parcel ->> 'delivered_at',
        CASE WHEN c.pricing -> 'pickup_options' ? (c.pricing #>> '{quote,shipping_option}')
            AND concat(parcel ->> 'tracking_number', parcel ->> 'tracking_url') = ''
        THEN parcel ->> 'shipped_at' END
    ) AS timestamptz) AS at WHERE o.status = 'shipped' HAVING count(at) = count(*)
), json_build_array(
    c.line_items, coalesce(o.shipping_address, c.shipping_address), c.shipping_address,
    c.pricing #> '{before_page,shipping_address}'
)::text, (
    SELECT max(created_at) FROM orders_orderrequest
    WHERE order_id = o.order_id AND withdrawal IS NOT NULL
), o.item_refunds IS NOT NULL
FROM unnest(%s::text[]) AS wanted (id)
LEFT JOIN LATERAL (SELECT * FROM orders_order WHERE order_id = wanted.id OFFSET 0) AS o ON true,
LATERAL (
    SELECT * FROM orders_checkoutsession WHERE id = coalesce(o.checkout_id, wanted.id) OFFSET 0
) AS c
"""


def read_compared(ids: Iterable[str]) -> dict[str, ComparedPurchase]:
    """Return purchases by id: that of an order, or of a checkout whose payment has no order yet."""
    wanted, purchases = list(ids), {}
    rows = fetch(_FACTS, [wanted]) if wanted else []
    dropped = _dropped_items(
        [key for key, *_, withdrawn, refunded in rows if withdrawn or refunded]
    )
    for key, checkout_id, opened_at, placed_at, repeat_of, serial, *later in rows:
        delivered_at, cart, withdrawn_at, _ = later
        lines, address, paid_for, replaced = orjson.loads(cart)
        purchases[key] = ComparedPurchase(
            checkout_id=checkout_id,
            items=items_of(lines),
            streets=[Street.of(address), *(_known(paid_for) if paid_for != address else ())],
            replaced_streets=_known(replaced),
            opened_at=opened_at,
            placed_at=placed_at,
            delivered_at=delivered_at,
            withdrawn_at=withdrawn_at,
            serial=serial,
            repeat_of=repeat_of,
            dropped=dropped.get(key, set()),
        )
    return purchases


def _known(address: dict[str, str] | None) -> list[Street]:
    """Omit an earlier address without a street, which would match every other."""
    return [Street.of(address)] if address and address.get("line1") else []


def _dropped_items(order_ids: Sequence[str]) -> dict[str, set[str]]:
    """Return each order's items of which the buyer keeps no unit."""
    if not order_ids:
        return {}
    dropped = {}
    for order in Order.objects.filter(id__in=order_ids).prefetch_related("requests"):
        units = Counter(unrefunded_units(order))
        for request in order.requests.all():
            if request.withdrawal and request.status != request.Status.DECLINED:
                units -= Counter(withdrawn_units(request))
        kept = {item_id(order.line_items[index]) for index in units}
        dropped[order.id] = set(items_of(order.line_items)) - kept
    return dropped
