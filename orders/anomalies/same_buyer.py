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
from typing import Any

from django.db.models import BooleanField, Field, Func, Q, TextField
from django.db.models.lookups import Exact

from orders.models.buyers import BuyerEmail, name_key, phone_key, street_key


class Card(Func):
    """The brand and last four digits in a `payment_method`; NULL without digits."""

    template = (
        "(SELECT concat(method ->> 'brand', ' ') || nullif(method ->> 'last4', '')"
        " FROM (SELECT %(expressions)s) AS payment (method))"
    )
    output_field: Field = TextField()  # type: ignore[type-arg]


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
    output_field: Field = BooleanField()  # type: ignore[type-arg]


@dataclass(frozen=True, slots=True)
class Identity:
    """Expressions for what identifies the buyer of a purchase. Each can be NULL."""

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
    def indexed(self) -> tuple[Func, Func, Func]:
        """The keys by which orders are indexed. Every match has one of them in common."""
        return self.email, self.phone, self.name


def same_buyer(one: Identity, other: Identity) -> tuple[Q, Q, Q]:
    """Return one condition for each indexed key; any of them is enough."""
    no_other_email = ~Q(_Differ(one.email, other.email))
    has_name = Q(_Differ(one.name, one.street))
    same_street = Q(Exact(one.street, other.street))
    same_card = Q(Exact(one.card, other.card))
    return (
        Q(Exact(one.email, other.email)),
        Q(Exact(one.phone, other.phone)) & no_other_email,
        Q(Exact(one.name, other.name)) & ((has_name & same_street) | (no_other_email & same_card)),
    )
