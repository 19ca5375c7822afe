"""Orders by a number that a buyer reads out: the order number, or a refund's bank reference."""

from __future__ import annotations

import re

from django.db.models import Q

from orders.base.inline import Inline
from orders.models import ExternalMovement, Operation
from orders.search.labels import without_id_label
from orders.search.lookups import MOST, Named, named_by
from orders.search.merchant_scope import Merchants, owned_by

BANK_REFERENCE = re.compile(r"(?=.*\d)[0-9A-Za-z]{6,100}")


def find_named(text: str, *, merchants: Merchants) -> tuple[Named, bool]:
    """Return what has the text as an id, and whether a label says that nothing else is meant."""
    named, number = named_by(text, merchants=merchants), without_id_label(text)
    if number and not named:
        # A shop may store its order numbers with the sign.
        named = named_by(number, merchants=merchants, order_numbers=[f"#{number}"])
    named.order_ids.update(_refunded_under(number or text, merchants))
    return named, bool(number and (named.order_ids or named.checkout_ids))


def _refunded_under(text: str, merchants: Merchants) -> set[str]:
    """Return the orders with a refund that has this ARN, STAN or other bank reference."""
    compact = re.sub(r"[\s-]", "", text)
    if not BANK_REFERENCE.fullmatch(compact):
        return set()
    spellings = sorted({text, compact, compact.upper()})
    condition = ~Q(trace_reference=Inline("")) & Q(trace_reference__in=spellings)
    ours, external = (
        rows.filter(condition, owned_by(merchants)).values_list("order", flat=True)[:MOST]
        for rows in (Operation.objects.exclude(order=None), ExternalMovement.objects.all())
    )
    return set(ours.union(external, all=True))
