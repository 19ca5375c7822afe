"""Price a cart from catalogue entries. Pure: no database, no clock, and only integers.

Results are rounded half up to the currency's pricing step: each discount once for the cart, and tax
once for each line and for each rate's share of the shipping.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import starmap

from orders import currencies
from orders.base.cart_texts import cart_text
from orders.base.discount_codes import distinct_codes, fold_code
from orders.base.geography.addresses import address_lines
from orders.base.shares import prorate, spread
from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.stores import quotes
from orders.stores.catalogue import regions
from orders.stores.catalogue.cart_taxes import (
    MILLION,
    CartTaxes,
    Tax,
    millionths,
    shipping_shares,
    tax_lines,
)
from orders.stores.catalogue.fields import normal_code
from orders.stores.catalogue.sales import current_price
from orders.stores.quotes import (
    AppliedDiscount,
    Cart,
    CartItem,
    Message,
    Quote,
    QuotedLine,
    ShippingRate,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class PriceList:
    """The entries that can affect one cart. `products` is keyed by SKU, and has all of its SKUs."""

    currency: str
    products: Mapping[str, Product]
    shipping_options: Sequence[ShippingOption] = ()
    tax_rates: Sequence[TaxRate] = ()
    discount_codes: Mapping[str, DiscountCode] = field(default_factory=dict)
    unrated_skus: Collection[str] = ()
    delivers: bool = True  # false if parcels need a shipping option, and there is none
    sells_taxable: bool = True  # false if it needs a tax rate, and has none in any region


@dataclass(frozen=True, slots=True, kw_only=True)
class _Region:
    """The rates and options for a cart's address. `problem` says why they may not be final."""

    rates: Mapping[str, TaxRate] = field(default_factory=dict)
    options: Sequence[ShippingOption] = ()
    problem: Message | None = None


def price_cart(cart: Cart, prices: PriceList, *, now: datetime) -> Quote:
    """Return the quote. Its subtotals, discounts and shipping exclude tax, even if prices don't."""
    products = [prices.products[item.sku] for item in cart.items]
    is_shipped = any(product.requires_shipping for product in products)
    region = _region(cart, prices, products)
    units = [current_price(product, now) for product in products]
    listed = [price * item.quantity for price, item in zip(units, cart.items, strict=True)]
    codes, warnings = _usable_codes(cart, prices, subtotal=sum(listed), now=now)
    step = _step(prices.currency, units, codes, region.options)
    cart_taxes = CartTaxes(products, region.rates, step)
    taxes, includes_tax = cart_taxes.lines, cart_taxes.are_included

    payable, discounts = listed, []
    for code in codes:
        before, payable = payable, _discounted(payable, code, step)
        amount = sum(map(Tax.net, taxes, before, strict=False)) - sum(
            map(Tax.net, taxes, payable, strict=False)
        )
        discounts.append(
            AppliedDiscount(code=code.code, amount=amount, id=code.id, uses_left=code.max_uses)
        )
    lines = tuple(map(_line, cart.items, products, units, taxes, payable, strict=False))

    offered = _shipping_rates(region.options, subtotal=sum(payable))
    chosen = _chosen_rate(offered, cart.shipping_option)
    problem = _unavailable_item(products, prices, region.rates) or region.problem
    if is_shipped and not (problem or chosen):
        problem = _shipping_problem(cart, prices, offered)
    if includes_tax:
        lines = tuple(
            replace(line, subtotal_with_tax=tax.gross(amount))
            for line, tax, amount in zip(lines, taxes, listed, strict=True)
        )
    weights = cart_taxes.shipping_weights(payable, listed) if offered else {}
    shares = {offer.id: shipping_shares(offer.amount, weights, step) for offer in offered}
    shipping = shares[chosen.id] if chosen else []
    stated = tax_lines([*zip(taxes, payable, strict=True), *shipping]) if region.rates else {}
    return Quote(
        currency=prices.currency,
        lines=lines,
        shipping_amount=sum(starmap(Tax.net, shipping)),
        tax_amount=sum(line.amount for line in stated.values()),
        discount_amount=sum(line.discount for line in lines),
        shipping_option=chosen.id if chosen else "",
        shipping_options=tuple(
            replace(
                offer,
                amount=sum(starmap(Tax.net, shares[offer.id])),
                amount_with_tax=sum(starmap(Tax.gross, shares[offer.id])) if includes_tax else None,
            )
            for offer in offered
        ),
        discounts=tuple(discounts),
        messages=(problem, *warnings) if problem else tuple(warnings),
        prices_include_tax=includes_tax,
        tax_lines=tuple(stated.values()),
        reference={"line_rates": _positions(taxes, list(stated))} if stated else {},
    )


