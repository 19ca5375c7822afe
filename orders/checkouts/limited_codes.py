"""Quote a cart without the discount codes whose last uses other purchases hold."""

from __future__ import annotations

from dataclasses import replace

from orders.base.cart_texts import cart_text
from orders.base.discount_codes import fold_code
from orders.checkouts.quoter import DatedQuote, Quoter
from orders.models import Merchant, StockHold
from orders.payments.effects import stock
from orders.stores.quotes import AppliedDiscount, Cart, Quote, discount_code_invalid

USED_UP = cart_text("code_used_up")


def quote_cart(quoter: Quoter, merchant: Merchant, cart: Cart, *, lock: bool) -> DatedQuote:
    """Return the store's quote, with a warning in place of each code that is used up.

    With `lock`, the remaining codes keep a free use until the transaction ends. Raises as
    `Quoter.quote` does.
    """
    dated = quoter.quote(merchant, cart)
    used_up = used_up_codes(merchant, dated, email=cart.email, lock=lock)
    if not used_up:
        return dated
    dropped = [code for code in cart.discount_codes if fold_code(code) in map(fold_code, used_up)]
    remaining = tuple(code for code in cart.discount_codes if code not in dropped)
    if not dropped:  # the store's spelling differs, or it adds the code itself
        warnings = [replace(discount_code_invalid(code, USED_UP), type="error") for code in used_up]
    else:
        dated = quote_cart(quoter, merchant, replace(cart, discount_codes=remaining), lock=lock)
        warnings = [discount_code_invalid(code, USED_UP) for code in dropped]
    return replace(dated, quote=replace(dated.quote, messages=(*dated.quote.messages, *warnings)))


def used_up_codes(merchant: Merchant, dated: DatedQuote, *, email: str, lock: bool) -> list[str]:
    """Return the quote's codes that have no use left once the holds are counted."""
    counts = use_counts(dated.quote, email=email)
    if not counts:
        return []
    if lock:
        stock.lock_codes(merchant.id)
    left = StockHold.available(merchant, counts, counted_at=dated.quoted_at)
    return [
        discount.code
        for discount in dated.quote.discounts
        if any(left[name] < 1 for name in _limits(discount, email))
    ]


def use_counts(quote: Quote, *, email: str) -> dict[str, int]:
    """Return the store's count for each limit on the quote's codes, by the name of its holds."""
    return {
        name: count for entry in quote.discounts for name, count in _limits(entry, email).items()
    }


def _limits(discount: AppliedDiscount, email: str) -> dict[str, int]:
    counts = {
        StockHold.code_name(discount.id): discount.uses_left,
        StockHold.buyer_code_name(discount.id, email): discount.buyer_uses_left,
    }
    return {name: count for name, count in counts.items() if count is not None}
