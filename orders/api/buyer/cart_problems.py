"""Translate a cart's messages for its buyer, from the codes of `orders.base.cart_texts`."""

from __future__ import annotations

from collections.abc import Mapping

from babel.lists import format_list
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.accounting.line_items import line_name
from orders.base.cart_texts import TEMPLATES, CodedText
from orders.base.locales import active_formats, labelled
from orders.checkouts.delivery import PICKUP_NOT_CHOSEN, rename_fields
from orders.currencies import local_amount
from orders.models import CheckoutSession
from orders.stores.quotes import Message

FIELD_NAMES = {
    "line1": gettext_noop("street address"),
    "line2": gettext_noop("flat or suite"),
    "city": gettext_noop("city"),
    "state": gettext_noop("state"),
    "postal_code": gettext_noop("postal code"),
    "country": gettext_noop("country"),
}
OPTION_REMOVED = gettext_noop("The chosen delivery is not available for this address or order.")
_BY_CODE = {
    "shipping_option_unavailable": gettext_noop("Choose another delivery option."),
    "email_required": gettext_noop("The shop needs your email address."),
    "name_required": gettext_noop("The shop needs your name."),
    "phone_required": gettext_noop("The shop needs your phone number."),
}
_FOR_BUYERS = TEMPLATES | {
    "pickup_only": gettext_noop(
        "The shop does not ship to this address. Enter another one, or choose a pickup."
    ),
    "state_required": gettext_noop("Enter the name or code of your state or province."),
    "state_conflict": gettext_noop(
        "The state is %(named)s, but the postal code is in %(others)s. Correct one of them."
    ),
    "code_needs_email": gettext_noop("It needs your email address. Enter your details first."),
    "code_used_by_buyer": gettext_noop("You have already used it."),
    "download_needs_email": gettext_noop("The shop needs your email address to send the download."),
}


def problem_text(message: Message, checkout: CheckoutSession | None = None) -> str:
    """Return one of a checkout's messages. Given the checkout, it names products and not SKUs."""
    items = checkout.line_items if checkout else ()
    names = {item.get("sku", ""): line_name(item) for item in items}
    text = message.message
    if isinstance(text, CodedText):
        return translate_message(text, names)
    if message.code == PICKUP_NOT_CHOSEN.code and message.message != PICKUP_NOT_CHOSEN.message:
        return f"{_(OPTION_REMOVED)} {_(_BY_CODE[message.code])}"
    if message.code in _BY_CODE:
        return _(_BY_CODE[message.code])
    for sku, name in names.items():
        if text.startswith(f"{sku}: "):  # a store's own message about a line
            return labelled(name, translate_message(text.removeprefix(f"{sku}: ")))
    return translate_message(text)


def translate_message(text: object, names: Mapping[str, str] | None = None) -> str:
    """Translate a message or one of its parameters. `names` are the products' by SKU."""
    locale = active_formats() or "en_GB"
    match text:
        case CodedText(code="amount", params=params):
            return local_amount(params["amount"], params["currency"])
        case CodedText(code="alternatives", params=params):
            return format_list(params["names"], "or", locale)
        case CodedText(code="fields", params=params):
            fields = [_(FIELD_NAMES.get(name, name)) for name in params["names"]]
            return format_list(
                fields, "or" if params["conjunction"] == "or" else "standard", locale
            )
        case CodedText(code=code, params=params) if code in _FOR_BUYERS:
            values = {name: translate_message(param) for name, param in params.items()}
            if names and params.get("product") in names:
                values["product"] = names[params["product"]]
            return _(_FOR_BUYERS[code]) % values
    return rename_fields(str(text), FIELD_NAMES, quote="")
