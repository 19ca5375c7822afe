"""Decide whether a cart can reach its buyer, whichever store priced it. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from orders.base.cart_texts import cart_text, with_code
from orders.base.geography.addresses import (
    POSTAL_FIELDS,
    blank_fields,
    missing_fields,
    region_of,
    store_address,
    wrong_fields,
)
from orders.models import CheckoutSession
from orders.stores import quotes
from orders.stores.quotes import Cart, Message, Quote, ShippingRate

EMAIL_REQUIRED = Message(
    type="error",
    code="email_required",
    field="buyer.email",
    message=cart_text("download_needs_email"),
)
PICKUP_NOT_CHOSEN = Message(
    type="error",
    code="shipping_option_unavailable",
    field="shipping_option",
    message="The store defaults to pickup, which the buyer has not asked for. Choose one of"
    " shipping_options.",
)
# How a message names an address field.
_NAMED_FIELD = re.compile("`(line1|line2|city|state|postal_code|country)`")


def store_cart(cart: Cart) -> Cart:
    """Return the cart as a store receives it. An address that contradicts itself is not priced."""
    if not cart.address:
        return cart
    has_conflict = region_of(cart.address).conflict
    return replace(cart, address=None if has_conflict else store_address(cart.address))


def has_goods(quote: Quote) -> bool:
    """Whether any item must be shipped or collected."""
    return any(line.requires_shipping for line in quote.lines)


def is_parcel(quote: Quote) -> bool:
    """Whether anything is sent to the shipping address."""
    return has_goods(quote) and not quote.is_pickup


def lacks_recipient(checkout: CheckoutSession) -> bool:
    """Whether a parcel has no address or no name, which a store may not need for its price.

    A checkout that the merchant priced does not say whether it is a parcel.
    """
    address = checkout.shipping_address or {}
    if address.get("line1") and (address.get("name") or checkout.buyer.get("name")):
        return False
    return checkout.pricing is not None and is_parcel(Quote.load(checkout.pricing["quote"]))


def delivery_method(quote: Quote) -> str:
    """Return `shipping`, `pickup` or `digital`, the terms that UCP and ACP use."""
    if not has_goods(quote):
        return "digital"
    return "pickup" if quote.is_pickup else "shipping"


def equal_option(option: str, before: Quote, after: Quote) -> str:
    """Return the option that stands in for one that is no longer offered, or "".

    It has the same name and description, as a store's options have in each of its zones, and may
    cost another amount. A pickup must also be at the same place.
    """

    def terms(rate: ShippingRate) -> tuple[object, ...]:
        return rate.name.casefold(), rate.description, rate.is_pickup and [rate.address]

    if any(rate.id == option for rate in after.shipping_options):
        return ""
    lost = [terms(rate) for rate in before.shipping_options if rate.id == option]
    equal = [rate for rate in after.shipping_options if terms(rate) in lost]
    return min(equal, key=lambda rate: rate.amount).id if equal else ""


def named_field(text: str) -> str:
    """Return the first address field that a message names; empty if it names none."""
    match = _NAMED_FIELD.search(text)
    return match[1] if match else ""


def rename_fields(text: str, names: Mapping[str, str], *, quote: str = "`") -> str:
    """Return a message with a protocol's own names for the address fields."""
    return _NAMED_FIELD.sub(lambda match: quote + names.get(match[1], match[1]) + quote, text)


def check_delivery(cart: Cart, quote: Quote) -> Quote:
    """Return the quote with an error for each delivery problem, and its amounts unchanged.

    It can be applied again, such as to a stored quote with the email that a completion names.
    """
    messages = [message for message in quote.messages if message.code != EMAIL_REQUIRED.code]
    is_imposed = quote.is_pickup and quote.shipping_option != cart.shipping_option
    if is_imposed:
        quote = replace(quote, shipping_option="")
    if error := _address_error(cart.address, quote):
        messages = [error, *(message for message in messages if not _repeats(message, error))]
    if is_imposed and has_goods(quote):
        messages += _pickup_errors(cart, quote, messages)
    is_ignored = has_goods(quote) and cart.shipping_option not in ("", quote.shipping_option)
    if is_ignored and not any(message.type == "error" for message in messages):
        messages.append(quotes.shipping_option_unavailable(cart.shipping_option))
    if not cart.email and not all(line.requires_shipping for line in quote.lines):
        messages.append(EMAIL_REQUIRED)
    return replace(quote, messages=tuple(messages)) if messages or quote.messages else quote


def _address_error(address: Mapping[str, str] | None, quote: Quote) -> Message | None:
    if not address:
        # Without shipping options, only the store knows whether it sends anything.
        is_needed = is_parcel(quote) and quote.shipping_options
        return quotes.address_required() if is_needed else None
    if conflict := region_of(address).conflict:
        return quotes.address_undeliverable(conflict)
    missing = missing_fields(address) if is_parcel(quote) else []
    wrong = wrong_fields(address)
    # Wallets shorten the postal code for as long as they withhold the street.
    if wrong and not (wrong == ["postal_code"] and "line1" in missing):
        return quotes.address_undeliverable(
            cart_text("address_invalid", fields=_listed(wrong, "or"))
        )
    if missing:
        return incomplete_address(missing + blank_fields(quote.required_fields, address))
    return None


def incomplete_address(missing: Sequence[str]) -> Message:
    """Return the error that asks for the postal fields among `missing`. The name has its own."""
    names = _listed([name for name in POSTAL_FIELDS if name in missing and name != "name"], "and")
    return replace(quotes.address_required(), message=cart_text("address_incomplete", fields=names))


def _repeats(message: Message, error: Message) -> bool:
    """Whether a store's message follows from the error, unlike "does not ship to this country"."""
    if message.code in ("address_required", error.code):
        return True
    names = (name.replace("_", " ") for name in _NAMED_FIELD.findall(error.message))
    mentions_fields = any(re.search(rf"\b{name}\b", message.message) for name in names)
    return message.code == "address_undeliverable" and mentions_fields


def _pickup_errors(cart: Cart, quote: Quote, messages: Sequence[Message]) -> list[Message]:
    """Explain why a pickup that the store chose was dropped, unless a message already does."""
    can_ship = not all(rate.is_pickup for rate in quote.shipping_options)
    error = PICKUP_NOT_CHOSEN if can_ship or not cart.address else quotes.pickup_only()
    is_known = any(message.code in (error.code, PICKUP_NOT_CHOSEN.code) for message in messages)
    return [] if is_known else [error]


def _listed(fields: Sequence[str], conjunction: str) -> str:
    *others, last = (f"`{name}`" for name in fields)
    text = f"{', '.join(others)} {conjunction} {last}" if others else last
    return with_code(text, "fields", names=list(fields), conjunction=conjunction)
