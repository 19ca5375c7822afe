"""Record a store's shipments on a locked order. They have happened, so they override any holds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, cast

from idempotency.rows import Rows, write
from orders.accounting.order_account import account_of
from orders.accounting.order_units import digital_lines, has_shipped, parcels_of, units_of
from orders.accounting.owed_units import owed_units
from orders.accounting.shipping_holds import shipping_holds
from orders.accounting.store_changes import rounding_of
from orders.accounting.store_lines import goods_in, is_resent, unpacked_goods
from orders.accounting.store_swaps import swaps_of
from orders.base import storable
from orders.base.erased import may_be_erased
from orders.base.order_items import Parcel
from orders.core import audit_entries, events
from orders.core.audit_entries import Origin
from orders.core.hold_overrides import override_entries
from orders.core.rules.item_rules import quantities_of
from orders.models import Order, StoreOrder
from orders.models.orders import is_captured
from orders.payments.effects import balance
from orders.payments.effects.shipping_corrections import record_correction, set_parcel
from orders.search.searchable_fields import shipping_search
from orders.stores.exchanges import record_exchange
from orders.stores.holds import packed_units
from orders.stores.records import StoredOrder, StoredParcel, StoredStatus
from orders.stores.refund_matching import excess_deducted
from orders.stores.snapshots import has_final_parcel, snapshot_of
from orders.stores.staff_requests import returned_units


def apply_shipment(order: Order, row: StoreOrder, stored: StoredOrder, *, origin: Origin) -> None:
    """Record the store's parcels. If its order has shipped, the remaining units form one more.

    An order that is only authorised has its parcels too, but stays `created` until the capture.
    """
    is_shipped = stored.status == StoredStatus.SHIPPED
    if order.status in (Order.Status.CANCELLED, Order.Status.REFUNDED):
        return
    can_confirm = order.status == Order.Status.CREATED and is_captured(order)
    if can_confirm and (is_shipped or stored.parcels):
        order.stock_available = True
        write(balance.confirm(order, origin=origin))
    for parcel in stored.parcels:
        _apply_parcel(order, parcel, {other.id for other in stored.parcels}, origin)
        record_exchange(order, origin=origin)
    if is_shipped:
        _apply_remainder(order, row, stored, origin)
        _apply_swaps(order, origin)
    elif stored.status == StoredStatus.OPEN and order.parcels and _was_completed(order):
        set_parcel(order, {**order.parcels[-1], "is_reopened": True})
        write([order])


def _was_completed(order: Order) -> bool:
    """A store's order can stay open after its fulfilments have shipped everything."""
    is_fulfilled = any("stored_id" in parcel for parcel in parcels_of(order))
    return has_shipped(order) and (has_final_parcel(order) or not is_fulfilled)


def _apply_swaps(order: Order, origin: Origin) -> None:
    """Without a new box, a swap has shipped if staff completed the order again."""
    record_exchange(order, origin=origin)
    if swaps_of(order) and "is_reopened" in parcels_of(order)[-1]:
        write(_ship(order, {}, origin, StoredParcel(id="", quantities={}), {}))
        record_exchange(order, origin=origin)


