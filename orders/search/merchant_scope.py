"""Limit a query to some merchants. None means all merchants, for staff.

No query carries the list of all merchants, so its cost in Python and in planning stays constant.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.db.models import BooleanField, F, Field, Func, Q, TextField, Value
from django.db.models.functions import Cast

from orders.models import Merchant

Merchants = Sequence[str] | None


class IsAnyOf(Func):
    """`value = ANY(array)`. Unlike a join, it always probes the value's index for each element."""

    template = "%(expressions)s)"
    arg_joiner = " = ANY("
    output_field: Field = BooleanField()


def is_among(field: str, ids: Collection[str]) -> Q:
    """Like `field__in`, with one array parameter: Django is slow with thousands of parameters."""
    if not ids:
        return Q(pk__in=[])
    # psycopg takes several times as long to write this literal from a list.
    items = '","'.join([each.replace("\\", r"\\").replace('"', r"\"") for each in sorted(ids)])
    return Q(IsAnyOf(F(field), Cast(Value(f'{{"{items}"}}'), ArrayField(TextField()))))


def owned_by(merchants: Merchants) -> Q:
    """Return the condition for a query that has an index without the merchant in front."""
    return Q() if merchants is None else Q(merchant__in=merchants)


def probing(merchants: Merchants) -> Q:
    """Return the condition for a query whose index starts with the merchant.

    Across all merchants it costs one index probe for each, but it saves five indexes on each write.
    """
    if merchants is None:
        return Q(IsAnyOf(F("merchant"), ArraySubquery(Merchant.objects.order_by().values("id"))))
    return Q(merchant__in=merchants)
