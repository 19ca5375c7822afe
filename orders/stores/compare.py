"""Compare an order with a store's copy. Pure functions."""

from __future__ import annotations

from dataclasses import replace

from orders.accounting.store_changes import rounding_of
from orders.base.digests import digest_of
from orders.currencies import format_amount, is_currency
from orders.stores.records import OrderSnapshot, Refund, StoredOrder, StoredStatus
from orders.stores.refund_matching import Matching, listed_offline

SHIPPED_UNPAID = "The order is shipped in the store, but the payment has not been captured."
MARKED_PAID = "The order is paid in the store, but the payment has not been captured."
SHIPPED_SHORT = (
    "The order is shipped in the store, but some of its items are in no parcel. If they were sent,"
    " ship them in Sarvex. Otherwise, refund or remove them."
)
NOT_RECALCULATED = (
    "The store's total lacks a new item or its tax, so Sarvex cannot tell what is owed. Set the"
    " order On hold in the store, and press Recalculate."
)


def is_closed(order: OrderSnapshot) -> bool:
    """Whether the order was voided or fully refunded, so the store may delete its copy."""
    offline = order.refunded_offline
    is_refunded = order.refunded + offline > 0 and order.kept <= offline
    return order.is_cancelled or order.is_emptied or is_refunded


def is_repaid(order: OrderSnapshot) -> bool:
    """Whether the buyer has nothing to get back. That changes if the merchant wins a dispute."""
    is_charged_back = 0 < order.kept - order.refunded_offline <= order.disputed
    return is_closed(order) or is_charged_back or not order.total


def is_edited(order: OrderSnapshot, stored: StoredOrder) -> bool:
    """Whether the store's staff have entered a refund, or changed the total or the lines."""
    if order.known_lines or order.known_changes.entries or order.known_changes.collected:
        return True
    return stored.total != order.total or not all(refund.reference for refund in stored.refunds)


def is_shipped_unpaid(order: OrderSnapshot, stored: StoredOrder) -> bool:
    """Whether goods have left the store while their payment can still be captured."""
    has_left = stored.status == StoredStatus.SHIPPED or bool(stored.parcels)
    return has_left and not (order.is_paid or order.is_cancelled or order.kept)


def find_discrepancies(order: OrderSnapshot, stored: StoredOrder | None) -> list[str]:
    """Describe each discrepancy in the store's copy. `stored` is None if it was deleted."""
    if stored is None or stored.status == StoredStatus.DELETED:
        where = "is in the store's trash" if stored else "was deleted in the store"
        return [] if is_closed(order) else [f"The order {where}."]
    if stored.status == StoredStatus.CANCELLED and not stored.is_paid and is_closed(order):
        return []
    if stored.edits and stored.edits.needs_recalculation and not is_closed(order):
        return [NOT_RECALCULATED]
    is_settled = _is_edited_and_settled(order, stored)
    amounts = [] if is_settled else _amount_discrepancies(order, stored)
    messages = [*amounts, _status_discrepancy(order, stored)]
    if not is_closed(order):
        messages += ["" if is_settled else _tax_discrepancy(order, stored), *stored.problems]
        if order.is_shipped_short and stored.status == StoredStatus.SHIPPED:
            messages.append(SHIPPED_SHORT)
    return list(filter(None, messages))


def unrecorded_refunds(order: OrderSnapshot, stored: StoredOrder) -> list[Refund]:
    """Return the refunds to write, oldest first.

    A refund is reduced by what the store shows of it already, and to what is left of the total.
    """
    matching, missing, refundable = Matching(order, stored), [], order.refunded
    if stored.total is not None and stored.currency == order.currency:
        refundable = stored.total - stored.refunded
    # A refund is matched by its current items, but written in its original form.
    for refund, each in zip(order.refunds, matching.refunds, strict=True):
        if refund.reference not in matching.recorded and (amount := min(each.rest, refundable)) > 0:
            entered = tuple(map(each.on_line, range(len(refund.parts))))
            missing.append(replace(refund, amount=amount, entered=entered))
            refundable -= amount
    return missing


def digest(stored: StoredOrder) -> str:
    """Return a hash of the fields that can affect a sync's result."""
    facts = (stored.number, stored.status.value, stored.is_paid, stored.currency, stored.total)
    parcel = (stored.carrier, stored.tracking_number)
    # A copy without these keeps the digest that release 0.3.0 stored, and is not synced again.
    tax = [stored.tax] if stored.is_tax_exact and stored.tax is not None else []
    details = (stored.refunded, *parcel, *tax, *stored.problems, *stored.address.values())
    if stored.hold_status:
        details = (*details, stored.hold_status.value)
    return digest_of((*facts, *details), length=32)


