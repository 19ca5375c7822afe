"""Price a cart from catalogue entries. Pure: no database, no clock, and only integers.

Results are rounded half up to the currency's step: each discount once for the cart, and tax once
for each line and for shipping.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from decimal import Decimal

from orders import currencies
from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.stores import quotes
from orders.stores.catalogue.fields import normal_code
from orders.stores.quotes import AppliedDiscount, Cart, Message, Quote, QuotedLine, ShippingRate

MILLION = 1_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class PriceList:
    """The entries that can affect one cart. `products` is keyed by SKU, and has all of its SKUs."""

    currency: str
    products: Mapping[str, Product]
    shipping_options: Sequence[ShippingOption] = ()
    tax_rates: Sequence[TaxRate] = ()
    discount_codes: Mapping[str, DiscountCode] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _Tax:
    """A rate in millionths. It splits a listed price into its net amount and its tax."""

    step: int
    rate: int = 0
    included: bool = False

    def on(self, listed: int) -> int:
        base = MILLION + self.rate if self.included else MILLION
        return _divide(listed * self.rate, base, self.step)

    def net(self, listed: int) -> int:
        return listed - self.on(listed) if self.included else listed


def price_cart(cart: Cart, prices: PriceList, *, now: datetime) -> Quote:
    """Return the quote. Its subtotals, discounts and shipping exclude tax, even if prices don't."""
    step = currencies.row_of(prices.currency).step
    rate, messages = _tax_rate(cart, prices)
    tax = _Tax(step, _millionths(rate.percentage), rate.included_in_prices) if rate else _Tax(step)
    shipping_tax = tax if rate and rate.applies_to_shipping else _Tax(step)

    products = [prices.products[item.sku] for item in cart.items]
    listed = [prices.products[item.sku].unit_amount * item.quantity for item in cart.items]
    codes, warnings = _usable_codes(cart, prices, subtotal=sum(listed), now=now)
    payable, discounts = listed, []
    for code in codes:
        before, payable = payable, _discounted(payable, code, step)
        amount = sum(map(tax.net, before)) - sum(map(tax.net, payable))
        discounts.append(AppliedDiscount(code=code.code, amount=amount))
    lines = tuple(
        QuotedLine(
            sku=item.sku,
            name=product.name,
            quantity=item.quantity,
            unit_amount=tax.net(product.unit_amount),
            subtotal=tax.net(full),
            discount=tax.net(full) - tax.net(reduced),
            tax=tax.on(reduced),
            stock=product.stock,
        )
        for item, product, full, reduced in zip(cart.items, products, listed, payable, strict=True)
    )

    offered = _shipping_rates(cart, prices, subtotal=sum(payable))
    chosen = next((offer for offer in offered if cart.shipping_option in ("", offer.id)), None)
    if cart.address and prices.shipping_options and not offered:
        messages.append(quotes.address_undeliverable())
    elif cart.shipping_option and not chosen and (cart.address or not prices.shipping_options):
        messages.append(quotes.shipping_option_unavailable(cart.shipping_option))
    shipping = chosen.amount if chosen else 0
    return Quote(
        currency=prices.currency,
        lines=lines,
        shipping_amount=shipping_tax.net(shipping),
        tax_amount=sum(line.tax for line in lines) + shipping_tax.on(shipping),
        discount_amount=sum(line.discount for line in lines),
        shipping_option=chosen.id if chosen else "",
        shipping_options=tuple(
            replace(offer, amount=shipping_tax.net(offer.amount)) for offer in offered
        ),
        discounts=tuple(discounts),
        messages=(*messages, *warnings),
    )


def _tax_rate(cart: Cart, prices: PriceList) -> tuple[TaxRate | None, list[Message]]:
    """Return the most specific rate for the address, or an error if the address is incomplete."""
    if not cart.address:
        is_needed = prices.tax_rates or prices.shipping_options
        return None, [quotes.address_required()] if is_needed else []
    country = cart.address["country"]
    rates = {rate.state: rate for rate in prices.tax_rates if rate.country == country}
    state = cart.address.get("state", "").upper().replace(".", "").strip()
    state = state.removeprefix(f"{country}-")
    # Falling back to the country's rate for "New York" would charge the wrong tax.
    if any(rates) and not re.fullmatch("[A-Z0-9]{1,3}", state):
        message = (
            "Set the address's state to its ISO 3166-2 code, such as NY for New York, so that the"
            " store can calculate tax."
        )
        return None, [replace(quotes.address_required(), message=message)]
    return rates.get(state) or rates.get(""), []


def _usable_codes(
    cart: Cart, prices: PriceList, *, subtotal: int, now: datetime
) -> tuple[list[DiscountCode], list[Message]]:
    """Return each usable code once, percentages first, and a warning for each of the others."""
    usable, warnings = [], []
    for normal, typed in {normal_code(typed): typed for typed in cart.discount_codes}.items():
        code = prices.discount_codes.get(normal)
        if code is None:
            reason = "It does not exist."
        elif code.expires_at and code.expires_at <= now:
            reason = "It has expired."
        elif code.minimum_subtotal and subtotal < code.minimum_subtotal:
            minimum = currencies.format_amount(code.minimum_subtotal, prices.currency)
            reason = f"It requires a subtotal of at least {minimum}."
        else:
            usable.append(code)
            continue
        warnings.append(quotes.discount_code_invalid(typed, reason))
    return sorted(usable, key=lambda code: (code.percent_off is None, code.code)), warnings


def _discounted(amounts: list[int], code: DiscountCode, step: int) -> list[int]:
    """Take a discount off the lines in proportion to their amounts (largest remainder method)."""
    weights = [amount // step for amount in amounts]
    total = sum(weights)
    if not total:
        return amounts
    if code.percent_off is None:
        steps = min((code.amount_off or 0) // step, total)
    else:
        steps = _divide(total * _millionths(code.percent_off), MILLION, 1)
    shares = [steps * weight // total for weight in weights]
    by_remainder = sorted(range(len(weights)), key=lambda line: -(steps * weights[line] % total))
    for line in by_remainder[: steps - sum(shares)]:
        shares[line] += 1
    return [amount - share * step for amount, share in zip(amounts, shares, strict=True)]


def _shipping_rates(cart: Cart, prices: PriceList, *, subtotal: int) -> list[ShippingRate]:
    """Return the options for the address at their listed prices, cheapest first."""
    if not cart.address:
        return []
    rates = [
        ShippingRate(
            id=option.id,
            name=option.name,
            description=option.description,
            amount=option.amount if option.free_from is None or subtotal < option.free_from else 0,
        )
        for option in prices.shipping_options
        if not option.countries or cart.address["country"] in option.countries
    ]
    return sorted(rates, key=lambda rate: (rate.amount, rate.id))


def _millionths(percentage: Decimal) -> int:
    return int(percentage * 10_000)


def _divide(numerator: int, denominator: int, step: int) -> int:
    """Divide, and round half up to a multiple of `step`."""
    return (2 * numerator + denominator * step) // (2 * denominator * step) * step
