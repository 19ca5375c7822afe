"""Private notes for a store's staff: about their own refunds, and about changes in Sarvex."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from orders.accounting.line_items import line_name
from orders.accounting.replacements import parcel_purpose
from orders.accounting.store_lines import with_store_names
from orders.base.order_items import ItemQuantity, Parcel
from orders.currencies import format_amount, get_currency
from orders.mails.store_notices import COUPON_ADVICE, collected_advice
from orders.stores import adjustments
from orders.stores.compare import NOT_RECALCULATED, is_closed, is_repaid, is_shipped_unpaid
from orders.stores.records import (
    HoldsUpdate,
    Note,
    OrderSnapshot,
    Progress,
    Refund,
    StoredOrder,
    StoredStatus,
)
from orders.stores.refund_matching import Matching, excess_deducted
from orders.stores.staff_entries import lowered_by, staff_entries


def notes_for(order: OrderSnapshot, stored: StoredOrder) -> list[Note]:
    """Return the notes that the copy should have."""
    if stored.status == StoredStatus.DELETED:
        return []
    restocks = adjustments.unrecorded_restocks(order, stored)
    notes = (
        note_for(order, stored),
        _collected(order, stored),
        *_replaced_refunds(order, stored),
        _refunded_removal(order, stored),
        _payment_due(order, stored),
        _nothing_owed(order, stored),
        _doubled_refund(order, stored),
        *(item_notes(order, restocks) if stored.items_reference is None else ()),
        _used_codes(order, stored),
        _parcels(order),
        *_replacements(order, stored),
    )
    return list(filter(None, notes))


def note_for(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    """Warn staff, once per refund, removal or cancellation in the store, that it moved no money."""
    if is_repaid(order) or stored.status == StoredStatus.DELETED:
        return None

    def refund(amount: int) -> str:
        money = format_amount(amount, order.currency)
        # A refund made at the provider may not have reached Sarvex yet.
        return f"Unless the buyer has been refunded already, refund {money} through Sarvex."

    if stored.status == StoredStatus.CANCELLED:
        void = "To release the buyer's money, void the order in Sarvex."
        advice = (
            refund(order.kept - order.refunded_offline - order.disputed) if order.is_paid else void
        )
        text = f"Cancelling this order here does not return any money to the buyer. {advice}"
        return Note(reference="cancelled", text=text, url=order.url)
    by_staff = sum(staff_entries(order, stored).values())
    unpaid = min(by_staff, excess_deducted(order, stored) - order.refund_pending - order.disputed)
    if unpaid <= 0:
        return None
    capture = (
        "The payment is not captured yet. In Sarvex, void the order or capture"
        f" {format_amount(unpaid, order.currency)} less."
    )
    advice = refund(unpaid) if order.is_paid else capture
    change = "Lowering the total" if lowered_by(order, stored) else "A refund entered"
    text = f"{change} here does not return any money to the buyer. {advice}"
    return Note(
        reference=f"refunds {format_amount(by_staff, order.currency)}", text=text, url=order.url
    )


def _payment_due(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    if is_shipped_unpaid(order, stored):
        text = (
            "This order has shipped, but the payment is only authorised. Capture it in Sarvex"
            " before the authorisation expires, unless Sarvex is set to capture shipped orders."
        )
        return Note(reference="shipped unpaid", text=text, url=order.url)
    if stored.edits and stored.edits.needs_recalculation:
        return Note(reference=f"recalculate {stored.lines_version}", text=NOT_RECALCULATED)
    if not (stored.edits and (due := Matching(order, stored).surcharge.rest)):
        return None
    if is_closed(order) or stored.status == StoredStatus.CANCELLED:
        text = "The order is refunded, and its added items are not paid. Do not ship. Cancel it."
        return Note(reference="ended", text=text) if stored.status == StoredStatus.OPEN else None
    money = format_amount(due, order.currency)
    text = (
        f"The buyer owes {money} for the changes made here, which Sarvex does not charge. Collect"
        " it and record that in Sarvex, or lower the price."
    )
    text += f" {COUPON_ADVICE}" * bool(order.discount_amount)
    return Note(reference=f"due {money}", text=text, url=order.url)


def _doubled_refund(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    if not (stored.edits and stored.edits.doubled):
        return None
    money = format_amount(stored.edits.doubled, order.currency)
    text = (
        f"A manual refund of {money} is for a line that was deleted since, so this page deducts it"
        " twice. Sarvex counts it once. Delete that refund to correct the total."
    )
    return Note(reference=f"doubled {money}", text=text)


def _collected(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    has_ended = is_closed(order) or stored.status in (StoredStatus.CANCELLED, StoredStatus.REFUNDED)
    if not (has_ended and (amount := order.known_changes.collected)):
        return None
    return Note(reference="collected", text=collected_advice(amount, order.currency))


def _nothing_owed(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    """Supersede the note about an amount that was owed halfway through a swap."""
    if not (order.known_lines and stored.edits) or stored.edits.needs_recalculation:
        return None
    matching = Matching(order, stored)
    is_set_off = matching.surcharge.matched and not (matching.surcharge.rest or +matching.unpaid)
    is_paid_total = stored.total == order.total + order.known_changes.collected
    if not (is_set_off or (is_paid_total and not staff_entries(order, stored))):
        return None
    text = "The total matches the payment, so nothing is owed for the changes made here."
    return Note(reference=f"even {stored.lines_version}", text=text)


def holds_note(order: OrderSnapshot, update: HoldsUpdate) -> Note:
    """Describe all current holds, so that staff need to read only the newest note."""
    limits = []
    for index, count in update.limits.items():
        ordered = order.line_items[index]["quantity"]
        if omitted := update.omitted.get(index, ordered - count):
            units = _items(order, [{"index": index, "quantity": omitted}])
            limits.append(f"Leave out {units}{f' of the {ordered} ordered' * (omitted < ordered)}.")
    if update.holds:
        sentences = ["On hold in Sarvex: do not ship.", *(hold.message for hold in update.holds)]
    elif len(update.limits) == len(order.line_items) and not any(update.limits.values()):
        sentences = ["Nothing is left to ship."]
    elif limits:
        sentences = ["The order can ship without the items whose refund is pending or has failed."]
    else:
        sentences = ["No longer on hold in Sarvex. Leave out items that are refunded or taken off."]
    return Note(
        reference=f"holds {update.reference}", text=" ".join(sentences + limits), url=order.url
    )


def _replaced_refunds(order: OrderSnapshot, stored: StoredOrder) -> Iterator[Note]:
    """Ask staff to check the tax and restock of a manual refund that replaces Sarvex's."""
    recorded = {refund.reference for refund in stored.refunds}
    for refund in order.refunds if "" in recorded else ():
        tax = sum(part.tax for part in refund.parts)
        units = _restocked(refund)
        if refund.reference not in recorded and (tax or units):
            checks = [f"includes {format_amount(tax, order.currency)} of tax"] if tax else []
            checks += [f"restocked {_items(order, units)}"] if units else []
            text = (
                f"Sarvex refunded {format_amount(refund.amount, order.currency)}, which was already"
                f" entered here. Check that the entry {' and '.join(checks)}."
            )
            yield Note(reference=f"entered {refund.reference}", text=text)


