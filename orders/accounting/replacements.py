"""Track shipped units and the parcels that replace them. Makes no query.

A replacement has `replaces`. An extra box has no `line_items`: its contents are among those of
the parcel before it. Neither changes how many units have shipped.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from itertools import takewhile

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop, ngettext

from orders.accounting.order_units import digital_lines, parcels_of, units_of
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


def replacement_items(order: Order) -> list[ParcelItem]:
    """Return the items of all replacements."""
    replacements = (parcel for parcel in order.parcels or () if "replaces" in parcel)
    return [item for parcel in replacements for item in parcel["line_items"]]


def exchanged_units(order: Order) -> Counter[int]:
    """Return how many units of each line were replaced by another product."""
    packed: dict[tuple[str, int], Substitute | None] = {}
    units: Counter[int] = Counter()
    for parcel in parcels_of(order):
        for item in parcel["line_items"]:
            product = packed[parcel["id"], item["index"]] = item.get("substitute")
            if product != packed[parcel.get("replaces", parcel["id"]), item["index"]]:
                units[item["index"]] += item["quantity"]
    return units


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
