"""Track shipped units and the parcels that replace them. Makes no query.

A replacement has `replaces`. An extra box has no `line_items`: its contents are among those of
the parcel before it. Neither changes how many units have shipped.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from itertools import takewhile

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop, ngettext

from orders.accounting.line_items import line_name, product_of
from orders.accounting.order_units import digital_lines, parcels_of, units_of
from orders.accounting.store_lines import named_lines
from orders.base.order_items import Parcel, ParcelItem, Substitute
from orders.models import Order

_REPLACEMENT = gettext_noop("Replacement for parcel %(number)s")
_EXTRA_BOX = gettext_noop("Additional box")


def unreplaced_units(order: Order) -> dict[str, Counter[int]]:
    """Return the units that were not sent again, by parcel id and line index."""
    units: dict[str, Counter[int]] = {}
    for parcel in parcels_of(order):
        packed = Counter({item["index"]: item["quantity"] for item in parcel["line_items"]})
        units[parcel["id"]] = packed
        if "replaces" in parcel:
            units[parcel["replaces"]] -= packed
    return units


def resent_items(order: Order) -> list[ParcelItem]:
    """Return the items that were sent again as they were."""
    return [item for item, is_exchange in _replacements(order) if not is_exchange]


def exchanged_units(order: Order) -> Counter[int]:
    """Return how many units of each line were replaced by another product."""
    units: Counter[int] = Counter()
    for item in (item for item, is_exchange in _replacements(order) if is_exchange):
        units[item["index"]] += item["quantity"]
    return units


def exchanged_names(order: Order) -> dict[int, str]:
    """Name the products that were last sent for each line with an exchange."""
    names: dict[int, dict[str, None]] = {index: {} for index in exchanged_units(order)}
    if not names:
        return {}
    unreplaced = unreplaced_units(order)
    for parcel in parcels_of(order):
        for item in parcel["line_items"]:
            if item["index"] in names and unreplaced[parcel["id"]][item["index"]]:
                names[item["index"]][line_name(product_of(order.line_items, item))] = None
    return {index: " / ".join(products) for index, products in names.items()}


def held_names(order: Order) -> list[str]:
    """Name what the buyer can return of each line."""
    exchanged = exchanged_names(order)
    return [exchanged.get(at) or line_name(item) for at, item in enumerate(named_lines(order))]


def _replacements(order: Order) -> Iterator[tuple[ParcelItem, bool]]:
    """Yield each item of a replacement, and whether it is another product than the replaced one."""
    packed: dict[tuple[str, int], Substitute | None] = {}
    for parcel in parcels_of(order):
        for item in parcel["line_items"]:
            product = packed[parcel["id"], item["index"]] = item.get("substitute")
            if "replaces" in parcel:
                yield item, product != packed.get((parcel["replaces"], item["index"]))


def resendable_units(order: Order, parcel: Parcel) -> dict[int, int]:
    """Return the parcel's units that can be sent again, by line index.

    A refund names no parcel, so all replacements together stay within the unrefunded units.
    """
    if order.amount_captured and order.amount_kept <= order.amount_refunded_offline:
        return {}  # also while the full refund is pending
    unreplaced, digital = unreplaced_units(order), digital_lines(order)
    kept = Counter({line.index: line.returnable for line in units_of(order)})
    if "replaces" not in parcel:
        for other in parcels_of(order):
            if "replaces" in other:
                kept -= unreplaced[other["id"]]
    allowed = unreplaced[parcel["id"]] & kept
    return {index: count for index, count in allowed.items() if index not in digital}


def deliveries(order: Order) -> list[tuple[int, str | None]]:
    """Return the number of unreplaced units in each parcel that has some, and when they arrived.

    They arrive with the parcel's last box. After a replacement, one box may never arrive.
    """
    parcels, unreplaced = parcels_of(order), unreplaced_units(order)
    replaced = {parcel.get("replaces") for parcel in parcels}
    result = []
    for position, parcel in enumerate(parcels, start=1):
        boxes = [parcel, *takewhile(lambda box: not box["line_items"], parcels[position:])]
        times = [at for box in boxes if (at := box["delivered_at"])]
        has_arrived = times and (len(times) == len(boxes) or parcel["id"] in replaced)
        if count := unreplaced[parcel["id"]].total():
            result.append((count, max(times) if has_arrived else None))
    return result


def last_shipped_at(order: Order) -> str | None:
    """Return when units last shipped for the first time, if that is known."""
    firsts = [each for each in parcels_of(order) if each["line_items"] and "replaces" not in each]
    return firsts[-1]["shipped_at"] if firsts else None


def parcel_purpose(parcel: Parcel, *, translate: Callable[[str], str] = str) -> str:
    """Name a replacement or an extra box; empty for an ordinary parcel."""
    if "replaces" in parcel:
        return translate(_REPLACEMENT) % {"number": _position(parcel["replaces"])}
    return "" if parcel["line_items"] else translate(_EXTRA_BOX)


def parcel_note(order: Order, parcel: Parcel) -> str:
    """Return the parcel's purpose, and which parcels replace it, in the active language."""
    later = [each["id"] for each in parcels_of(order) if each.get("replaces") == parcel["id"]]
    notes = [parcel_purpose(parcel, translate=_)]
    if count := len(later):
        note = ngettext("Replaced by parcel %(list)s", "Replaced by parcels %(list)s", count)
        if unreplaced_units(order)[parcel["id"]]:
            note = ngettext(
                "Partly replaced by parcel %(list)s", "Partly replaced by parcels %(list)s", count
            )
        notes.append(note % {"list": ", ".join(map(_position, later))})
    return ". ".join(filter(None, notes))


def _position(parcel_id: str) -> str:
    return parcel_id.rpartition("_")[2]