def _apply_parcel(
    order: Order, stored: StoredParcel, stored_ids: Collection[str], origin: Origin
) -> None:
    """Units never leave a parcel. Those that staff add to one later form a parcel of their own."""
    version = stored.version
    link = {"stored_id": stored.id, "stored_version": version}
    if may_be_erased(order.buyer, order.shipping_address):
        stored = replace(stored, tracking_url=None)  # it can contain a postcode
    known = [parcel for parcel in parcels_of(order) if parcel.get("stored_id") == stored.id]
    known = known or ([] if swaps_of(order) else _find_unlinked(order, stored, stored_ids))
    units = Counter(stored.quantities)
    for parcel in known:
        units -= Counter(quantities_of(parcel["line_items"]))
        if not link.items() <= parcel.items():  # otherwise, a correction made in Sarvex stays
            _correct(order, parcel, stored, link, origin)
    units &= Counter({line.index: line.unshipped for line in units_of(order)})
    number = stored.tracking_number
    is_extra_box = not known and parcels_of(order) and number and _is_new(order, number)
    positions = {line["id"]: position for position, line in enumerate(order.store_lines or ())}
    goods = Counter({positions[key]: n for key, n in stored.goods.items() if key in positions})
    goods -= Counter(quantities_of(item for parcel in known for item in goods_in(parcel)))
    goods &= unpacked_goods(order)
    if units or goods or is_extra_box:
        rows = _ship(order, units, origin, stored, goods)
        set_parcel(order, cast("Parcel", {**parcels_of(order)[-1], **link}))
        write(rows)


def _find_unlinked(order: Order, stored: StoredParcel, stored_ids: Collection[str]) -> list[Parcel]:
    """Return the parcel, if any, that Sarvex had before staff entered it, or entered it again."""
    unlinked = [each for each in parcels_of(order) if each.get("stored_id") not in stored_ids]
    number, lines = stored.tracking_number, units_of(order)
    matches = [parcel for parcel in unlinked if number and parcel["tracking_number"] == number]
    is_shipped = any(count > lines[index].unshipped for index, count in stored.quantities.items())
    for parcel in unlinked:
        is_untracked = is_shipped and not parcel["tracking_number"]
        shares_items = stored.quantities.keys() & quantities_of(parcel["line_items"])
        if shares_items and ("stored_id" in parcel or is_untracked):
            matches.append(parcel)
    return matches[:1]


def _correct(
    order: Order, parcel: Parcel, stored: StoredParcel, link: Mapping[str, str], origin: Origin
) -> None:
    old: dict[str, Any] = dict(parcel)
    changed = {
        name: value
        for name, value in stored.tracking.items()
        if value != old[name] and (value or "stored_id" in parcel or not link)
    }
    set_parcel(order, cast("Parcel", {**old, **changed, **link}))
    if not changed:
        write(events.order_updated(order, origin=origin))
        return
    previous = {name: old[name] for name in changed}
    if len(parcels_of(order)) > 1:
        previous["shipment_id"] = changed["shipment_id"] = parcel["id"]
    write(record_correction(order, previous, changed, origin=origin, emails_buyer=False))


def _apply_remainder(order: Order, row: StoreOrder, stored: StoredOrder, origin: Origin) -> None:
    """The store does not say which box has what, so the first has the items."""
    carrier = storable.text(stored.carrier, max_length=100) or None
    number = storable.text(stored.tracking_number, max_length=200) or None
    boxes = stored.boxes or [
        StoredParcel(id="", quantities={}, carrier=carrier, tracking_number=number)
    ]
    if may_be_erased(order.buyer, order.shipping_address):
        boxes = [replace(box, tracking_url=None) for box in boxes]
    new = [box for box in boxes if not box.tracking_number or _is_new(order, box.tracking_number)]
    from_store = [parcel for parcel in parcels_of(order) if parcel.get("source") == "store"]
    if not has_final_parcel(order):
        units = _remaining_units(order, row, stored)
        if units or _further_goods(order).keys() - digital_lines(order):
            box = new.pop(0) if new else StoredParcel(id="", quantities={})
            write(_ship(order, units, origin, box, unpacked_goods(order)))
        elif from_store and order.status != Order.Status.SHIPPED:
            # The units that were left out have not shipped, even if staff delete their refund.
            set_parcel(order, {**from_store[-1], "is_final": True})
            write(events.order_updated(order, origin=origin))
    if has_final_parcel(order) or has_shipped(order):
        for box in new:
            if box.tracking_number and _is_new(order, box.tracking_number):
                _add_box(order, box, stored, origin)
                record_exchange(order, origin=origin)


