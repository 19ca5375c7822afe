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
# The filter value for orders shown as disputed, regardless of their stored status.
DISPUTED = "disputed"
# The filter value for orders shown as being refunded, which must not ship.
BEING_REFUNDED = "being_refunded"
_HAS_MONEY_LEFT = Q(amount_captured=0) | Q(
    amount_captured__gt=F("amount_refunded") + F("amount_refund_pending")
)


@dataclass(frozen=True, slots=True)
class Count:
    """A row count, either exact or a lower bound."""

    number: int
    is_exact: bool

    @property
    def brief(self) -> str:
        """The short form, such as "1,000+"."""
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
    email: str | None = None,
    text: str | None = None,
) -> QuerySet[Order]:
    """Apply the given filters. The caller sorts and paginates.

    Time bounds are exclusive. `text` is a `search` query, whose dates are in UTC. `merchant_id`
    names the owner of `rows`, if they have only one. It never widens `rows`.
    """
    filters = {
        "status": status or None,
        "payment_status": Inline(payment_status) if payment_status else None,
        "created_at__gt": created_after,
        "created_at__lt": created_before,
    }
    rows = rows.filter(**{name: value for name, value in filters.items() if value is not None})
    merchants = None if merchant_id is None else [merchant_id]
    if email:
        rows = rows.filter(has_email(email, merchants=merchants))
    if text:
        rows = matching(rows, text, merchants=merchants, time_zone="UTC")
    return rows


def shown_with_status(status: str) -> Q:
    """Return the condition that an order is shown with a status.

    The unshipped statuses exclude orders that are disputed or being refunded.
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
    """Return the condition that an order is shown with a payment status."""
    if not payment:
        return Q()
    if payment == DISPUTED:
        return Q(amount_disputed__gt=Inline(0))
    return Q(payment_status=Inline(payment), amount_disputed=0)
