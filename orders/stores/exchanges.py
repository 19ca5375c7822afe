"""Record a store's box as a replacement, if its staff sent it for goods that they took back."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from datetime import datetime, timedelta

from idempotency.rows import write
from orders.accounting.line_items import line_name
from orders.accounting.order_units import parcels_of
from orders.accounting.replacements import unreplaced_units
from orders.accounting.store_lines import goods_in, goods_lines
from orders.accounting.store_swaps import swaps_of
from orders.base.order_items import ItemQuantity, ParcelItem, Substitute
from orders.core import events
from orders.core.audit_entries import Origin
from orders.core.rules.item_rules import quantities_of
from orders.models import Order
from orders.payments.effects.shipping_corrections import set_parcel
from orders.search.searchable_fields import shipping_search

# How long after a box's tracking number staff can enter its swap.
SWAP_DELAY = timedelta(days=1)


def record_exchange(order: Order, *, origin: Origin) -> None:
    """Only the locked order's newest parcel counts, if it has no paid units and left by itself."""
    if len(parcels := parcels_of(order)) < 2:
        return
    *earlier, box = parcels
    sent_at, packed = box["shipped_at"], Counter(quantities_of(goods_in(box)))
    if box["line_items"] or "source" not in box or not sent_at:
        return
    is_further_box = not packed and sent_at == earlier[-1]["shipped_at"]
    if is_further_box or origin.now - datetime.fromisoformat(sent_at) > SWAP_DELAY:
        return
    swaps = [swap for swap in swaps_of(order, unpacking=packed) if not packed or swap.new in packed]
    if not swaps:
        return
    lines, unreplaced, items = goods_lines(order), unreplaced_units(order), list[ParcelItem]()
    for item in _items((swap.line, swap.quantity) for swap in swaps):
        new = [lines[swap.new] for swap in swaps if swap.line == item["index"]]
        product = Substitute(sku=new[0].get("sku") or "", name=" / ".join(map(line_name, new)))
        items.append({**item, "substitute": product})
    box = {
        **box,
        "replaces": max(unreplaced, key=lambda each: unreplaced[each][swaps[0].line]),
        "line_items": items,
        "store_items": _items(packed.items() or ((swap.new, swap.quantity) for swap in swaps)),
        "swapped_items": _items((swap.old, swap.quantity) for swap in swaps),
    }
    set_parcel(order, box)
    order.search = shipping_search(order)
    write(events.order_updated(order, origin=origin))


def _items(counts: Iterable[tuple[int, int]]) -> list[ItemQuantity]:
    totals = quantities_of(ItemQuantity(index=index, quantity=count) for index, count in counts)
    return [{"index": index, "quantity": count} for index, count in sorted(totals.items())]
