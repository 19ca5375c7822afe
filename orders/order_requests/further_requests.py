"""Combine a buyer's further cancellation or return with the pending one. Makes no query.

A combined reason has a line for each complaint, with its units. That line identifies a retry.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from django.utils.translation import gettext_noop

from orders.accounting.order_units import units_of
from orders.accounting.replacements import held_names
from orders.core.rules.item_rules import quantities_of
from orders.core.rules.request_rules import requested_units
from orders.models import OrderRequest
from orders.order_requests.records import OrderRequestError

LABEL = re.compile(r"^\d+ × .+: ", re.MULTILINE)
MAY_ADD_OR_CORRECT = gettext_noop(
    "The order has a pending request for more items. Send the whole list: with a reason to add"
    " items, or without one to remove items."
)


class UnclearRequest(OrderRequestError):
    """A shorter list with a new reason could add to the pending request, or correct it."""


class Complaint(NamedTuple):
    """Units by line, and the buyer's reason. A cancellation without units is for all of them."""

    quantities: Mapping[int, int]
    reason: str


def is_part_of(request: OrderRequest, new: Complaint) -> bool:
    """Whether the request already has these units for this reason."""
    quantities = quantities_of(request.line_items)
    if new.quantities == quantities and _folded(new.reason) in ("", _folded(request.reasons)):
        return True
    is_listed = f"\n{_folded(_labelled(request, new))}\n" in f"\n{_folded(request.reasons)}\n"
    return bool(new.reason) and is_listed and Counter(new.quantities) <= Counter(quantities)


def combined(pending: OrderRequest, new: Complaint, *, is_whole_list: bool) -> Complaint:
    """Return the units and reasons that the merchant decides on from now on."""
    earlier = Complaint(quantities_of(pending.line_items), pending.reasons)
    is_whole_list = is_whole_list and new.quantities != requested_units(pending)
    quantities = new.quantities if is_whole_list else _units(pending, new)
    is_dropped = quantities and earlier.quantities and not quantities.keys() & earlier.quantities
    if is_dropped or (quantities == new.quantities and earlier.reason in ("", new.reason)):
        return new
    first = earlier.reason if LABEL.search(earlier.reason) else _labelled(pending, earlier)
    return Complaint(quantities, "\n".join(filter(None, [first, _labelled(pending, new)])))


def _units(pending: OrderRequest, new: Complaint) -> Mapping[int, int]:
    """Add the units of a further complaint, up to those that the buyer can ask for.

    A list is complete if it has no new reason, extends the pending one, or can add nothing to a
    single earlier complaint. So is a reworded cancellation.
    """
    earlier, units = Counter(requested_units(pending)), Counter(new.quantities)
    is_about_others = pending.reasons not in ("", new.reason) or not earlier & units
    if not (new.reason and units and is_about_others) or units > earlier:
        return new.quantities
    is_return = pending.type == OrderRequest.Type.RETURN
    limits = {u.index: u.returnable if is_return else u.to_ship for u in units_of(pending.order)}
    total = (earlier + units) & Counter(limits)
    if units < earlier < total:
        raise UnclearRequest(MAY_ADD_OR_CORRECT, pending.order)
    is_reworded = units == earlier and not is_return
    is_narrowed = total == earlier and not LABEL.search(pending.reasons)
    return new.quantities if is_reworded or is_narrowed else total


def _labelled(request: OrderRequest, complaint: Complaint) -> str:
    names = held_names(request.order)
    items = ", ".join(f"{count} × {names[i]}" for i, count in sorted(complaint.quantities.items()))
    return f"{items}: {complaint.reason}" if items and complaint.reason else complaint.reason


def _folded(text: str) -> str:
    return re.sub(r"[^\w\n]", "", text.strip().casefold())
