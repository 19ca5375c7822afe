"""Move an unpaid cart between a guest and an assistant."""

from __future__ import annotations

from datetime import datetime
from hashlib import sha256

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.base.actor_names import GUESTS, connection_id_of, is_guest
from orders.base.emails import is_same_email
from orders.checkouts.seen_totals import mark_seen, seen_by
from orders.core import audit_entries, locks
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.order_serials import next_serial
from orders.models import CheckoutSession

OWN_CART = "agent:own-"  # begins the actor of a guest cart that no assistant has made


@transaction.atomic(durable=True)
def join_account(claim: Claim, *, only_for: str, now: datetime) -> None:
    """Make the claim's actor the cart's owner, if it is still a guest's and unpaid.

    A cart with another email than `only_for` stays as it is: its link may have been shared.
    """
    checkout = locks.checkout(merchant_id=claim.merchant, checkout_id=claim.subject)
    if not (checkout and checkout.pricing and is_guest(guest := checkout.pricing["agent"])):
        return
    if checkout.status_at(now) != CheckoutSession.Status.OPEN or checkout.orders.exists():
        return
    if not is_same_email(checkout.buyer.get("email", only_for), only_for):
        return
    checkout.pricing = checkout.pricing | {"agent": claim.actor, "guest": guest}
    mark_seen(checkout, actor=claim.actor, seen=seen_by(checkout, guest))
    entry = audit_entries.of_checkout(
        claim, mutation_type="update_checkout", to_status="open", now=now
    )
    entry.handler_response = {
        "version": checkout.version,
        "amount_total": checkout.amount_total,
        "currency": checkout.currency,
        "previous_agent": guest,
    }
    write([checkout, entry])


def current_link(link: BuyerLink) -> BuyerLink | None:
    """Return None if the link has ended, and the assistant's once a guest's cart has joined it."""
    carts = CheckoutSession.objects.filter(id=link.checkout_id)
    row = carts.values_list("pricing__guest", "pricing__agent", "link_version").first()
    guest, owner, version = row or ("", "", 0)
    if link.version < version:
        return None
    return BuyerLink.of(link.checkout_id, owner, version) if guest and link.is_for(guest) else link


def own_cart_actor(first_id: str, token: str) -> str:
    """Return the guest who takes over a cart's items. Only their page has the random `token`."""
    return f"{OWN_CART}{sha256(f'{first_id} {token}'.encode()).hexdigest()[:24]}{GUESTS}"


def is_own_cart(actor: str) -> bool:
    return is_guest(actor) and actor.startswith(OWN_CART)


def mark_moved(checkout: CheckoutSession, *, now: datetime) -> None:
    """Make the cart count as a possible purchase, and clear the details typed on its page."""
    pricing, email = checkout.pricing or {}, checkout.buyer.get("email")
    moved = {"at": now.isoformat(), "serial": next_serial(checkout.merchant_id)}
    checkout.pricing = pricing | {"moved": moved}
    if "buyer_version" not in pricing:
        return
    # The agent's email stays, for an erasure. Its address stays if nothing else names the buyer.
    checkout.buyer = {"email": email} if email and "typed_email" not in pricing else {}
    if checkout.buyer or "replaced_email" in pricing or connection_id_of(pricing["agent"]):
        checkout.shipping_address = None
    elif "before_page" in pricing:
        checkout.shipping_address = pricing["before_page"]["shipping_address"]
