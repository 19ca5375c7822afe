"""Confirm with the store, just before payment, that it still sells a checkout as quoted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from django.conf import settings
from django.db import transaction

from idempotency.guarded import NeedsLocks
from idempotency.responses import Claim
from idempotency.rows import Rows, write
from orders.base.discount_codes import fold_code
from orders.checkouts import pricing
from orders.checkouts.contact_details import check_contact
from orders.checkouts.delivery import check_delivery
from orders.checkouts.limited_codes import quote_cart, use_counts, used_up_codes
from orders.checkouts.quoter import DatedQuote, Quoter, StoreNotReached
from orders.checkouts.saved_payment import CodeNotApplied
from orders.clock import database_now
from orders.core import locks
from orders.core.rules.checkout_rules import AmountChanged, CheckoutNotReady, OutOfStock
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.models import CheckoutSession
from orders.payments.effects import stock
from orders.stores.base import UnknownProducts
from orders.stores.quotes import Cart, Message, Quote

# For a cart without tracked stock, which can fall back to its last quote.
QUOTE_TIMEOUT = 5.0  # seconds
# How long the last quote stays usable while the store is unreachable.
QUOTE_LIFETIME = timedelta(minutes=15)


class PriceChanged(AmountChanged):
    """The store no longer has the prices that the checkout was last returned with."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Offer:
    """The store's current quote, and the locked stock that no other purchase holds.

    `email` is that of the buyer who pays, if it is not the checkout's. Without `is_locked`, the
    guarded statement must lock the stock and count it again.
    """

    dated: DatedQuote
    available: dict[str, int]
    email: str | None = None
    is_locked: bool = True
    blocking_error: ServiceError | None = None  # to holding the stock


def new_quoter() -> Quoter:
    return Quoter(timeout=QUOTE_TIMEOUT)


def read_offer(
    checkout: CheckoutSession,
    quoter: Quoter,
    *,
    buyer: Mapping[str, str] | None = None,
    lock: bool = True,
    now: datetime,
) -> Offer | None:
    """Quote a locked checkout and lock its stock; None unless it is store-priced and open.

    `buyer` is the one that the completion names. Without `lock`, the store must be the catalogue.

    Raises:
        NeedsPrerequisite, StoreNotReached, CheckoutNotReady
        NeedsLocks: without `lock`, if a discount code has a limited number of uses.
        ClosedAfterRestore: its own lost payment may be what took the stock or used the code.
    """
    if checkout.pricing is None or checkout.status_at(now) != CheckoutSession.Status.OPEN:
        return None
    reject_if_may_be_paid(checkout)
    cart, email = pricing.cart_of(checkout), _other_email(checkout, buyer)
    if email is not None:
        cart = _for_email(checkout, cart, email)
    is_tracked = any(line["stock"] is not None for line in checkout.pricing["quote"]["lines"])
    if is_tracked:  # only the store knows whether it has sold these items since
        quoter.timeout = settings.SARVEX_PROVIDER_TIMEOUT.total_seconds()
    try:
        dated = quote_cart(quoter, checkout.merchant, cart, lock=lock)
    except UnknownProducts as error:
        message = f"The store no longer sells {error}."
        raise CheckoutNotReady(
            f"{message} Nothing was charged.", errors={"line_items": [message]}
        ) from error
    except StoreNotReached:
        quoted_at = datetime.fromisoformat(checkout.pricing["quoted_at"])
        is_same_store = checkout.pricing_store_id == checkout.merchant.store_id
        is_recent = database_now() - quoted_at <= QUOTE_LIFETIME
        if is_tracked or checkout.pricing["is_withdrawn"] or not (is_same_store and is_recent):
            raise
        last = check_delivery(cart, Quote.load(checkout.pricing["quote"]))
        dated = DatedQuote(quote=last, quoted_at=quoted_at)
        needs_check = email is not None and last.discounts  # a code can be for certain buyers only
        if needs_check or used_up_codes(checkout.merchant, dated, email=cart.email, lock=True):
            raise
    contact = {**checkout.buyer, **(buyer or {})}
    dated = check_contact(dated, checkout, buyer=contact, agent=checkout.pricing["agent"])
    counts = pricing.stock_counts(dated.quote)
    if not lock:
        if use_counts(dated.quote, email=cart.email):
            raise NeedsLocks("limited_code")
        available = dated.available(checkout.merchant, counts)
        return Offer(dated=dated, available=available, email=email, is_locked=False)
    available = stock.lock_available(checkout, counts=counts, counted_at=dated.quoted_at)
    return Offer(dated=dated, available=available, email=email)


