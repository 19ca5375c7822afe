"""UCP's fulfilment extension: one shipping method with one group, for all of the items."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import asdict, dataclass, field
from typing import Any

from django.db import connection

from orders.api.capacity import slow_request
from orders.api.protocols.sessions import Session, Status
from orders.api.ucp import addresses
from orders.api.ucp.amounts import remembered
from orders.api.ucp.capabilities import PREVIOUS
from orders.api.ucp.fields import Field
from orders.checkouts.offers import QUOTE_TIMEOUT
from orders.checkouts.pricing import changed_cart
from orders.models import CheckoutSession, Merchant
from orders.stores.base import StoreUnavailable, UnknownProducts
from orders.stores.quotes import Cart, Quote, ShippingRate
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit

METHOD = "$.fulfillment.methods[0]"
OPTION = f"{METHOD}.groups[0].selected_option_id"
# Platforms need an option to show, also where the store offers no choice.
DEFAULT_OPTION = "store_default"
MAX_DESTINATIONS, MAX_ESTIMATES = 20, 20


@dataclass(frozen=True, slots=True, kw_only=True)
class Shipping:
    """A platform's shipping method. It is stored with the checkout, so responses can repeat it.

    `estimates` are the store's options for a destination that has no street yet.
    """

    method_id: str = "m_1"
    group_id: str = "g_1"
    destinations: list[dict[str, str]] = field(default_factory=list)
    selected_id: str = ""
    estimates: list[dict[str, Any]] = field(default_factory=list)

    @property
    def index(self) -> int | None:
        """The position of the selected destination."""
        ids = [destination["id"] for destination in self.destinations]
        return ids.index(self.selected_id) if self.selected_id in ids else None

    @property
    def path(self) -> str:
        """The JSONPath of the selected destination."""
        destinations = f"{METHOD}.destinations"
        return destinations if self.index is None else f"{destinations}[{self.index}]"

    @property
    def address(self) -> dict[str, str]:
        """The selected destination as a native address, which may be incomplete."""
        return {} if self.index is None else addresses.native_address(self.destinations[self.index])

    @property
    def problem(self) -> tuple[str, str] | None:
        """The JSONPath and the reason why none of the destinations can be shipped to."""
        if not self.destinations:
            return None
        if self.index is None:
            return f"{METHOD}.selected_destination_id", "Select one of the destinations."
        if "country" not in self.address:
            reason = "Set the country to its ISO 3166-1 alpha-2 code, such as US."
            return f"{self.path}.address_country", reason
        if "line1" not in self.address:
            return f"{self.path}.street_address", "Add the street address."
        return None


def shipping_of(checkout: CheckoutSession) -> Shipping:
    """Return the checkout's method, whichever protocol set its address."""
    if stored := remembered(checkout).get("shipping"):
        return Shipping(**stored)
    if not checkout.shipping_address:
        return Shipping()
    destination = {"id": "dest_1", **addresses.postal_address(checkout.shipping_address)}
    return Shipping(destinations=[destination], selected_id="dest_1")


def read_shipping(fulfillment: Field, current: Shipping) -> tuple[Shipping, str]:
    """Return a request's method and the id of its option.

    A method without `destinations` keeps the current ones, as platforms only send the selection.
    """
    methods = fulfillment["methods"].items(1)
    if not methods:
        return Shipping(), ""
    method = methods[0]
    if method["type"].text(100) not in ("", "shipping"):
        raise method["type"].error("Only shipping is supported.")
    selected_id = method["selected_destination_id"].text(100)
    if method["destinations"].value is None:
        destinations, selected_id = current.destinations, selected_id or current.selected_id
    else:
        destinations = _read_destinations(method["destinations"], current)
    if len(destinations) == 1 and not selected_id:
        selected_id = destinations[0]["id"]
    group = next(iter(method["groups"].items(1)), Field(None))
    option = group["selected_option_id"].text(200)
    shipping = Shipping(
        method_id=method["id"].text(100) or current.method_id,
        group_id=group["id"].text(100) or current.group_id,
        destinations=destinations,
        selected_id=selected_id,
    )
    return shipping, "" if option == DEFAULT_OPTION else option


def _read_destinations(field: Field, current: Shipping) -> list[dict[str, str]]:
    known = {destination["id"]: destination for destination in current.destinations}
    sent = [item.texts(addresses.MAX_LENGTHS) for item in field.items(MAX_DESTINATIONS)]
    ids = [destination["id"] for destination in sent if "id" in destination]
    if len(set(ids)) < len(ids):
        raise field.error("Each destination must have a different id.")
    unused = (f"dest_{n}" for n in range(1, MAX_DESTINATIONS + 1) if f"dest_{n}" not in ids)
    destinations = []
    for destination in sent:
        is_reference = destination.keys() == {"id"} and destination["id"] in known
        fields = known[destination["id"]] if is_reference else destination
        destinations.append(fields | {"id": fields.get("id") or next(unused)})
    return destinations


def estimate_options(
    merchant_id: str, fields: dict[str, Any], address: dict[str, str]
) -> list[dict[str, Any]]:
    """Return the store's options for a partial address, or none if the store cannot say.

    Platforms withhold the street until the buyer confirms. Such an address is never saved as the
    checkout's, so no protocol can complete a checkout that needs an address with it.
    """
    changes = fields | {"shipping_address": {"line1": "", **address}, "shipping_option": ""}
    merchant = Merchant.objects.select_related("store").get(id=merchant_id)
    with (
        slow_request(merchant_id),
        suppress(StoreUnavailable, UnknownProducts),
        time_limit(QUOTE_TIMEOUT),
    ):
        storefront = storefront_for(merchant)
        connection.close()  # no database connection waits for the store
        quote = storefront.quote(changed_cart(Cart(items=()), changes))
        return [asdict(rate) for rate in quote.shipping_options[:MAX_ESTIMATES]]
    return []


def render_fulfillment(
    session: Session, quote: Quote, shipping: Shipping, *, line_ids: list[str], version: str
) -> dict[str, Any]:
    rates, selected = quote.shipping_options, quote.shipping_option
    if shipping.estimates and session.status == Status.OPEN:
        rates = tuple(ShippingRate(**rate) for rate in shipping.estimates)
    is_deliverable = all(message.field != "shipping_address" for message in session.messages)
    if not rates and shipping.index is not None and is_deliverable:
        rates = (ShippingRate(id=DEFAULT_OPTION, name="Delivery", amount=quote.shipping_amount),)
        selected = DEFAULT_OPTION
    group = {
        "id": shipping.group_id,
        "line_item_ids": line_ids,
        "selected_option_id": selected or None,
        "options": [_option(rate, version) for rate in rates],
    }
    method = {
        "id": shipping.method_id,
        "type": "shipping",
        "line_item_ids": line_ids,
        "destinations": [{"type": "shipping_address", **item} for item in shipping.destinations],
        "selected_destination_id": None if shipping.index is None else shipping.selected_id,
        "groups": [group],
    }
    return {"methods": [method]}


def _option(rate: ShippingRate, version: str) -> dict[str, Any]:
    option: dict[str, Any] = {
        "id": rate.id,
        "title": rate.name,
        "totals": [{"type": "total", "amount": rate.amount}],
    }
    if text := rate.description:
        option["description"] = text if version == PREVIOUS else {"plain": text}
    return option