def _add_box(order: Order, box: StoredParcel, stored: StoredOrder, origin: Origin) -> None:
    """A new number takes the place of a missing one, or of one that the store no longer lists."""
    parcels, listed = parcels_of(order), [each.tracking_number for each in stored.boxes]
    unlinked = (each for each in parcels if "source" in each and "stored_id" not in each)
    mistyped = next((each for each in unlinked if each["tracking_number"] not in listed), None)
    if swaps_of(order):
        write(_ship(order, {}, origin, box, {}))
    elif not (parcels[-1]["tracking_number"] or is_resent(parcels[-1])):
        _add_tracking(order, box, origin)
    elif mistyped and 0 < len(listed) <= len(parcels):
        _correct(order, mistyped, box, {}, origin)
    elif listed:
        write(_ship(order, {}, origin, box, _further_goods(order) if has_shipped(order) else {}))


def _further_goods(order: Order) -> Counter[int]:
    """After a return from a split line, it is not known which product came back."""
    is_sent_by_store = all(parcel.get("source") == "store" for parcel in parcels_of(order))
    is_certain = is_sent_by_store and not any(line.returned for line in units_of(order))
    return unpacked_goods(order) if is_certain else Counter()


def _remaining_units(order: Order, row: StoreOrder, stored: StoredOrder) -> Mapping[int, int]:
    """Leave out the units that the store's order no longer has."""
    units, lines = Counter(packed_units(order, row, stored)), units_of(order)
    if stored.quantities is not None and not _is_even_exchange(order, stored):
        kept = Counter(stored.quantities) + returned_units(order, stored)
        units &= Counter({line.index: kept[line.index] - line.fulfilled for line in lines})
    if stored.parcels:  # staff listed what they packed, and left out any units being refunded
        units &= Counter({line.index: line.to_ship for line in lines}) - Counter(owed_units(order))
        digital = digital_lines(order)
        if len(digital) < len(lines) and not units.keys() - digital:
            return {}
    return units


def _is_even_exchange(order: Order, stored: StoredOrder) -> bool:
    """Whether the money for any missing units has bought other goods, so that none goes back."""
    account = account_of(order)
    if not order.store_lines or account.may_ship_unpaid or account.has_free_units:
        return False
    rounding = rounding_of(order.currency, len(order.line_items))
    return (
        excess_deducted(snapshot_of(order), stored) <= rounding and not order.amount_refund_pending
    )


def _ship(
    order: Order,
    units: Mapping[int, int],
    origin: Origin,
    box: StoredParcel,
    goods: Mapping[int, int],
) -> Rows:
    holds = shipping_holds(order)
    rows = override_entries(order, holds, despite=[hold.code for hold in holds], origin=origin)
    return rows + balance.ship(
        order,
        box.carrier,
        box.tracking_number,
        quantities=units,
        tracking_url=box.tracking_url,
        goods=goods,
        is_from_store=True,
        origin=origin,
    )


def _add_tracking(order: Order, box: StoredParcel, origin: Origin) -> None:
    last, number = parcels_of(order)[-1], box.tracking_number
    order.carrier, order.tracking_number = box.carrier or last["carrier"], number
    if order.parcels:
        given = {name: value for name, value in box.tracking.items() if value}
        set_parcel(order, cast("Parcel", {**last, **given}))
    order.search = shipping_search(order)
    facts = {"carrier": order.carrier, "tracking_number": number}
    entry = audit_entries.of_order(order, "add_tracking", origin=origin, handler_response=facts)
    write([entry, *events.order_updated(order, origin=origin)])


def _is_new(order: Order, tracking_number: str) -> bool:
    """Whether no parcel has the number, or had it before a correction."""
    return not (
        any(parcel["tracking_number"] == tracking_number for parcel in parcels_of(order))
        or order.shipping_corrections.filter(
            previous__contains={"tracking_number": tracking_number}
        ).exists()
    )
