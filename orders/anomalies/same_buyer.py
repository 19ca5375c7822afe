"""Whether two purchases have the same buyer, as SQL conditions.

They do if they share one of:

- the email;
- the phone number, unless their emails differ;
- the name and the street;
- the name and the card, unless their emails differ;
- without a name, the street and the card.

A card alone is not enough: only its brand and last four digits are known, and strangers share them.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import reduce
from operator import or_
from typing import Any, NamedTuple

from django.db.models import BooleanField, Field, Func, Q, TextField
from django.db.models.functions import NullIf
from django.db.models.lookups import Exact

from orders.models.buyers import BuyerEmail, name_key, phone_key, street_key


class Rule(NamedTuple):
    """The `Identity` attributes that must be known and equal. The first one is indexed."""

    details: tuple[str, ...]
    allows_other_email: bool = True


RULES = (
    Rule(("email",)),
    Rule(("phone",), allows_other_email=False),
    Rule(("name", "street_beside_name")),
    Rule(("name", "card"), allows_other_email=False),
)
INDEXED_KEYS = ("email", "phone", "name")


class Card(Func):
    """The brand and last four digits in a `payment_method`; NULL without digits."""

    template = (
        "(SELECT concat(method ->> 'brand', ' ') || nullif(method ->> 'last4', '')"
        " FROM (SELECT %(expressions)s) AS payment (method))"
    )
    output_field: Field = TextField()


class PaymentMethod(Func):
    """The `payment_method` of the order with this id."""

    template = (
        "(SELECT charge.payment_method FROM orders_operation charge"
        " WHERE charge.order_id = %(expressions)s AND charge.type = 'charge' LIMIT 1)"
    )


class _Differ(Func):
    """Whether two values are both known, and differ."""

    template = "coalesce(%(expressions)s, false)"
    arg_joiner = " <> "
    output_field: Field = BooleanField()


@dataclass(frozen=True, slots=True)
class Identity:
    """Expressions that identify a purchase's buyer. Each can be NULL."""

    email: Func
    phone: Func
    name: Func
    street: Func
    card: Func

    @classmethod
    def of(cls, *, buyer: Any, address: Any, payment_method: Any) -> Identity:
        """Build it from three expressions for JSON objects."""
        return cls(
            BuyerEmail(buyer),
            phone_key(buyer, address),
            name_key(buyer, address),
            street_key(address),
            Card(payment_method),
        )

    @property
    def street_beside_name(self) -> Func:
        """The street, unless it is the fallback for a missing name."""
        return NullIf(self.street, self.name)


def same_buyer(one: Identity, other: Identity) -> Q:
    """Return the condition that any of the rules holds."""

    def holds(rule: Rule) -> Q:
        equal = Q(*(Exact(getattr(one, name), getattr(other, name)) for name in rule.details))
        return equal if rule.allows_other_email else equal & ~Q(_Differ(one.email, other.email))

    return reduce(or_, map(holds, RULES))
