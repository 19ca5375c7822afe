"""The fulfilment options of a session. One option applies to all of its items."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.price_rows import price_rows
from orders.api.acp.contacts import render_details
from orders.api.acp.errors import InvalidField
from orders.api.acp.schemas import ADDRESS
from orders.api.protocols.option_amounts import option_total
from orders.checkouts.delivery import has_goods
from orders.models import CheckoutSession
from orders.stores.quotes import Quote, ShippingRate

# Platforms expect an option, so a store that has none to choose from is shown with one of these.
STANDARD, DIGITAL = "standard", "digital"


def render_options(checkout: CheckoutSession, quote: Quote) -> tuple[list[dict[str, Any]], str]:
    """Return the options, and the id of the selected one or an empty string."""
    rates, selected, kind = quote.shipping_options, quote.shipping_option, "shipping"
    if _has_no_choice(quote):
        if has_goods(quote) and (checkout.shipping_address or quote.shipping_option_amount):
            selected, name = STANDARD, _("Standard delivery")
        else:
            selected, name, kind = DIGITAL, _("No shipping required"), "digital"
        rates = (ShippingRate(id=selected, name=name, amount=quote.shipping_option_amount),)
    prices = price_rows(checkout)
    return [_option(rate, kind, option_total(rate, quote, prices)) for rate in rates], selected


def native_option(selections: list[dict[str, Any]], quote: Quote) -> str | None:
    """Return the store's option for `selected_fulfillment_options`; None lets the store choose."""
    shipped = [selection for selection in selections if selection["type"] != "digital"]
    ids: set[str] = {selection["option_id"] for selection in shipped or selections}
    if len(ids) > 1:
        reason = "Select the same option for all items."
        raise InvalidField("$.selected_fulfillment_options", reason, code="unsupported")
    if ids <= {STANDARD, DIGITAL} and _has_no_choice(quote):
        return None
    return ids.pop() if ids else None


def _has_no_choice(quote: Quote) -> bool:
    needs_address = any(message.field == "shipping_address" for message in quote.messages)
    return not quote.shipping_options and not (needs_address and has_goods(quote))


def _option(rate: ShippingRate, kind: str, total: dict[str, Any]) -> dict[str, Any]:
    option = {
        "type": kind,
        "id": rate.id,
        "title": rate.name,
        **({"description": rate.description} if rate.description else {}),
        "totals": [total],
    }
    if not rate.is_pickup:
        return option
    # ACP requires a structured address, and connected stores give a location only as text.
    address = render_details(rate.address, None).get("address", dict.fromkeys(ADDRESS.required, ""))
    location = {"name": rate.name, "address": address}
    return option | {"type": "pickup", "location": location}