def _is_edited_and_settled(order: OrderSnapshot, stored: StoredOrder) -> bool:
    """Whether the store's figures differ only by edits that leave nothing owed to the buyer."""
    if stored.total is None or stored.currency != order.currency:
        return False
    if order.is_cancelled:
        return stored.total != order.total
    matching, collected = Matching(order, stored), order.known_changes.collected
    paid = (order.kept if order.is_paid else order.total) + collected
    shortfall = paid + matching.surcharge.rest - (stored.total - stored.refunded)
    rounding = rounding_of(order.currency, len(order.line_items))
    limit = matching.offline.matched.total() + rounding
    if matching.surcharge.refund.amount or collected or order.known_lines:
        # A refunded order that still has unpaid goods must not wait for the packers.
        is_left = is_closed(order) and stored.status == StoredStatus.OPEN
        is_left = is_left and stored.total - stored.refunded > rounding
        limit += collected * is_closed(order)  # which the merchant is told to return
        return not is_left and -rounding <= shortfall <= limit
    unwritten = order.refunded + order.refunded_offline - stored.refunded
    return stored.total < order.total and unwritten > 0 and 0 <= shortfall <= limit


def shipping_digest(stored: StoredOrder, *, with_goods: bool = True) -> str:
    """Hash more fields. In `digest`, they would make every earlier release's order sync again."""
    versions = [stored.lines_version, *(box.version for box in stored.boxes)]
    goods = filter(None, versions if with_goods else ())  # 0.5.0 left them out
    return digest_of((stored.recipient, stored.parcels_status, *goods), length=8)


def _amount_discrepancies(order: OrderSnapshot, stored: StoredOrder) -> list[str]:
    def money(amount: int) -> str:
        return format_amount(amount, order.currency)

    charged = order.kept + order.refunded if order.is_paid else order.total
    charged += order.known_changes.collected
    if stored.total is None or not is_currency(stored.currency):
        return [f"The store's total cannot be read as an amount. It should be {money(charged)}."]
    messages = []
    if (stored.total, stored.currency) != (charged, order.currency):
        total = format_amount(stored.total, stored.currency)
        messages.append(f"The store's total is {total}, but the payment is {money(charged)}.")
    otherwise_repaid = listed_offline(order, stored) + order.disputed
    is_explained = 0 <= stored.refunded - order.refunded <= otherwise_repaid
    if not is_explained and stored.currency == order.currency:
        messages.append(
            f"The store shows {money(stored.refunded)} as refunded, but it should be"
            f" {money(order.refunded)}."
        )
    return messages


def _tax_discrepancy(order: OrderSnapshot, stored: StoredOrder) -> str:
    """Compare the tax, but only if the store quoted it."""
    if order.quote is None or stored.tax is None or stored.currency != order.currency:
        return ""
    # The 0.5% tolerance covers stores that round to fewer decimals than their currency has.
    rounding = max(rounding_of(order.currency, len(order.quote.lines)), stored.tax // 200)
    if abs(stored.tax - order.tax_amount) <= (0 if stored.is_tax_exact else rounding):
        return ""
    return (
        f"The store's tax is {format_amount(stored.tax, order.currency)}, but the buyer was"
        f" charged {format_amount(order.tax_amount, order.currency)} in tax."
    )


def _status_discrepancy(order: OrderSnapshot, stored: StoredOrder) -> str:
    if stored.status == StoredStatus.CANCELLED:
        if is_repaid(order):
            return ""
        undone = "refunded" if order.is_paid else "voided"
        return f"The order is cancelled in the store, but the payment has not been {undone}."
    if order.is_cancelled:
        return f"The payment was voided, but the order is {stored.status} in the store."
    if stored.status == StoredStatus.REFUNDED and not is_repaid(order):
        return "The order is marked as refunded in the store, but the buyer is still charged."
    if not order.is_paid and (stored.is_paid or stored.status == StoredStatus.SHIPPED):
        return SHIPPED_UNPAID if stored.status == StoredStatus.SHIPPED else MARKED_PAID
    if order.is_paid and not stored.is_paid and stored.status == StoredStatus.OPEN:
        return "The store has not marked the order as paid."
    return ""
