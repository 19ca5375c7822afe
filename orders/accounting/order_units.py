"""The unit counts of an order's account (`order_account.py`). Makes no query."""

from __future__ import annotations

from dataclasses import dataclass

from orders.base.order_items import BOUNCED, PENDING, RELEASED, SUCCEEDED, Parcel
from orders.models import Order
from orders.models.orders import is_captured, is_refunded_in_full


@dataclass(slots=True)
class Units:
    """The units of the line at `index`.

    `paid` units were captured, and `released` ones never will be. `pending` units are held by
    unresolved refunds. `bounced` units were refunded, the bank returned the money, and they have
    not been refunded again. `returned` units were taken off the order after they shipped, `removed`
    ones before, and `removing` ones will be if their refund succeeds.
    """

    index: int
    ordered: int
    paid: int = 0
    released: int = 0
    shipped: int = 0
    returned: int = 0
    refunded: int = 0
    pending: int = 0
    bounced: int = 0
    removed: int = 0
    removing: int = 0
    # A shipped order owes no units, even if it has downloads or an earlier release shipped it.
    is_order_shipped: bool = False

    @property
    def unpacked(self) -> int:
        """Units that are in no parcel and were not removed."""
        return max(self.ordered - self.shipped - self.removed, 0)

    @property
    def unshipped(self) -> int:
        """Units that the buyer is still owed, counting those whose refund may fail."""
        return 0 if self.is_order_shipped else self.unpacked

    @property
    def to_ship(self) -> int:
        return max(self.unshipped - self.removing, 0)

    @property
    def fulfilled(self) -> int:
        """Units that the buyer has been given, and that no refund by item has taken back."""
        return max(self.ordered - self.removed - self.returned - self.unshipped, 0)

    @property
    def refundable(self) -> int:
        return max(self.ordered - self.released - self.refunded - self.pending, 0)

    @property
    def returnable(self) -> int:
        """Shipped units that are not refunded."""
        return max(self.refundable - self.bounced - self.to_ship, 0)


def units_of(order: Order) -> list[Units]:
    """Return one count for each line. A full refund covers every unit, however it was made."""
    is_shipped = order.status == Order.Status.SHIPPED
    lines = [
        Units(index, item["quantity"], is_order_shipped=is_shipped)
        for index, item in enumerate(order.line_items)
    ]
    for parcel in parcels_of(order):
        for item in () if parcel.get("replaces") else parcel["line_items"]:
            lines[item["index"]].shipped += item["quantity"]
    for refund in order.item_refunds or ():
        status = refund["status"]
        for refunded in refund["lines"]:
            line, quantity = lines[refunded["index"]], refunded["quantity"]
            line.refunded += quantity * (status == SUCCEEDED)
            line.released += quantity * (status == RELEASED)
            returned = quantity - refunded["unshipped"] - refunded["repeated"]
            line.returned += returned * (status != PENDING)
            line.pending += quantity * (status == PENDING)
            line.bounced += quantity * (status == BOUNCED) - refunded["repeated"]
            line.removed += refunded["unshipped"] * (status != PENDING)
            line.removing += refunded["unshipped"] * (status == PENDING)
    is_cancelled = order.status == Order.Status.CANCELLED
    is_paid, is_refunded = is_captured(order), is_refunded_in_full(order)
    for line in lines:
        if is_cancelled:
            line.released = line.ordered
        line.paid = (line.ordered - line.released) * is_paid
        if is_refunded:
            line.refunded, line.pending, line.bounced = line.paid, 0, 0
    return lines


def parcels_of(order: Order) -> list[Parcel]:
    """Return the parcels, oldest first. An earlier release shipped everything in one."""
    if order.parcels or order.status != Order.Status.SHIPPED:
        return order.parcels or []
    items = enumerate(order.line_items)
    parcel = Parcel(
        id=parcel_id(order, 1),
        line_items=[{"index": index, "quantity": item["quantity"]} for index, item in items],
        carrier=order.carrier,
        tracking_number=order.tracking_number,
        tracking_url=None,
        shipped_at=None,
        delivered_at=None,
    )
    return [parcel]


def parcel_id(order: Order, position: int) -> str:
    """Return the id of the order's parcel at a position that is counted from 1."""
    return f"shp_{order.id}_{position}"


def is_fully_shipped(order: Order) -> bool:
    """Whether the order has a parcel, and nothing is left to ship but downloads beside goods."""
    if not order.parcels:
        return False
    lines, digital = units_of(order), digital_lines(order)
    goods = [line for line in lines if line.index not in digital]
    return not any(line.unshipped for line in goods or lines)


def has_shipped(order: Order) -> bool:
    """Whether everything has left. A store can ship an order that is only authorised."""
    is_early = order.status == Order.Status.CREATED and is_fully_shipped(order)
    return is_early or order.status == Order.Status.SHIPPED


def is_cancelled_unshipped(order: Order) -> bool:
    """Whether a paid or free order has ended before the buyer got anything.

    Sarvex does not see downloads, so one that was paid for counts as delivered.
    """
    if not is_captured(order) or parcels_of(order):
        return False
    lines, offline = units_of(order), order.amount_refunded_offline
    is_repaid = offline > 0 and order.amount_refunded + offline >= order.amount_captured
    is_owed = order.status in Order.UNSHIPPED and any(line.unshipped for line in lines)
    return (is_repaid or not is_owed) and not any(lines[i].paid for i in digital_lines(order))


def digital_lines(order: Order) -> list[int]:
    """Return the indexes of the lines that need no shipping."""
    return list((order.checkout.pricing or {}).get("digital_lines", ()))
