"""Track the total that each caller was last given. Only a store-priced total can change."""

from __future__ import annotations

from datetime import datetime
from typing import Any, NamedTuple

from django.db import transaction

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.checkouts.repeats import with_repeat_warning
from orders.core import access, locks
from orders.core.access import Principal
from orders.core.checkouts import checkout_for_reader, read_checkout
from orders.core.responses import CheckoutResponder
from orders.core.rules.checkout_rules import require_open
from orders.models import ApiKey, CheckoutSession
from orders.payments.retries import keys

ANY_CALLER = "*"
PAYABLE = (CheckoutSession.Status.OPEN, CheckoutSession.Status.COMPLETING)


class TotalSnapshot(NamedTuple):
    """A checkout as it was given to a caller."""

    total: int
    version: int

    @classmethod
    def of(cls, checkout: CheckoutSession) -> TotalSnapshot:
        return cls(checkout.amount_total, checkout.version)


OUTDATED = TotalSnapshot(total=-1, version=0)


def seen_totals(checkout: CheckoutSession) -> dict[str, list[int]]:
    """Return each actor's `TotalSnapshot` in its stored form."""
    pricing = checkout.pricing
    if pricing is None:
        return {}
    if "seen_totals" in pricing:
        return pricing["seen_totals"]
    # Release 0.3.0 did not record readers, so any caller may have seen any version of its carts.
    if checkout.version == 1:
        return {ANY_CALLER: [*TotalSnapshot.of(checkout)]}
    return {ANY_CALLER: [*OUTDATED], pricing.get("updated_by", ""): [*TotalSnapshot.of(checkout)]}


def seen_by(checkout: CheckoutSession, actor: str) -> TotalSnapshot | None:
    totals = seen_totals(checkout)
    stored = totals.get(actor, totals.get(ANY_CALLER))
    return TotalSnapshot(*stored) if stored else None


def mark_seen(checkout: CheckoutSession, *, actor: str, seen: TotalSnapshot | None = None) -> None:
    """Record on a locked checkout that the actor was given it, by default as it is now."""
    if checkout.pricing is not None:
        totals = seen_totals(checkout) | {actor: [*(seen or TotalSnapshot.of(checkout))]}
        checkout.pricing = checkout.pricing | {"seen_totals": totals}


def record_seen(checkout: CheckoutSession, principal: Principal, *, now: datetime) -> None:
    """Save that the caller is being given this copy of the checkout, read without a lock."""
    if (
        checkout.pricing is None
        or principal.role == ApiKey.Role.OPERATOR
        or checkout.status_at(now) not in PAYABLE
        or seen_by(checkout, principal.actor) == TotalSnapshot.of(checkout)
    ):
        return
    with transaction.atomic(durable=True):
        if locked := locks.checkout(merchant_id=checkout.merchant_id, checkout_id=checkout.id):
            mark_seen(locked, actor=principal.actor, seen=TotalSnapshot.of(checkout))
            write([locked])


def show_checkout(principal: Principal, checkout_id: str, *, now: datetime) -> dict[str, Any]:
    """Return the checkout's API object, and let the caller pay its total.

    Raises:
        NotFound, ClosedAfterRestore
    """
    checkout = access.checkout(principal, checkout_id)
    document = checkout_for_reader(principal, checkout, now=now)
    record_seen(checkout, principal, now=now)
    return with_repeat_warning(document, checkout, actor=principal.actor, now=now)


def show_new_total(*, claim: Claim, respond: CheckoutResponder, now: datetime) -> ActionResponse:
    """Store the open checkout as the key's response, so that only another key can pay its total."""

    def show(key: ClaimedKey | None) -> keys.Change:
        checkout = access.locked_checkout(claim)
        require_open(read_checkout(checkout), actor=claim.actor, now=now)
        mark_seen(checkout, actor=claim.actor)
        return keys.Change(rows=[checkout], response=respond(checkout), result_id=checkout.id)

    return keys.respond_once(claim, show, now=now)
