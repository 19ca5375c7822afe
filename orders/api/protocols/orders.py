"""An order as the platform that placed it may see it, in no protocol's vocabulary.

It has no reasons, provider references, fraud warnings or inquiries: those are for the merchant.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256

from audit.models import MutationAttempt
from audit.snapshot import one_moment
from orders.api.protocols.sessions import Session
from orders.core.buyer_links import buyer_url
from orders.models import ExternalMovement, Operation, Order
from orders.stores.quotes import Quote

PENDING, COMPLETED, FAILED = "pending", "completed", "failed"
REFUND, DISPUTE, CANCELLATION = "refund", "dispute", "cancellation"
PRICE_ADJUSTMENT = "price_adjustment"

# From the buyer's side: a dispute that the merchant won has failed.
EXTERNAL_STATUSES: dict[str, str] = {
    ExternalMovement.Status.PENDING: PENDING,
    ExternalMovement.Status.SUCCEEDED: COMPLETED,
    ExternalMovement.Status.FAILED: FAILED,
    ExternalMovement.Status.OPEN: PENDING,
    ExternalMovement.Status.LOST: COMPLETED,
    ExternalMovement.Status.WON: FAILED,
}


@dataclass(frozen=True, slots=True)
class Adjustment:
    """A change after the sale. `amount` goes to the buyer; it is negative for an overcapture."""

    id: str
    type: str
    status: str
    amount: int
    occurred_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacedOrder:
    """The input of a protocol's order renderer. `quote` has the amounts at the time of sale."""

    order: Order
    quote: Quote
    permalink_url: str
    shipped_at: datetime | None
    adjustments: list[Adjustment]

    @property
    def is_called_off(self) -> bool:
        """Whether it ended before it was shipped."""
        return self.order.status in (Order.Status.CANCELLED, Order.Status.REFUNDED)

    @property
    def line_status(self) -> str:
        """The status of every line, since an order ships as a whole."""
        if self.is_called_off:
            return "removed"
        return "fulfilled" if self.shipped_at else "processing"

    @property
    def tracking(self) -> dict[str, str]:
        details = {"carrier": self.order.carrier, "tracking_number": self.order.tracking_number}
        return {name: value for name, value in details.items() if value}

    @property
    def shipment_id(self) -> str:
        """Changes when the tracking details are corrected, because events are immutable."""
        return _opaque_id("shp", self.order.id, *self.tracking.values())

    @property
    def shipping_description(self) -> str:
        for rate in self.quote.shipping_options:
            if rate.id == self.quote.shipping_option:
                return rate.description or rate.name
        return ""


def placed_order(order_id: str, *, base_url: str, reader: str = "") -> PlacedOrder:
    """Read an order from one snapshot. The caller has checked who may see it.

    The link is for the actor `reader`, by default the order's own. It can pay if the checkout
    reopens, so one actor must not get another's.
    """
    with one_moment():
        order = Order.objects.select_related("checkout").get(id=order_id)
        operations = list(order.operations.order_by("retry_count"))
        adjustments = [
            *_payment_changes(order, operations),
            *_refunds(operations),
            *_external_movements(order),
            *_offline_refunds(order),
        ]
        shipped_at = _shipped_at(order) if order.status == Order.Status.SHIPPED else None
    url = buyer_url(order.checkout_id, actor=reader or order.actor, base_url=base_url)
    checkout = order.checkout
    session = Session(checkout=checkout, status=checkout.status, buyer=order.buyer, buyer_url=url)
    return PlacedOrder(
        order=order,
        quote=session.quote,  # a checkout cannot be changed once it has had an order
        permalink_url=url,
        shipped_at=shipped_at,
        adjustments=sorted(adjustments, key=lambda change: (change.occurred_at, change.id)),
    )


def _payment_changes(order: Order, operations: list[Operation]) -> Iterator[Adjustment]:
    if order.status == Order.Status.CANCELLED:
        released = (operation.released_at for operation in operations if operation.released_at)
        at = next(released, order.updated_at)
        yield _adjustment(CANCELLATION, order.id, COMPLETED, order.amount_total, at)
    elif order.amount_captured not in (0, order.amount_total):
        uncaptured = order.amount_total - order.amount_captured
        at = order.captured_at or order.created_at
        yield _adjustment(PRICE_ADJUSTMENT, order.id, COMPLETED, uncaptured, at)


def _refunds(operations: list[Operation]) -> Iterator[Adjustment]:
    """Yield one adjustment for all attempts of a refund. An unknown outcome is pending."""
    first: dict[str, Operation] = {}
    last: dict[str, Operation] = {}
    for operation in operations:
        if operation.type == Operation.Type.REFUND:
            first.setdefault(operation.root_id, operation)
            last[operation.root_id] = operation
    for root_id, refund in last.items():
        is_paid = refund.status == Operation.Status.SUCCEEDED and not refund.reversed_at
        status = COMPLETED if is_paid else FAILED if refund.is_final else PENDING
        yield _adjustment(REFUND, root_id, status, refund.amount, first[root_id].created_at)


def _external_movements(order: Order) -> Iterator[Adjustment]:
    """Yield those that are or were part of the order's amounts."""
    movements = order.external_movements.filter(
        operation=None, currency=order.currency, amount__gt=0, status__in=EXTERNAL_STATUSES
    )
    for movement in movements:
        if movement.status == ExternalMovement.Status.WON and not movement.withdrawn_at:
            continue
        kind = DISPUTE if movement.kind == ExternalMovement.Kind.DISPUTE else REFUND
        at = movement.withdrawn_at or movement.made_at or movement.created_at
        source = f"{order.id}:{movement.reference}"
        yield _adjustment(kind, source, EXTERNAL_STATUSES[movement.status], movement.amount, at)


def _offline_refunds(order: Order) -> Iterator[Adjustment]:
    for refund in order.offline_refunds.all() if order.amount_refunded_offline else []:
        source = f"{order.id}:offline:{refund.id}"
        yield _adjustment(REFUND, source, COMPLETED, refund.amount, refund.created_at)


def _shipped_at(order: Order) -> datetime:
    """Return the time in the audit log or, once that is pruned, of the order's last change."""
    entries = MutationAttempt.objects.filter(
        order_id=order.id, mutation_type="ship", local_status="succeeded"
    )
    times = entries.exclude(order_id="").values_list("attempted_at", flat=True)
    return times.order_by("mutation_id").first() or order.updated_at


def _adjustment(kind: str, source: str, status: str, amount: int, at: datetime) -> Adjustment:
    return Adjustment(_opaque_id("adj", kind, source), kind, status, amount, at)


def _opaque_id(prefix: str, *parts: str) -> str:
    return f"{prefix}_{sha256(':'.join(parts).encode()).hexdigest()[:24]}"
