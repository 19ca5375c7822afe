"""Find the tracking numbers that are also on an order of another buyer, or to another address."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from datetime import timedelta

from django.db.models import Q, QuerySet
from django.utils import timezone

from orders.accounting.order_units import parcels_of
from orders.base.erased import may_be_erased
from orders.base.geography.places import abbreviated
from orders.core.purchase_status.warnings import order_names
from orders.fulfilment.tracking_numbers import plain_number
from orders.models import Order
from orders.search.text_matches import HasTerms
from orders.search_words import MIN_SUFFIX_LENGTH, id_term, plain_words

LOOKBACK = timedelta(days=90)  # carriers reuse numbers
SHARED = "A tracking number is also on"


def shared_number_warnings(planned: Collection[tuple[Order, str | None]]) -> dict[str, str]:
    """Compare new numbers with each other and with recent parcels; return warnings by order id."""
    new = [(order, key) for order, number in planned if (key := plain_number(number))]
    users: dict[str, dict[str, Order]] = defaultdict(dict)
    for order in _recently_shipped(new) if new else ():
        for parcel in parcels_of(order):
            users[plain_number(parcel["tracking_number"])][order.id] = order
    for order, number in new:
        users[number][order.id] = order
    shared = {number: rows for number, rows in users.items() if len(rows) > 1}
    recipients = {key: _recipient(row) for rows in shared.values() for key, row in rows.items()}
    others: dict[str, dict[str, Order]] = defaultdict(dict)
    for order, number in new:
        if rows := shared.get(number):
            own = recipients[order.id]
            others[order.id] |= {key: row for key, row in rows.items() if recipients[key] != own}
    return {
        key: f"{SHARED} {order_names([*orders.values()])}, which has another buyer or address."
        for key, orders in others.items()
        if orders
    }


def _recently_shipped(new: Collection[tuple[Order, str]]) -> QuerySet[Order]:
    """The search index has the end of each number. Orders that it lacks are all read."""
    terms = {id_term(number, whole=len(number) < 2 * MIN_SUFFIX_LENGTH) for _, number in new}
    return Order.objects.defer("search").filter(
        Q(search=None) | Q(HasTerms(" | ".join(sorted(terms))), search__isnull=False),
        merchant__in={order.merchant_id for order, _ in new},
        parcels__isnull=False,
        updated_at__gt=timezone.now() - LOOKBACK,
    )


def _recipient(order: Order) -> object:
    """Orders without any details of the buyer are never assumed to have the same one."""
    buyer, address = order.buyer, order.shipping_address or {}
    if may_be_erased(buyer, address):
        return order.id
    name = plain_words(buyer.get("name") or address.get("name") or "")
    return (buyer.get("email") or "").lower() or name, abbreviated(address)
