"""Track the total that each caller was last given. Only a store-priced total can change."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django.db import transaction

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer, Claim
from idempotency.rows import write
from orders.core import access, locks
from orders.core.access import Principal
from orders.core.checkouts import checkout_for_reader, read_checkout
from orders.core.responses import CheckoutResponder
from orders.core.rules.checkout_rules import refuse_unless_open
from orders.models import ApiKey, CheckoutSession
from orders.payments.retries import keys

# Version 0.3.0 did not record readers, so any caller may have seen an earlier total of its carts.
ANY_CALLER, EARLIER_TOTAL = "*", -1
PAYABLE = (CheckoutSession.Status.OPEN, CheckoutSession.Status.COMPLETING)


def seen_totals(checkout: CheckoutSession) -> dict[str, int]:
    """Return the totals by actor."""
    pricing = checkout.pricing
    if pricing is None:
        return {}
    if "seen_totals" in pricing:
        return pricing["seen_totals"]
    if checkout.version == 1:
        return {ANY_CALLER: checkout.amount_total}
    return {ANY_CALLER: EARLIER_TOTAL, pricing.get("updated_by", ""): checkout.amount_total}


def total_seen_by(checkout: CheckoutSession, actor: str) -> int | None:
    totals = seen_totals(checkout)
    return totals.get(actor, totals.get(ANY_CALLER))


def mark_seen(checkout: CheckoutSession, *, actor: str, total: int) -> None:
    """Set the actor's total on a locked checkout."""
    if checkout.pricing is not None:
        totals = seen_totals(checkout) | {actor: total}
        checkout.pricing = checkout.pricing | {"seen_totals": totals}


def record_seen(checkout: CheckoutSession, principal: Principal, *, now: datetime) -> None:
    """Save that the caller is being given this copy of the checkout, read without a lock."""
    if (
        checkout.pricing is None
        or principal.role == ApiKey.Role.OPERATOR
        or checkout.status_at(now) not in PAYABLE
        or total_seen_by(checkout, principal.actor) == checkout.amount_total
    ):
        return
    with transaction.atomic(durable=True):
        if locked := locks.checkout(merchant_id=checkout.merchant_id, checkout_id=checkout.id):
            mark_seen(locked, actor=principal.actor, total=checkout.amount_total)
            write([locked])


def show_checkout(principal: Principal, checkout_id: str, *, now: datetime) -> dict[str, Any]:
    """Return the checkout's API object, and let the caller pay its total.

    Raises:
        NotFound, ClosedAfterRestore
    """
    checkout = access.checkout(principal, checkout_id)
    document = checkout_for_reader(principal, checkout, now=now)
    record_seen(checkout, principal, now=now)
    return document


def show_new_total(*, claim: Claim, respond: CheckoutResponder, now: datetime) -> Answer:
    """Store the open checkout as the key's response, so that only another key can pay its total."""

    def show(key: ClaimedKey | None) -> keys.Change:
        checkout = access.locked_checkout(claim)
        refuse_unless_open(read_checkout(checkout), actor=claim.actor, now=now)
        mark_seen(checkout, actor=claim.actor, total=checkout.amount_total)
        return keys.Change(rows=[checkout], answer=respond(checkout), result_id=checkout.id)

    return keys.respond_once(claim, show, now=now)