def accept_offer(checkout: CheckoutSession, offer: Offer) -> Rows:
    """Keep the current quote in the checkout, and return the holds on its stock and codes.

    A different price is never accepted here: a retry would then charge a total that the caller
    may not have seen.

    Raises:
        OutOfStock, CheckoutNotReady, PriceChanged, and the offer's `blocking_error`.
    """
    assert checkout.pricing is not None, "only a store-priced checkout has an offer"
    quote = offer.dated.quote
    if missing := pricing.shortages(quote, offer.available):
        raise OutOfStock(_summary(missing), errors=_by_field(missing))
    if errors := [message for message in quote.messages if message.type == "error"]:
        raise CheckoutNotReady(_summary(errors), errors=_by_field(errors))
    if _price(quote) != _price(Quote.load(checkout.pricing["quote"])):
        change = "{}" if offer.email is None else "this buyer"
        raise PriceChanged(
            f"The store's prices have changed, and the total is now"
            f" {format_amount(quote.total, quote.currency)}. Nothing was charged. To accept them,"
            f" send POST /checkout/{checkout.id} with {change}, then complete the checkout again.",
            amount_total=quote.total,
            expected_amount_total=checkout.amount_total,
        )
    if offer.blocking_error:
        raise offer.blocking_error
    cart = pricing.cart_of(checkout)
    checkout.pricing = checkout.pricing | pricing.pricing_of(
        cart,
        offer.dated,
        store_id=checkout.merchant.store_id,
        agent=checkout.pricing["agent"],
        available=offer.available,
    )
    email = cart.email if offer.email is None else offer.email
    wanted = Counter(use_counts(quote, email=email).keys())
    for line in quote.lines:
        if line.held_as in offer.available:
            wanted[line.held_as] += line.quantity
    if wanted and not offer.is_locked:
        stock.require_available(checkout, wanted)
    return stock.new_holds(checkout, wanted)


def withdraw_quote(claim: Claim, error: ServiceError, quoter: Quoter) -> None:
    """Mark the quote as withdrawn, so that a retry cannot use it if the store is down."""
    is_outdated = isinstance(error, OutOfStock | CheckoutNotReady | PriceChanged | CodeNotApplied)
    if quoter.has_response and is_outdated:
        with transaction.atomic(durable=True):
            checkout = locks.checkout(merchant_id=claim.merchant, checkout_id=claim.subject)
            if checkout and checkout.pricing:
                checkout.pricing = checkout.pricing | {"is_withdrawn": True}
                write([checkout])


def _other_email(checkout: CheckoutSession, buyer: Mapping[str, str] | None) -> str | None:
    """Return the email that the order will have, or None if that is the checkout's."""
    own = checkout.buyer.get("email", "")
    email = (buyer or {}).get("email", own)
    return None if email == own else email


def _for_email(checkout: CheckoutSession, cart: Cart, email: str) -> Cart:
    """Leave out the codes that were not applied, so that the email cannot change the total."""
    assert checkout.pricing is not None
    applied = {fold_code(discount["code"]) for discount in checkout.pricing["quote"]["discounts"]}
    codes = tuple(code for code in cart.discount_codes if fold_code(code) in applied)
    return replace(cart, email=email, discount_codes=codes)


def _price(quote: Quote) -> tuple[object, ...]:
    lines = [(line.sku, line.subtotal) for line in quote.lines]
    shipping = quote.shipping_option, quote.shipping_amount
    return quote.currency, lines, shipping, quote.tax_amount, quote.discount_amount


def _summary(messages: list[Message]) -> str:
    return " ".join([*(message.message for message in messages), "Nothing was charged."])


def _by_field(messages: list[Message]) -> dict[str, list[str]]:
    errors: dict[str, list[str]] = {}
    for message in messages:
        errors.setdefault(message.field, []).append(message.message)
    return errors