def _step(
    currency: str, units: list[int], codes: list[DiscountCode], options: Sequence[ShippingOption]
) -> int:
    amounts = [*(code.amount_off or 0 for code in codes), *(option.amount for option in options)]
    return currencies.get_currency(currency).pricing_step([*units, *amounts])


def _positions(taxes: list[Tax], stated: list[Tax]) -> list[list[int]]:
    """Return each line's rates as positions in `Quote.tax_lines`, for `tax_by_rate`."""
    return [[stated.index(tax)] if tax in stated else [] for tax in taxes]


def _unavailable_item(
    products: Sequence[Product], prices: PriceList, rates: Mapping[str, TaxRate]
) -> Message | None:
    """Reject a product whose tax or shipping the merchant has not set. `rates` are the region's."""
    for product in products:
        if product.sku in prices.unrated_skus:
            reason = "tax_class_unrated"
        elif product.requires_shipping and not prices.delivers:
            reason = "no_deliveries"
        elif product.taxable and not prices.sells_taxable:
            reason = "no_tax_rates"
        elif product.taxable and rates and rates.keys().isdisjoint(("", product.tax_class)):
            reason = "tax_rate_missing"
        else:
            continue
        text = cart_text("item", product=product.sku, reason=cart_text(reason))
        return quotes.item_unavailable(text)
    return None


def _line(item: CartItem, product: Product, price: int, tax: Tax, payable: int) -> QuotedLine:
    subtotal = tax.net(price * item.quantity)
    return QuotedLine(
        sku=item.sku,
        name=product.name,
        options=product.options,
        shop_sku=product.shop_sku,
        quantity=item.quantity,
        unit_amount=tax.net(price),
        subtotal=subtotal,
        discount=subtotal - tax.net(payable),
        tax=tax.on(payable),
        stock=product.stock,
        requires_shipping=product.requires_shipping,
    )


def _region(cart: Cart, prices: PriceList, products: Sequence[Product]) -> _Region:
    """Ask for the address and its state only where rates or options could apply to the cart."""
    is_shipped = any(product.requires_shipping for product in products)
    options = prices.shipping_options if is_shipped else ()
    rates = prices.tax_rates if is_shipped or any(product.taxable for product in products) else ()
    if prices.tax_rates:  # only its address can decide a pickup's tax
        options = [option for option in options if option.address or not option.pickup]
    located = [option for option in options if option.pickup_address]
    pickup = next((option.address for option in located if option.id == cart.shipping_option), None)
    region = _buyers_region(cart, () if pickup else rates, options)
    offered = [*region.options, *(option for option in located if option not in region.options)]
    if pickup:
        return _Region(rates=regions.pickup_rates(pickup, rates), options=offered)
    return _Region(rates=region.rates, options=offered, problem=region.problem)


