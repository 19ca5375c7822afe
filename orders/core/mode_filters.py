"""`Merchant.excludes` as query conditions: a live merchant's test payments do not count.

A row is a test if its `livemode` is false. An unknown mode counts like a live one.
"""

from __future__ import annotations

from django.db.models import BooleanField, Func, Model, Q

from orders.models import ExternalMovement, Merchant


class _MerchantIsLive(Func):
    """Unlike a join, this leaves the query's plan alone, and runs only for test rows."""

    template = "(SELECT own.is_live FROM orders_merchant own WHERE own.id = %(expressions)s)"
    output_field = BooleanField()


IS_TEST = Q(livemode=False)
_IS_NOT_TEST = Q(livemode=True) | Q(livemode=None)
MERCHANT_IS_LIVE = Q(_MerchantIsLive("merchant"))
# For orders, operations, journal rows and balance transactions of any merchants.
IS_COUNTED = _IS_NOT_TEST | ~MERCHANT_IS_LIVE
# The values of a list's `mode` filter.
MODES = {"": IS_COUNTED, "live": _IS_NOT_TEST, "test": IS_TEST, "all": Q()}


def counted_for(merchant: Merchant, model: type[Model]) -> Q:
    """Return `IS_COUNTED` for one merchant's rows, by the `is_live` that the caller has read."""
    if not merchant.is_live:
        return Q()
    if model is ExternalMovement:
        return ~Q(order__livemode=False)
    return _IS_NOT_TEST
