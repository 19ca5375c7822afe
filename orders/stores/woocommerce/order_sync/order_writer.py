"""Read and write the store's copy of an order. Only the updates can be repeated."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from html import escape
from itertools import combinations
from math import ceil
from time import time
from typing import Any

from orders.base.order_items import ItemQuantity
from orders.currencies import decimal_text
from orders.stores.adjustments import CODES
from orders.stores.base import StoreError, StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.records import (
    HoldStatus,
    HoldsUpdate,
    Note,
    OrderSnapshot,
    Progress,
    Refund,
    ShippingUpdate,
    StoredOrder,
    StoredStatus,
)
from orders.stores.woocommerce.client import UNKNOWN_ORDER, Client, Rejected
from orders.stores.woocommerce.order_sync import (
    copies,
    downloads,
    hold_status,
    new_orders,
    shipping,
    stock,
)
from orders.stores.woocommerce.order_sync.added_lines import needs_recalculation
from orders.stores.woocommerce.order_sync.corrections import (
    Correction,
    can_match_tax,
    corrections_for,
    restore_subtotals,
)
from orders.stores.woocommerce.order_sync.fee_classes import classify_fees
from orders.stores.woocommerce.order_sync.lines import is_credit
from orders.stores.woocommerce.order_sync.tracking_notes import with_tracking
from orders.stores.woocommerce.refunds.refund_lines import (
    KINDS,
    refund_lines,
    restocked_twice,
    restocks_to_undo,
    stored_line,
)
from orders.stores.woocommerce.refunds.refund_markers import refund_reason
from orders.stores.woocommerce.refunds.staff_edits import with_lines
from orders.stores.woocommerce.responses import expected_shape
from orders.stores.woocommerce.values import plain_name

# Any other unpaid status, such as on-hold, is a decision of the store's staff or of a plugin.
PAYABLE = ("pending", "failed")
FINAL = ("completed", "cancelled", "refunded", "trash")
PAGE_SIZE = 100

Record = dict[str, Any]


class OrderWriter:
    def __init__(self, client: Client) -> None:
        self._client = client

    def read_order(self, order_id: str, stored_id: str) -> StoredOrder | None:
        record = self._read(order_id, stored_id, copies.SUMMARY)
        return copies.copy_of(record) if record else None

    def read_lines(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        record = self._read_again(order, stored)
        with expected_shape():
            is_stale = partial(needs_recalculation, self._client, order, record)
            return with_lines(order, stored, record, self._refunds_of(record), is_stale)

    def create_order(self, order: OrderSnapshot) -> StoredOrder:
        record = _confirmed(order, new_orders.create(self._client, order))
        if not order.is_paid:
            # The order exists whatever happens now, and its payment will correct it again.
            with suppress(StoreError), expected_shape():
                record = self._correct(order, self._apply_coupons(order, record))
        return _copy(record)

    def record_payment(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        record = self._read_again(order, stored)
        if record["status"] not in PAYABLE:
            return _copy(record)
        with expected_shape(WriteUnconfirmed):
            record = self._correct(order, self._apply_coupons(order, record))
            return _copy(self._update(order, record, _payment(order, record)))

    def record_cancellation(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        record = self._read_again(order, stored)
        if record["status"] in FINAL:
            return _copy(record)
        with expected_shape(WriteUnconfirmed):
            record = self._correct(order, record)
            return _copy(self._update(order, record, {"status": "cancelled"}))

    def record_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        record = self._read_again(order, stored)
        with expected_shape():
            earlier = self._refunds_of(record)
            if refund.parts and (updates := restocks_to_undo(order, refund, record, earlier)):
                with suppress(WriteRejected):
                    record = self._update(order, record, {"line_items": updates})
            lines = refund_lines(order, refund, record, earlier)
        body = {
            "amount": decimal_text(refund.amount, order.currency),
            "reason": refund_reason(refund),
            # By default, WooCommerce pays the money back again through its own gateway.
            "api_refund": False,
            **lines,
        }
        result = self._client.write("POST", f"orders/{stored.id}/refunds", {}, body)
        if not (isinstance(result, dict) and result.get("id")):
            raise WriteUnconfirmed("The store's response does not show the refund.")

    def delete_refund(self, order: OrderSnapshot, stored: StoredOrder, refund: Refund) -> None:
        entry = next(entry for entry in stored.refunds if entry.reference == refund.reference)
        record = self._read_again(order, stored)
        with expected_shape():
            others = [r for r in self._refunds_of(record) if str(r["id"]) != entry.stored_id]
            lines = restocked_twice(order, record, others)
        if lines:
            self._update(order, record, {"line_items": lines})
        route = f"orders/{stored.id}/refunds/{entry.stored_id}"
        result = self._client.write("DELETE", route, {"force": "true"}, {})
        if not (isinstance(result, dict) and result.get("id")):
            raise WriteUnconfirmed("The store's response does not show the deleted refund.")

    def record_shipping(
        self, order: OrderSnapshot, stored: StoredOrder, update: ShippingUpdate
    ) -> StoredOrder:
        record = self._read_again(order, stored)
        with expected_shape(WriteUnconfirmed):
            address = shipping.new_address(self._client, order, update.address, record)
            if body := shipping.address_update(
                self._client, order, update.address, address, record
            ):
                record = self._update(order, record, body)
            body = shipping.final_update(update, address, record)
            if update.is_complete and _copy(record).hold_status == HoldStatus.HELD:
                self._withhold_refunded_downloads(order, record)
                body = hold_status.end_hold(record, "completed", base=body)
            body = with_tracking(self._client, update, record, body)
            return _copy(self._update(order, record, body))

    def record_holds(
        self, order: OrderSnapshot, stored: StoredOrder, update: HoldsUpdate
    ) -> StoredOrder:
        record = self._read_again(order, stored)
        copy = _copy(record)
        if copy.status != StoredStatus.OPEN:
            return copy
        body = hold_status.holds_change(order, update, copy, record)
        if hold_status.is_lifted(order, update, copy) and hold_status.is_held_since_payment(record):
            with expected_shape(WriteUnconfirmed):
                self._withhold_refunded_downloads(order, record)
                if _can_set_paid(record):
                    return self._complete_payment(order, record, body)
        try:
            return _copy(self._update(order, record, body))
        except Rejected as rejection:
            if update.holds or "status" not in (rejection.error.details.get("params") or ()):
                raise
        # The store has removed the custom status that the order had before its hold.
        return _copy(self._update(order, record, body | {"status": "processing"}))

    def record_release(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        record = self._read_again(order, stored)
        is_own = copies.meta_value(record, copies.LIFTING_KEY)
        if not is_own and record["status"] not in hold_status.NOT_SHIPPING:
            with expected_shape(WriteUnconfirmed):
                self._withhold_refunded_downloads(order, record)
        return _copy(self._update(order, record, hold_status.release_change(record)))

    def deduct_stock(
        self, order: OrderSnapshot, stored: StoredOrder, name: str, units: ItemQuantity
    ) -> StoredOrder:
        """The attempt is recorded in the copy first, where it outlasts a restore of Sarvex."""
        record = self._read_again(order, stored)

        def mark(progress: str) -> StoredOrder:
            return _copy(self._update(order, record, {"meta_data": [_progress(name, progress)]}))

        with expected_shape():
            line = stored_line(order, record, units["index"])
            count = stock.find_count(self._client, line) if line else None
        if count is None:
            return mark(Progress.SKIPPED if line else Progress.MANUAL)
        if name in _copy(record).adjustments:
            return mark(Progress.DONE if count.last_deduction == name else Progress.MANUAL)
        if name not in mark(Progress.STARTED).adjustments:
            raise WriteUnconfirmed("The store's response does not show the update.")
        try:
            stock.deduct(self._client, count, name, units["quantity"])
        except WriteRejected:
            return mark(Progress.MANUAL)
        except StoreUnavailable:
            mark("")
            raise
        return mark(Progress.DONE)

    def return_codes(self, order: OrderSnapshot, stored: StoredOrder) -> StoredOrder:
        """Release the coupons by setting Cancelled, then Refunded, which does not recount them.

        The order must not stay Cancelled, which would take its sale out of past reports.
        """
        record = self._read_again(order, stored)
        if CODES not in _copy(record).adjustments and (outcome := _codes_outcome(record)):
            return _copy(self._update(order, record, {"meta_data": [_progress(CODES, outcome)]}))
        # Without `_order_stock_reduced`, Cancelled does not restock the units that the order has.
        for status, progress, is_reduced in (
            ("cancelled", Progress.STARTED, "no"),
            ("refunded", Progress.DONE, "yes"),
        ):
            flag = {"key": hold_status.STOCK_KEY, "value": is_reduced}
            body = {"status": status, "meta_data": [_progress(CODES, progress), flag]}
            record = self._update(order, record, body)
        return _copy(record)

    def has_note(self, stored: StoredOrder, note: Note) -> bool:
        notes = self._client.get_list(f"orders/{stored.id}/notes", {"_fields": "note"})
        with expected_shape():
            return any(copies.note_marker(note) in entry["note"] for entry in notes)

    def add_note(self, stored: StoredOrder, note: Note) -> None:
        link = f' <a href="{escape(note.url)}">Open in Sarvex</a>' if note.url else ""
        text = f"{escape(note.text, quote=False)}{link}<!-- {copies.note_marker(note)} -->"
        body = {"note": text, "customer_note": False}
        result = self._client.write("POST", f"orders/{stored.id}/notes", {}, body)
        if not (isinstance(result, dict) and result.get("id")):
            raise WriteUnconfirmed("The store's response does not show the note.")

    def _read(self, order_id: str, stored_id: str, fields: Mapping[str, str]) -> Record | None:
        """A restored or replaced store may have given the id to another order."""
        reply = self._client.get(f"orders/{stored_id}", fields, allow=UNKNOWN_ORDER)
        with expected_shape():
            copy = None if reply.error else copies.copy_of(reply.body)
        return reply.body if copy and copy.order_id == order_id else None

    def _read_again(self, order: OrderSnapshot, stored: StoredOrder) -> Record:
        record = self._read(order.order_id, stored.id, copies.DETAIL)
        if record is None:
            raise StoreUnavailable(f"Order {stored.number} is no longer in the store.")
        return record

    def _refunds_of(self, record: Record) -> list[Record]:
        """Return the order's refunds with their lines, which the order itself does not show."""
        ids = {refund["id"] for refund in record["refunds"]}
        route, fields = f"orders/{record['id']}/refunds", f"id,amount,reason,{','.join(KINDS)}"
        pages = ceil(len(ids) / PAGE_SIZE)
        refunds = list(self._client.get_pages(route, fields, size=PAGE_SIZE, max_pages=pages, dp=6))
        if {refund["id"] for refund in refunds} != ids:
            raise StoreUnavailable("The store's list of refunds does not match its order.")
        return refunds

    def _update(self, order: OrderSnapshot, record: Record, body: Record) -> Record:
        result = self._client.write("PUT", f"orders/{record['id']}", copies.DETAIL, body)
        return _confirmed(order, result)

    def _complete_payment(self, order: OrderSnapshot, record: Record, lift: Record) -> StoredOrder:
        """Let the store choose the status, unless a plugin makes it ignore `set_paid`."""
        for step in hold_status.payment_steps():
            record = self._update(order, record, step)
        status = lift["status"] if record["status"] == "pending" else ""
        body = hold_status.end_hold(record, status, base={"meta_data": lift["meta_data"]})
        return _copy(self._update(order, record, body))

    def _withhold_refunded_downloads(self, order: OrderSnapshot, record: Record) -> None:
        """Leave them to staff if they are granted already, or the buyer has paid for others."""
        if not hold_status.is_held_since_payment(record):
            return
        if not (refunded := downloads.find_refunded(self._client, order, record)):
            return
        copy, note = _copy(record), downloads.revocation_note(refunded)
        is_held = copy.hold_status == HoldStatus.HELD
        if is_held and not downloads.has_others(self._client, record, refunded):
            self._update(order, record, {"meta_data": [new_orders.NO_DOWNLOADS]})
        elif not self.has_note(copy, note):
            self.add_note(copy, note)

    def _apply_coupons(self, order: OrderSnapshot, record: Record) -> Record:
        """Let the store count the coupons' use. The lines have the discount either way."""
        if not (order.quote and copies.meta_value(record, copies.CODES_KEY)):
            return record
        codes = _uncounted(record, [discount.code for discount in order.quote.discounts])
        if not codes:
            return record
        record = self._apply(order, record, [restore_subtotals])
        reasons = []
        # Each update applies the earlier coupons again, which counts against a guest's own limit.
        # So a rejected list is tried without each code before the codes go one at a time.
        all_but_one = combinations(codes, len(codes) - 1)
        for attempt in dict.fromkeys([tuple(codes), *all_but_one, *combinations(codes, 1)]):
            if not (added := _uncounted(record, attempt)):
                continue
            coupons = [{"code": name} for name in (*copies.counted_codes(record), *added)]
            try:
                record = self._update(order, record, {"coupon_lines": coupons})
            except Rejected as rejection:
                reasons.append(rejection.error.message)
                record = self._read_again(order, _copy(record))
        if reasons:
            meta = [{"key": copies.REJECTION_KEY, "value": " ".join(dict.fromkeys(reasons))}]
            with suppress(WriteRejected):
                record = self._update(order, record, {"meta_data": meta})
        return record

    def _correct(self, order: OrderSnapshot, record: Record) -> Record:
        record = classify_fees(self._client, order, record, self._apply)
        return self._apply(order, record, corrections_for(order))

    def _apply(
        self, order: OrderSnapshot, record: Record, corrections: Sequence[Correction]
    ) -> Record:
        for correction in corrections:
            if record["status"] in PAYABLE and (body := correction(order, record)):
                with suppress(WriteRejected):
                    record = self._update(order, record, body)
        return record