def _buyers_region(
    cart: Cart, rates: Sequence[TaxRate], options: Sequence[ShippingOption]
) -> _Region:
    pickups = [option for option in options if option.pickup]
    is_collected = any(option.id == cart.shipping_option for option in pickups)
    if not cart.address:
        is_needed = rates or (options and not is_collected)
        return _Region(options=pickups, problem=quotes.address_required() if is_needed else None)
    country, state = regions.locate(cart.address, rates, options)
    if state is None:  # the country's rate could be the wrong one
        problem = replace(quotes.address_required(), message=cart_text("state_required"))
        offered = pickups if is_collected else regions.common_options(cart.address, options)
        return _Region(options=offered, problem=problem)
    return _Region(
        rates=regions.rates_at(cart.address, state, rates),
        options=regions.shipping_options(country, state, options),
    )


def _chosen_rate(offered: Sequence[ShippingRate], choice: str) -> ShippingRate | None:
    if choice:
        return next((rate for rate in offered if rate.id == choice), None)
    return next((rate for rate in offered if not rate.is_pickup), None)


def _shipping_problem(
    cart: Cart, prices: PriceList, offered: Sequence[ShippingRate]
) -> Message | None:
    """Explain why a parcel has no shipping option. A catalogue that ships for free needs none."""
    if prices.shipping_options and not offered:
        return quotes.address_undeliverable()
    if cart.shipping_option:
        return quotes.shipping_option_unavailable(cart.shipping_option)
    return quotes.pickup_only() if offered else None


def _usable_codes(
    cart: Cart, prices: PriceList, *, subtotal: int, now: datetime
) -> tuple[list[DiscountCode], list[Message]]:
    """Return each usable code once, percentages first, and a warning for each of the others."""
    usable: list[DiscountCode] = []
    warnings = []
    folded = {fold_code(code.code): code for code in prices.discount_codes.values()}
    for typed in distinct_codes(cart.discount_codes):
        code = prices.discount_codes.get(normal_code(typed)) or folded.get(fold_code(typed))
        if code in usable:  # another spelling
            continue
        if code is None:
            reason = cart_text("code_unknown")
        elif code.expires_at and code.expires_at <= now:
            reason = cart_text("code_expired")
        elif code.minimum_subtotal and subtotal < code.minimum_subtotal:
            minimum = quotes.amount_text(code.minimum_subtotal, prices.currency)
            reason = cart_text("code_minimum", amount=minimum)
        elif usable and not (code.combinable and usable[0].combinable):
            reason = cart_text("code_conflict", code=usable[0].code)
        else:
            usable.append(code)
            continue
        warnings.append(quotes.discount_code_invalid(typed, reason))
    return sorted(usable, key=lambda code: (code.percent_off is None, code.code)), warnings


def _discounted(amounts: list[int], code: DiscountCode, step: int) -> list[int]:
    """Take a discount off the lines in proportion to their amounts."""
    weights = [amount // step for amount in amounts]
    total = sum(weights)
    if not total:
        return amounts
    if code.percent_off is None:
        steps = min((code.amount_off or 0) // step, total)
    else:
        steps = prorate(total, millionths(code.percent_off), MILLION)
    shares = spread(steps, weights)
    return [amount - share * step for amount, share in zip(amounts, shares, strict=True)]


def _shipping_rates(options: Sequence[ShippingOption], *, subtotal: int) -> list[ShippingRate]:
    """Return the options at their listed prices: deliveries first, and the cheapest first."""
    rates = [
        ShippingRate(
            id=option.id,
            name=option.name,
            description=_description(option),
            amount=option.amount if option.free_from is None or subtotal < option.free_from else 0,
            is_pickup=option.pickup,
            address=option.pickup_address,
        )
        for option in options
    ]
    return sorted(rates, key=lambda rate: (rate.is_pickup, rate.amount, rate.id))


def _description(option: ShippingOption) -> str:
    """Add a pickup's address, because pages, emails and agents show only the description."""
    address = option.pickup_address
    if not address or address["line1"] in option.description:
        return option.description
    *lines, _country = address_lines(address)  # its name depends on the request's language
    return " · ".join(filter(None, (", ".join(lines), option.description)))
