"""Word a cart's problems for its buyer, in the active language.

A checkout stores them as English sentences for an agent, and one code covers both Sarvex's
sentences and a connected store's. So Sarvex's are recognised by their text, and others are kept.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal

from babel.lists import format_list
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.base.locales import active_formats
from orders.checkouts.delivery import EMAIL_REQUIRED, rename_fields
from orders.core.line_items import line_name
from orders.currencies import local_amount, row_of
from orders.models import CheckoutSession
from orders.stores.quotes import CODE_NEEDS_EMAIL, Message, address_required, pickup_only

FIELD_NAMES = {
    "line1": gettext_noop("street address"),
    "line2": gettext_noop("flat or suite"),
    "city": gettext_noop("city"),
    "state": gettext_noop("state"),
    "postal_code": gettext_noop("postal code"),
    "country": gettext_noop("country"),
}
_BY_CODE = {
    "shipping_option_unavailable": gettext_noop("Choose another delivery option."),
    "email_required": gettext_noop("The shop needs your email address."),
    "name_required": gettext_noop("The shop needs your name."),
    "phone_required": gettext_noop("The shop needs your phone number."),
}
# Stored sentences that suit a buyer as they are.
_SHARED = (
    gettext_noop("The discount code %(code)s was not applied. %(reason)s"),
    gettext_noop("It does not exist."),
    gettext_noop("It has expired."),
    gettext_noop("It has reached its usage limit."),
    gettext_noop("It requires a subtotal of at least %(amount)s."),
    gettext_noop("It cannot be combined with the other codes."),
    gettext_noop("It cannot be combined with %(code)s."),
    gettext_noop("The store does not accept it."),
    gettext_noop("Only %(count)s of %(product)s left."),
    gettext_noop("%(product)s is out of stock."),
    gettext_noop("%(count)s of %(quantity)s on backorder, so delivery takes longer."),
    gettext_noop("The store allows a quantity of %(count)s."),
    gettext_noop("The store cannot sell these items."),
    gettext_noop("The store has not set its tax rate for this address."),
    gettext_noop("The store does not ship to this address."),
    gettext_noop("The store rejected the address. %(reason)s"),
    gettext_noop("The store needs the city, state and postal code to calculate shipping."),
    gettext_noop("Add the %(fields)s to the shipping address."),
    gettext_noop("The shipping address has no valid %(fields)s."),
    gettext_noop(
        "The total of %(total)s is outside the limits of %(providers)s. Pay with %(others)s, or"
        " change it."
    ),
    gettext_noop(
        "The total of %(total)s is in a currency that the shop cannot charge. Contact the shop."
    ),
    gettext_noop(
        "The total of %(total)s is below the smallest possible payment, %(amount)s. %(advice)s"
    ),
    gettext_noop(
        "The total of %(total)s must be a multiple of %(amount)s to be charged. %(advice)s"
    ),
    gettext_noop(
        "The total of %(total)s is above the largest possible payment. Order fewer items at a time."
    ),
    gettext_noop("Add an item."),
    gettext_noop("Add an item, or remove a discount code."),
    gettext_noop("Change the items."),
    gettext_noop("Change the items, or remove a discount code."),
    gettext_noop("Your payment was not sent. %(reason)s"),
    gettext_noop(
        "A guest can order at most %(count)s of %(held)s at a time. Sign in if this page offers"
        " it, ask your assistant to order fewer, or contact the shop."
    ),
    gettext_noop(
        "An unfinished payment from your network has reserved %(held)s. Finish or cancel that"
        " payment, or try again later."
    ),
    gettext_noop(
        "Other guests have reserved %(held)s. Try again later, or sign in if this page offers it."
    ),
    gettext_noop("the code %(code)s"),
)
_REWORDED = {
    address_required().message: gettext_noop(
        "Add a shipping address, so that the store can calculate shipping and tax."
    ),
    pickup_only().message: gettext_noop(
        "The shop does not ship to this address. Enter another one, or choose a pickup."
    ),
    "Set the address's state to the ISO 3166-2 code %(rest)s": gettext_noop(
        "Enter the name or code of your state or province."
    ),
    "The `state` is %(named)s, but the `postal_code` is in %(others)s. Correct one of them.": (
        gettext_noop(
            "The state is %(named)s, but the postal code is in %(others)s. Correct one of them."
        )
    ),
    CODE_NEEDS_EMAIL: gettext_noop("It needs your email address. Enter your details first."),
    "The buyer has used it up.": gettext_noop("You have already used it."),
}
_MONEY = r"[0-9][0-9,]*(?:\.[0-9]+)? [A-Z]{3}"
_VALUES = {"total": _MONEY, "amount": _MONEY, "count": r"\d+", "fields": r"`[\w`, ]+`"}


def _pattern(sentence: str) -> re.Pattern[str]:
    def group(placeholder: re.Match[str]) -> str:
        return f"(?P<{placeholder[1]}>{_VALUES.get(placeholder[1], '.*?')})"

    return re.compile(re.sub(r"%\\\((\w+)\\\)s", group, re.escape(sentence)), re.DOTALL)


_SENTENCES = [
    *((_pattern(sentence), sentence) for sentence in _SHARED),
    *((_pattern(stored), sentence) for stored, sentence in _REWORDED.items()),
]


def problem_text(message: Message, checkout: CheckoutSession | None = None) -> str:
    """Return one of a checkout's messages. Given the checkout, it names products and not SKUs."""
    if message == EMAIL_REQUIRED:
        return _("The shop needs your email address to send the download.")
    if message.code in _BY_CODE:
        return _(_BY_CODE[message.code])
    items = checkout.line_items if checkout else ()
    names = {item.get("sku", ""): line_name(item) for item in items}
    for sku, name in names.items():
        if message.message.startswith(f"{sku}: "):
            return f"{name}: {buyer_sentence(message.message.removeprefix(f'{sku}: '))}"
    return buyer_sentence(message.message, names)


def buyer_sentence(text: str, names: Mapping[str, str] | None = None) -> str:
    """Translate one of Sarvex's sentences about a cart. `names` are the products' by SKU."""
    for pattern, sentence in _SENTENCES:
        if match := pattern.fullmatch(text):
            values = {name: _value(name, value) for name, value in match.groupdict().items()}
            if "product" in values:
                if values["product"] not in (names or {}):
                    continue  # a store's own sentence of the same shape
                values["product"] = (names or {})[values["product"]]
            return _(sentence) % values
    return rename_fields(text, FIELD_NAMES, quote="")


def _value(placeholder: str, text: str) -> str:
    locale = active_formats() or "en_GB"
    match placeholder:
        case "total" | "amount":
            number, currency = text.lower().replace(",", "").split()
            return local_amount(int(Decimal(number).scaleb(row_of(currency).exponent)), currency)
        case "fields":
            fields = [_(FIELD_NAMES.get(name, name)) for name in re.findall(r"`(\w+)`", text)]
            return format_list(fields, "or" if " or " in text else "standard", locale)
        case "named" | "others":
            return format_list(text.split(" or "), "or", locale)
        case "reason" | "advice" | "held":
            return buyer_sentence(text)
    return text