def _refunded_removal(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    lowered = lowered_by(order, stored)
    if not lowered or excess_deducted(order, stored) > 0:
        return None
    money = format_amount(lowered, order.currency)
    text = (
        f"The buyer no longer pays the {money} by which the total was lowered here. The order"
        " lists no refund for it, because that would deduct it twice."
    )
    return Note(reference=f"lowered {money}", text=text)


def restock_note(order: OrderSnapshot, refund: Refund) -> Note:
    units = _items(order, _restocked(refund))
    text = f"Put {units} back in stock by hand, unless a refund in the store has done so."
    return Note(reference=refund.reference, text=text)


def _restocked(refund: Refund) -> list[ItemQuantity]:
    return [
        ItemQuantity(index=index, quantity=part.restocked)
        for index, part in enumerate(refund.parts)
        if part.restocked
    ]


def item_notes(order: OrderSnapshot, restocks: list[Refund]) -> Iterator[Note]:
    """Yield manual instructions for staff whose store does not support `ItemsUpdate`."""
    if order.items is None:
        return
    for removal in order.items.removals:
        lines = (line for line in removal.lines if line.unshipped)
        if units := [ItemQuantity(index=line.index, quantity=line.unshipped) for line in lines]:
            names = _items(order, units)
            text = f"Items were taken off the order. Do not pack {names}. Enter no refund."
            yield Note(reference=f"removed {removal.id}", text=text)
    yield from (restock_note(order, refund) for refund in restocks)
    written, assigned = (
        sum(part.tax for refund in refunds for part in refund.parts)
        for refunds in (order.refunds, order.items.refunds)
    )
    rounding = get_currency(order.currency).step * (len(order.line_items) + 1)
    if abs(written - assigned) > rounding:
        before, after = (format_amount(tax, order.currency) for tax in (written, assigned))
        text = (
            f"The refunds so far were written to the store with {before} of tax. For the items that"
            f" they were assigned to, their tax is {after}. Sarvex's reports have that amount."
        )
        yield Note(reference=f"refunded tax {before} to {after}", text=text)


def _used_codes(order: OrderSnapshot, stored: StoredOrder) -> Note | None:
    codes = ", ".join(adjustments.limited_codes(order))
    progress = stored.adjustments.get(adjustments.CODES)
    is_settled = stored.status in (StoredStatus.CANCELLED, StoredStatus.SHIPPED)
    if not codes or is_settled or progress == Progress.SKIPPED:
        return None
    if progress == Progress.DONE:
        text = f"Sarvex set the order to Cancelled for a moment, so that {codes} can be used again."
        return Note(reference="returned codes", text=text)
    text = (
        f"The order was cancelled before it shipped, but the store still counts its use of {codes}."
        " Unless the rest of the payment is still to be refunded in Sarvex, raise the usage limit"
        " or send the buyer a new code."
    )
    return Note(reference="used codes", text=text)


def _parcels(order: OrderSnapshot) -> Note | None:
    if not (order.shipping and order.shipping.parcels):
        return None
    parcels = "; ".join(_describe(order, parcel) for parcel in order.shipping.parcels)
    text = f"{'Collected' if order.shipping.is_pickup else 'Shipped'} so far: {parcels}."
    return Note(reference=f"parcels {order.shipping.parcels_reference}", text=text)


def _replacements(order: OrderSnapshot, stored: StoredOrder) -> Iterator[Note]:
    for parcel in adjustments.replacements(order):
        sentences = [f"Sent again free of charge: {_items(order, parcel['line_items'])}."]
        lines = adjustments.deductions(parcel)
        for progress, sentence in (
            (Progress.DONE, "Sarvex has deducted {} from the stock."),
            (Progress.MANUAL, "Sarvex could not confirm that {} left the stock. Count it."),
            (None, "Deduct {} from your stock."),
        ):
            if units := [lines[name] for name in lines if stored.adjustments.get(name) == progress]:
                sentences.append(sentence.format(_items(order, units)))
        yield Note(reference=f"replacement {parcel['id']}", text=" ".join(sentences))


def _describe(order: OrderSnapshot, parcel: Parcel) -> str:
    details = (parcel["carrier"], parcel["tracking_number"], parcel["tracking_url"])
    items = ": ".join(filter(None, [parcel_purpose(parcel), _items(order, parcel["line_items"])]))
    return f"{items} ({' '.join(filter(None, details))})" if any(details) else items


def _items(order: OrderSnapshot, units: Iterable[ItemQuantity]) -> str:
    lines = with_store_names(order.line_items, order.known_lines)
    return ", ".join(f"{item['quantity']} × {line_name(lines[item['index']])}" for item in units)
