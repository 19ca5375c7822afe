"""Limit the stock and discount codes that guests' unfinished payments hold.

Anyone can be a guest, and a payment left at the bank's challenge costs nothing. Whether a card is
challenged is known only once it is sent, so the limit applies before that.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from math import ceil

from django.conf import settings
from django.db.models import Q

from idempotency.guarded import NeedsLocks
from orders.base.actor_names import GUESTS, is_guest
from orders.base.cart_texts import cart_text
from orders.base.client_address import subscriber_network
from orders.checkouts.offers import Offer
from orders.core.charge_details import Payment
from orders.errors import RateLimited
from orders.handlers.defaults import implements
from orders.handlers.registry import handler_for
from orders.models import CheckoutSession, Operation, StockHold

# The shares of an item's stock up to which guests may add an ordinary or a larger quantity. The
# difference keeps room for ordinary guests beside a large hold.
ORDINARY_SHARE, LARGE_SHARE = 1 / 2, 1 / 4


class GuestHoldExceeded(RateLimited):
    """Guests pay only on the buyer's page, so `detail` addresses the buyer."""


def with_guest_limit(offer: Offer, checkout: CheckoutSession, payment: Payment) -> Offer:
    """Return the offer, with an error if it is a guest's and would hold too much.

    Raises:
        NeedsLocks: guests' holds are counted under the stock's locks.
    """
    if not (payment.browser and _is_limited(checkout, payment.handler)):
        return offer
    quote, wanted, names = offer.dated.quote, Counter[str](), {}
    for line in quote.lines:
        if line.held_as in offer.available:
            wanted[line.held_as] += line.quantity
            names[line.held_as] = line.title
    uses = {}
    for discount in quote.discounts:
        if discount.uses_left is not None:
            sku = StockHold.code_name(discount.id)
            wanted[sku], uses[sku] = 1, discount.uses_left
            names[sku] = cart_text("discount_code", code=discount.code)
    if not wanted:
        return offer
    if not offer.is_locked:
        raise NeedsLocks("guest")
    free_uses = StockHold.available(checkout.merchant, uses, counted_at=offer.dated.quoted_at)
    free = offer.available | free_uses
    held, own = _held_by_guests(checkout, list(wanted), payment.browser.ip_address)
    for sku, quantity in wanted.items():
        if reason := _over_limit_reason(names[sku], quantity, own[sku], held[sku], free[sku]):
            error = GuestHoldExceeded(cart_text("payment_not_sent", reason=reason))
            return replace(offer, blocking_error=error)
    return offer


def _is_limited(checkout: CheckoutSession, handler: str) -> bool:
    if not (settings.SARVEX_GUEST_HOLD_LIMIT and is_guest((checkout.pricing or {})["agent"])):
        return False
    # The other handlers authenticate the buyer before anything is held.
    return implements(handler_for(handler, checkout.merchant), "cancel_charge")


def _over_limit_reason(name: str, quantity: int, own: int, held: int, free: int) -> str:
    """Guests hold `held` units, of which this guest holds `own`. `free` are available."""
    ordinary, stock = settings.SARVEX_GUEST_HOLD_LIMIT, held + free
    limit = max(ordinary, min(2 * ordinary, stock // 2), int(stock * LARGE_SHARE))
    if quantity > limit:
        return cart_text("guest_limit", count=limit, held=name)
    share = ORDINARY_SHARE if own + quantity <= ordinary else LARGE_SHARE
    if not held or (own + quantity <= limit and held + quantity <= ceil(stock * share)):
        return ""
    if own:
        return cart_text("held_by_network", held=name)
    if quantity <= min(ordinary, free // 2) and held + quantity <= 3 * ordinary:
        return ""  # at a small shop, one guest alone can fill the share
    return cart_text("held_by_guests", held=name)


def _held_by_guests(
    checkout: CheckoutSession, skus: list[str], ip_address: str
) -> tuple[Counter[str], Counter[str]]:
    """Return the quantities in all guests' unfinished payments, and in those from this address."""
    holds = StockHold.objects.filter(
        Q(store_id=checkout.merchant.store_id),  # None for the catalogue
        merchant_id=checkout.merchant_id,
        sku__in=skus,
        taken_at=None,
        checkout__operations__type=Operation.Type.CHARGE,
        checkout__operations__settled_at=None,
        checkout__operations__actor__endswith=GUESTS,
        checkout__operations__handler_request__account__isnull=True,
    ).values_list("sku", "quantity", "checkout__operations__handler_request__browser__ip_address")
    held, own = Counter[str](), Counter[str]()
    for sku, quantity, holder_ip in holds:
        held[sku] += quantity
        if holder_ip and subscriber_network(holder_ip) == subscriber_network(ip_address):
            own[sku] += quantity
    return held, own