def _progress(name: str, progress: str) -> Record:
    return {"key": copies.ADJUSTMENT_PREFIX + name, "value": progress}


def _codes_outcome(record: Record) -> Progress | None:
    """Return the coupon adjustment's final status if the order's status must not change."""
    is_counted = record["coupon_lines"] and record["status"] not in ("cancelled", "failed", "trash")
    if not is_counted or record["date_completed_gmt"]:
        return Progress.SKIPPED
    # After a floating-point error, WooCommerce adds an empty refund at each change to Refunded.
    has_residue = not all(refund.reference or refund.amount for refund in _copy(record).refunds)
    return Progress.MANUAL if has_residue else None


def _uncounted(record: Record, codes: Sequence[str]) -> list[str]:
    counted = {code.casefold() for code in copies.counted_codes(record)}
    return [code for code in codes if plain_name(code).casefold() not in counted]


def _payment(order: OrderSnapshot, record: Record) -> Record:
    """Return the update that marks an order as paid.

    A held order goes straight to On hold, as a moment in Processing can send it to a warehouse.
    """
    meta = [{"key": copies.EXACT_TAX_KEY, "value": "yes"}] if can_match_tax(order, record) else []
    body: Record = {"transaction_id": order.payment_reference, "meta_data": meta}
    if _can_set_paid(record) and not order.is_held:
        return body | {"set_paid": True}
    status = "processing" if _needs_packing(record) else "completed"
    meta.append({"key": copies.PAID_KEY, "value": "yes"})
    if order.is_held:
        # On hold sets no payment date, which the store's reports go by.
        markers = {copies.RESUME_KEY: status, "_date_paid": str(int(time()))}
        return hold_status.change(markers | {copies.DEFERRED_KEY: ""}, copies.ON_HOLD, base=body)
    return body | {"status": status}


def _can_set_paid(record: Record) -> bool:
    """Whether `set_paid` gives the right status.

    It ignores a free order. It completes an order in which no known product needs packing, and
    Sarvex would take that for a shipment.
    """
    return _copy(record).total != 0 and (record["needs_processing"] or not _needs_packing(record))


def _needs_packing(record: Record) -> bool:
    are_known = all(line["product_id"] or is_credit(line) for line in record["line_items"])
    return record["needs_processing"] or not are_known


def _confirmed(order: OrderSnapshot, record: Any) -> Record:
    """Return a write's result if it is a copy of the order. Raises `WriteUnconfirmed`."""
    if _copy(record).order_id != order.order_id:
        raise WriteUnconfirmed("The store's response is for another order.")
    return dict(record)


def _copy(record: Record) -> StoredOrder:
    with expected_shape(WriteUnconfirmed):
        copy = copies.copy_of(record)
    if copy is None:
        raise WriteUnconfirmed("The store's response does not show the order.")
    return copy
