"""Find orders by order number or by a refund's bank reference."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any

from django.db.models import F, Q, QuerySet

from audit.models import STORE_NUMBER, MutationAttempt
from orders.base.inline import Inline
from orders.base.order_numbers import serial_in, toggle_hash_prefix
from orders.base.typed_text import plain_digits
from orders.models import ExternalMovement, Operation, Order
from orders.search.labels import without_id_label
from orders.search.lookups import MAX_MATCHES, IdMatches, find_by_id
from orders.search.merchant_scope import Merchants, owned_by, probing

BANK_REFERENCE = re.compile(r"(?=.*\d)[0-9A-Za-z]{6,100}")
SERIAL_WAS_SHOWN = (
    Q(merchant_order_id=None) | Q(merchant_order_id="") | Q(store_order__isnull=False)
)


def find_by_reference(text: str, *, merchants: Merchants) -> tuple[IdMatches, bool]:
    """Return the rows that match the text as an id, and whether it is labelled as an id."""
    named, text = find_by_id(text, merchants=merchants), plain_digits(text).strip()
    number = without_id_label(text)
    if number and not named:
        # A shop may store its order numbers with a leading #.
        named = find_by_id(number, merchants=merchants, order_numbers=[f"#{number}"])
    named.order_ids.update(_refunded_under(number or text, merchants))
    is_labelled = bool(number and (named.order_ids or named.checkout_ids))
    for order_id, checkout_id, is_shown in _numbered(number or text, merchants):
        named.order_ids.add(order_id)
        named.numbered.append(checkout_id)
        is_labelled |= bool(number) and is_shown
    return named, is_labelled


def numbered_by_store(names: Collection[str], merchants: Merchants) -> QuerySet[Any, str]:
    """Return the ids of the orders that have ever had one of these numbers in a store."""
    entries = MutationAttempt.objects.alias(number=STORE_NUMBER, merchant=F("merchant_id")).filter(
        owned_by(merchants), mutation_type=Inline("store_order"), number__in=names
    )
    return entries.values_list("order_id", flat=True)[:MAX_MATCHES]


def _numbered(number: str, merchants: Merchants) -> list[tuple[str, str, bool]]:
    """Return the id and checkout of each order with a number, and whether it shows that number.

    A store's own number comes first. A number that the store has replaced comes last, because
    the buyer has seen it. An order that its merchant numbered never showed its serial.
    """
    if not re.fullmatch(r"\S*[0-9]\S*", number):
        return []
    own = (number, toggle_hash_prefix(number))
    orders = Order.objects.filter(probing(merchants)).order_by()
    rows = orders.values_list("created_at", "id", "checkout_id", "merchant_order_id")
    by_serial = rows.filter(SERIAL_WAS_SHOWN, serial=serial_in(number) or 0)[:MAX_MATCHES]
    by_store = rows.filter(id__in=numbered_by_store(own, merchants))
    matches = rows.filter(merchant_order_id__in=own)[:MAX_MATCHES].union(by_serial, by_store)
    newest_first = sorted(matches, reverse=True)
    ranked = sorted(newest_first, key=lambda row: (row[3] not in own, bool(row[3])))
    return [(pk, checkout, not shown or shown in own) for _, pk, checkout, shown in ranked]


def _refunded_under(text: str, merchants: Merchants) -> set[str]:
    """Return the orders with a refund that has this ARN, STAN or other bank reference."""
    compact = re.sub(r"[\s-]", "", text)
    if not BANK_REFERENCE.fullmatch(compact):
        return set()
    spellings = sorted({text, compact, compact.upper()})
    condition = ~Q(trace_reference=Inline("")) & Q(trace_reference__in=spellings)
    internal, external = (
        rows.filter(condition, owned_by(merchants)).values_list("order", flat=True)[:MAX_MATCHES]
        for rows in (Operation.objects.exclude(order=None), ExternalMovement.objects.all())
    )
    return set(internal.union(external, all=True))
