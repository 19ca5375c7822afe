"""Find the checkouts of the buyer whose data is to be erased."""

from __future__ import annotations

import unicodedata
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from django.db.models import Q, QuerySet, Value
from django.db.models.functions import Lower
from django.db.models.lookups import Exact

from orders.base.emails import spellings
from orders.base.erased import ERASED
from orders.errors import NotFound
from orders.handlers.registry import known_handlers
from orders.models import CheckoutSession, Operation, Order, ShippingCorrection
from orders.models.buyers import BuyerEmail, RequestedBuyerEmail, name_key


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """A buyer at one merchant. `customer` is a customer ID at any payment provider."""

    merchant_id: str
    email: str = ""
    customer: str = ""
    order_ids: tuple[str, ...] = ()
    checkout_ids: tuple[str, ...] = ()
    buyer_ids: tuple[str, ...] = ()
    # The addresses that those accounts had. They are erased, but select nothing.
    account_emails: tuple[str, ...] = ()
    # Newer accounts and checkouts are left alone.
    until: datetime | None = None

    @property
    def emails(self) -> set[str]:
        """The forms in which the address can be stored, apart from the case of ASCII letters."""
        if not self.email:
            return set()
        forms = {
            unicodedata.normalize(form, spelling)
            for spelling in spellings(self.email)
            for form in ("NFC", "NFD")
        }
        # Depending on its locale, PostgreSQL's lower() leaves other capitals alone.
        return forms | {"".join(map(_capital, email)) for email in forms if not email.isascii()}


def _capital(letter: str) -> str:
    """Keep a letter whose capital is another letter's too: straße.de is not STRASSE.DE."""
    return letter.upper() if letter.upper().lower() == letter else letter


def by_email(selection: Selection) -> set[str]:
    """Return the checkouts with the email in their basket, a payment, an order or a correction."""
    found: set[str | None] = set()
    for email in selection.emails:
        wanted, merchant = Lower(Value(email)), Q(merchant=selection.merchant_id)
        is_buyer = Exact(BuyerEmail("buyer"), wanted)
        is_payer = Exact(RequestedBuyerEmail("handler_request"), wanted)
        replaced = ShippingCorrection.objects.filter(
            Exact(RequestedBuyerEmail("previous"), wanted), order__merchant=selection.merchant_id
        )
        found.update(
            replaced.values_list("order__checkout", flat=True),
            CheckoutSession.objects.filter(merchant, is_buyer).values_list("id", flat=True),
            Order.objects.filter(merchant, is_buyer).values_list("checkout", flat=True),
            Operation.objects.filter(merchant, is_payer).values_list("checkout", flat=True),
        )
    return set(filter(None, found))


def without_email(selection: Selection) -> tuple[set[str], set[str]]:
    """Return the unpaid checkouts, and the orders' checkouts, that have only the buyer's name.

    An order can be a namesake's, and its details are still needed, so the caller only reports it.
    """
    name = name_key("buyer", "shipping_address")
    tables: list[QuerySet[Any]] = [CheckoutSession.objects.all(), Order.objects.all()]
    checkouts, orders = (
        rows.filter(merchant=selection.merchant_id).annotate(email=BuyerEmail("buyer"), name=name)
        for rows in tables
    )
    emails = [email.lower() for email in selection.emails]
    own = (rows.filter(email__in=emails) for rows in (checkouts, orders))
    names = {name for rows in own for name in rows.values_list("name", flat=True)}
    is_named = Q(email__isnull=True, name__in=names - {None, ERASED.strip("[]")})
    unpaid = checkouts.filter(is_named, operations=None, orders=None).values_list("id", flat=True)
    return set(unpaid), set(orders.filter(is_named).values_list("checkout", flat=True))


def by_id(selection: Selection) -> set[str]:
    """Return the checkouts that are named by their ID, their order's or their customer's.

    A customer ID has no index, because every purchase would have to maintain it.

    Raises:
        NotFound: the merchant has no order or checkout with one of the IDs.
    """
    checkouts = CheckoutSession.objects.filter(merchant=selection.merchant_id)
    orders = Order.objects.filter(merchant=selection.merchant_id, id__in=selection.order_ids)
    named = dict(orders.values_list("id", "checkout"))
    named.update(checkouts.filter(id__in=selection.checkout_ids).values_list("id", "id"))
    if unknown := sorted({*selection.order_ids, *selection.checkout_ids} - named.keys()):
        raise NotFound(f"{selection.merchant_id} has no order or checkout {', '.join(unknown)}.")
    found = set(named.values())
    if selection.customer:
        at_any_provider = Q()
        for handler in known_handlers():
            at_any_provider |= Q(provider_customers__contains={handler: selection.customer})
        found.update(checkouts.filter(at_any_provider).values_list("id", flat=True))
    return found
