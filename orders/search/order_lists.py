"""Lists of orders: one set of filters for the API, the back office, the pages and the exports."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.db.models import F, Q, QuerySet

from orders.base.inline import Inline
from orders.models import Order
from orders.search.lookups import has_email
from orders.search.text_matches import matching

NEWEST_FIRST = ("-created_at", "-id")
# What is asked for to find the orders that are shown as disputed, whatever their status.
DISPUTED = "disputed"
# The same for those that are shown as being refunded, and not to be shipped.
BEING_REFUNDED = "being_refunded"
_HAS_MONEY_LEFT = Q(amount_captured=0) | Q(
    amount_captured__gt=F("amount_refunded") + F("amount_refund_pending")
)
# Nobody reads further; counting stops here, so that it costs the same with any number of rows.
COUNTED = 1_000


@dataclass(frozen=True, slots=True)
class Count:
    """How many rows there are: exactly, or at least."""

    number: int
    is_exact: bool

    @property
    def brief(self) -> str:
        """The number for a place where there is room for no more."""
        return f"{self.number:,}" if self.is_exact else f"{self.number:,}+"

    def __str__(self) -> str:
        return f"{self.number:,}" if self.is_exact else f"more than {self.number:,}"


def filtered_orders(
    rows: QuerySet[Order],
    *,
    merchant_id: str | None = None,
    status: str | None = None,
    payment_status: str | None = None,
    created_after: datetime | None = None,
    created_before: datetime | None = None,
    amount_min: int | None = None,
    amount_max: int | None = None,
    email: str | None = None,
    text: str | None = None,
    time_zone: str = "UTC",
) -> QuerySet[Order]:
    """Return the rows that meet every filter that is given; order and page are the caller's.

    Times are exclusive, amounts inclusive and in minor units. `text` is whatever `search` finds
    orders by; its days are days of the time zone. `merchant_id` says whose the rows are, where they
    are one merchant's; it never widens what `rows` may hold.
    """
    filters = {
        "status": status or None,
        "payment_status": Inline(payment_status) if payment_status else None,
        "created_at__gt": created_after,
        "created_at__lt": created_before,
        "amount_total__gte": None if amount_min is None else Inline(amount_min),
        "amount_total__lte": None if amount_max is None else Inline(amount_max),
    }
    rows = rows.filter(**{name: value for name, value in filters.items() if value is not None})
    merchants = None if merchant_id is None else [merchant_id]
    if email:
        rows = rows.filter(has_email(email, merchants=merchants))
    if text:
        rows = matching(rows, text, merchants=merchants, time_zone=time_zone)
    return rows


def shown_with_status(status: str) -> Q:
    """Return the condition that an order is shown with a status.

    Those that are disputed or being refunded are not to ship.
    """
    if not status:
        return Q()
    if status == DISPUTED:
        return Q(status__in=Order.UNSHIPPED, amount_disputed__gt=Inline(0))
    if status == BEING_REFUNDED:
        return Q(status__in=Order.UNSHIPPED, amount_disputed=0) & ~_HAS_MONEY_LEFT
    if status in Order.UNSHIPPED:
        return Q(status=status, amount_disputed=0) & _HAS_MONEY_LEFT
    return Q(status=status)


def shown_with_payment(payment: str) -> Q:
    """Return the condition that an order is shown with a state of its payment."""
    if not payment:
        return Q()
    if payment == DISPUTED:
        return Q(amount_disputed__gt=Inline(0))
    return Q(payment_status=Inline(payment), amount_disputed=0)


def counted(rows: QuerySet[Order], *, at_most: int = COUNTED) -> Count:
    """Count rows up to a bound, so that a list of millions costs what a list of a thousand does."""
    number = rows.order_by()[: at_most + 1].count()
    return Count(min(number, at_most), number <= at_most)
