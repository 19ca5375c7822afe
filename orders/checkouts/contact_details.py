"""Ask for the buyer's details that a store's own checkout requires. Pure functions."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from orders.checkouts.quoter import DatedQuote
from orders.stores.quotes import Message

REQUIRED = {
    name: Message(
        type="error",
        code=f"{name}_required",
        field=f"buyer.{name}",
        message=f"Add the buyer's {label}, which the store requires.",
    )
    for name, label in (("email", "email address"), ("name", "name"), ("phone", "phone number"))
}


def check_contact(
    dated: DatedQuote, buyer: Mapping[str, str], address: Mapping[str, str] | None
) -> DatedQuote:
    """Return the quote with an error for each missing detail. The recipient's details count too.

    It can be applied again, such as to a stored quote with the buyer that a completion names.
    """
    quote = dated.quote
    if not quote.required_fields:
        return dated
    messages = [message for message in quote.messages if message not in REQUIRED.values()]
    reported = {message.code for message in messages}
    for name, error in REQUIRED.items():
        is_given = any(fields.get(name, "").strip() for fields in (buyer, address or {}))
        if name in quote.required_fields and not is_given and error.code not in reported:
            messages.append(error)
    return replace(dated, quote=replace(quote, messages=tuple(messages)))
