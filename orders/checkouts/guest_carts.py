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


def is_movable(checkout: CheckoutSession, *, actor: str) -> bool:
    """An API key pays for many buyers, so only the email that it gave would show a repeat."""
    return bool(connection_id_of(actor) or is_guest(actor) or _agents_contact(checkout))


def mark_moved(checkout: CheckoutSession, *, now: datetime) -> None:
    """Make the cart count as a possible purchase, and clear the details typed on its page."""
    moved = {"at": now.isoformat(), "serial": next_serial(checkout.merchant_id)}
    checkout.pricing = (checkout.pricing or {}) | {"moved": moved}
    checkout.note = ""
    if "buyer_version" in checkout.pricing:
        checkout.buyer = _agents_contact(checkout)  # for repeats and an erasure
        if "before_page" in checkout.pricing or not checkout.buyer:  # it may have been typed
            checkout.shipping_address = None


def _agents_contact(checkout: CheckoutSession) -> dict[str, str]:
    email = checkout.buyer.get("email")
    return {"email": email} if email and "typed_email" not in (checkout.pricing or {}) else {}
