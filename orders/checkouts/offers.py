"""Confirm with the store, just before payment, that it still sells a checkout as quoted."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import Rows, write
from orders.checkouts import pricing
from orders.checkouts.quoter import DatedQuote, Quoter, StoreNotReached
from orders.clock import database_now
from orders.core import locks
from orders.core.rules.checkout_rules import AmountChanged, CheckoutNotReady, OutOfStock
from orders.core.rules.restore_rules import refuse_after_restore
from orders.currencies import format_amount
from orders.errors import Refusal
from orders.models import CheckoutSession
from orders.payments.effects import stock
from orders.stores.base import UnknownProducts
from orders.stores.quotes import Message, Quote

# The buyer is waiting, and there is a fallback.
QUOTE_TIMEOUT = 5.0  # seconds
# How long the last quote stands in for a store that cannot be reached.
QUOTE_LIFETIME = timedelta(minutes=15)


class PriceChanged(AmountChanged):
    """The store no longer has the prices that the checkout was last returned with."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Offer:
    """The store's current quote, and the locked stock that no other purchase holds."""

    dated: DatedQuote
    available: dict[str, int]


def new_quoter() -> Quoter:
    return Quoter(timeout=QUOTE_TIMEOUT)


def read_offer(checkout: CheckoutSession, quoter: Quoter, *, now: datetime) -> Offer | None:
    """Quote a locked checkout and lock its stock; None unless it is store-priced and open.

    Raises:
        AskFirst, StoreNotReached, CheckoutNotReady
        ClosedAfterRestore: its own lost payment may be what took the stock or used the code.
    """
    if checkout.pricing is None or checkout.status_at(now) != CheckoutSession.Status.OPEN:
        return None
    refuse_after_restore(checkout.merchant)
    try:
        dated = quoter.quote(checkout.merchant, pricing.cart_of(checkout))
    except UnknownProducts as error:
        message = f"The store no longer sells {error}."
        raise CheckoutNotReady(
            f"{message} Nothing was charged.", errors={"line_items": [message]}
        ) from error
    except StoreNotReached:
        quoted_at = datetime.fromisoformat(checkout.pricing["quoted_at"])
        is_same_store = checkout.pricing_store_id == checkout.merchant.store_id
        is_recent = database_now() - quoted_at <= QUOTE_LIFETIME
        if checkout.pricing["is_withdrawn"] or not (is_same_store and is_recent):
            raise
        dated = DatedQuote(quote=Quote.load(checkout.pricing["quote"]), quoted_at=quoted_at)
    counts = pricing.stock_counts(dated.quote)
    available = stock.lock_available(checkout, counts=counts, counted_at=dated.quoted_at)
    return Offer(dated=dated, available=available)


def take_offer(checkout: CheckoutSession, offer: Offer) -> Rows:
    """Keep the current quote in the checkout, and return the holds on its stock.

    A different price is never taken over here: a retry would then charge a total that the caller
    may not have seen.

    Raises:
        OutOfStock, CheckoutNotReady, PriceChanged
    """
    assert checkout.pricing is not None, "only a store-priced checkout has an offer"
    quote = offer.dated.quote
    if missing := pricing.shortages(quote, offer.available):
        raise OutOfStock(_summary(missing), errors=_by_field(missing))
    if errors := [message for message in quote.messages if message.type == "error"]:
        raise CheckoutNotReady(_summary(errors), errors=_by_field(errors))
    if _price(quote) != _price(Quote.load(checkout.pricing["quote"])):
        raise PriceChanged(
            f"The store's prices have changed, and the total is now"
            f" {format_amount(quote.total, quote.currency)}. Nothing was charged. To accept them,"
            f" send POST /checkout/{checkout.id} with {{}}, then complete the checkout again.",
            amount_total=quote.total,
            expected_amount_total=checkout.amount_total,
        )
    checkout.pricing = checkout.pricing | pricing.pricing_of(
        pricing.cart_of(checkout),
        offer.dated,
        store_id=checkout.merchant.store_id,
        agent=checkout.pricing["agent"],
        available=offer.available,
    )
    return stock.holds(checkout, offer.available)


def withdraw_quote(claim: Claim, error: Refusal, quoter: Quoter) -> None:
    """Remember a store's objection, so that its silence at a retry does not revive the quote."""
    if quoter.has_response and isinstance(error, OutOfStock | CheckoutNotReady | PriceChanged):
        with transaction.atomic(durable=True):
            checkout = locks.checkout(merchant_id=claim.merchant, checkout_id=claim.subject)
            if checkout and checkout.pricing:
                checkout.pricing = checkout.pricing | {"is_withdrawn": True}
                write([checkout])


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
