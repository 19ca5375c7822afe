"""Prevent accidental repeats: buying the same items within a day must name the earlier purchase.

A buyer is an account, proved by a connected assistant or a session. If the merchant refuses
repeats, a buyer is also an email that one API client gives. A typed email proves nothing.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any, NamedTuple

from django.db import transaction
from django.db.models import Q, QuerySet

from idempotency.responses import Claim
from idempotency.rows import write
from orders.base.actor_names import CONNECTIONS, GUESTS, PEOPLE
from orders.base.places import may_be_same_place
from orders.checkouts.equal_charges import EqualCharge, EqualCharges
from orders.core import access
from orders.core.connection_buyers import buyer_id_of
from orders.errors import Refusal
from orders.models import CheckoutSession, Operation

Status = Operation.Status

WINDOW = timedelta(hours=24)
RECENT = timedelta(minutes=15)  # for API keys that only get a warning


@dataclass(frozen=True, slots=True, kw_only=True)
class Purchaser:
    """Who is paying, besides the request's actor, and the purchase that they mean to repeat."""

    repeat_of: str = ""
    is_on_page: bool = False
    account_id: str = ""  # of the buyer who is signed in on that page


AGENT = Purchaser()


class Repeat(NamedTuple):
    """The buyer's latest matching purchase. `is_own` means that the caller may know its ids."""

    charge: EqualCharge
    is_own: bool

    @property
    def reference(self) -> str:
        """The value for `repeat_of`."""
        return self.charge.checkout_id if self.is_own else self._alias

    @property
    def _alias(self) -> str:
        return f"rep_{sha256(self.charge.checkout_id.encode()).hexdigest()[:24]}"

    def is_named_by(self, repeat_of: str) -> bool:
        names = self._alias, self.charge.checkout_id, self.charge.order_id
        return bool(repeat_of) and repeat_of in names


class RepeatedPurchase(Refusal):
    """The buyer would pay for the same items again, and the request does not say so."""

    code = "repeated_purchase"

    def __init__(self, repeat: Repeat) -> None:
        super().__init__(
            "The buyer has ordered the same items in the last 24 hours, or a payment for them is in"
            " progress. This request charged nothing.",
            repeat_of=repeat.reference,
            earlier_checkout_id=repeat.reference,  # released clients send this as `repeat_of`
        )


def find_repeat(
    checkout: CheckoutSession, purchaser: Purchaser, *, actor: str, now: datetime
) -> Repeat | None:
    """Predict `refuse_repeat`, without its lock."""
    search = _search(checkout, purchaser, actor=actor, buyer=None, now=now)
    return _latest(search, purchaser, lock=False) if search else None


def refuse_repeat(
    checkout: CheckoutSession,
    purchaser: Purchaser,
    *,
    actor: str,
    buyer: dict[str, Any] | None,
    now: datetime,
) -> None:
    """Lock the buyer, and raise `RepeatedPurchase` unless any matching purchase is named.

    Only the latest one counts as named, so a reorder that is replayed in a new cart pays once.
    """
    search = _search(checkout, purchaser, actor=actor, buyer=buyer, now=now)
    if search is None or search.require_none():
        return
    repeat = _latest(search, purchaser, lock=True)
    if repeat and not repeat.is_named_by(purchaser.repeat_of):
        raise RepeatedPurchase(repeat)


@transaction.atomic(durable=True)
def keep_email(claim: Claim, email: str) -> None:
    """Save a refused completion's email in its cart, so that the buyer's page finds the repeat."""
    checkout = access.locked_checkout(claim)
    is_own = checkout.pricing is not None and checkout.pricing["agent"] == claim.actor
    if is_own and checkout.status == CheckoutSession.Status.OPEN and "email" not in checkout.buyer:
        checkout.buyer = checkout.buyer | {"email": email}
        write([checkout])


def note_email_source(checkout: CheckoutSession, *, previous: str, is_typed: bool) -> None:
    """Mark a cart whose email was last changed on the buyer's page."""
    assert checkout.pricing is not None
    if checkout.buyer.get("email", "").lower() != previous.lower():
        checkout.pricing.pop("typed_email", None)
        checkout.pricing |= {"typed_email": True} if is_typed else {}


def _search(
    checkout: CheckoutSession,
    purchaser: Purchaser,
    *,
    actor: str,
    buyer: dict[str, Any] | None,
    now: datetime,
) -> EqualCharges | None:
    account_id, email = buyer_id_of(actor) or purchaser.account_id, ""
    if _counts_by_email(checkout, actor):
        if not purchaser.is_on_page:
            email = (checkout.buyer | (buyer or {})).get("email", "")
        elif "typed_email" not in (checkout.pricing or {}):
            email = checkout.buyer.get("email", "")
    if not (account_id or email):
        return None
    return EqualCharges(checkout, account_id, actor, email, since=now - WINDOW)


def _counts_by_email(checkout: CheckoutSession, actor: str) -> bool:
    if actor.endswith((CONNECTIONS, GUESTS, PEOPLE)) or not checkout.merchant.refuses_repeats:
        return False
    # A merchant's server tells its own orders apart by their numbers.
    return actor.startswith("agent:") or not checkout.merchant_order_id


def _latest(search: EqualCharges, purchaser: Purchaser, *, lock: bool) -> Repeat | None:
    for charge in search.read(lock=lock):
        addresses = charge.address, charge.address_at_checkout
        if any(may_be_same_place(search.checkout.shipping_address, other) for other in addresses):
            return Repeat(charge, is_own=charge.actor == search.agent and not purchaser.is_on_page)
    return None


def unfinished_charges(merchant_id: str, actor: str) -> QuerySet[Operation]:
    """Return the caller's charges that have no outcome yet. Each condition has a partial index."""
    return Operation.objects.filter(
        Q(status=Status.INDETERMINATE) | Q(status__in=[Status.ACCEPTED, Status.SUBMITTING]),
        merchant_id=merchant_id,
        actor=actor,
        type=Operation.Type.CHARGE,
    )
