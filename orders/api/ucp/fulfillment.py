"""UCP's fulfilment extension: one method with one group, either shipping or pickup."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field, replace
from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.price_rows import price_rows
from orders.api.protocols.option_amounts import option_total
from orders.api.protocols.sessions import Session
from orders.api.ucp import addresses
from orders.api.ucp.amounts import stored_fields
from orders.api.ucp.capabilities import PREVIOUS
from orders.api.ucp.fields import Field
from orders.checkouts.delivery import has_goods
from orders.models import CheckoutSession
from orders.stores.quotes import Quote, ShippingRate

METHOD = "$.fulfillment.methods[0]"
OPTION = f"{METHOD}.groups[0].selected_option_id"
# Platforms need an option to show, also where the store offers no choice.
DEFAULT_OPTION = "store_default"
# A pickup is chosen by its location, which has only this option.
PICKUP_OPTION = "store_pickup"
# A placeholder location until one is selected. No store has it, so the checkout cannot be paid.
NO_LOCATION = "no_location_selected"
MAX_DESTINATIONS = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class Shipping:
    """A platform's method. It is stored with the checkout, so responses can repeat it.

    With a `pickup_id`, the destinations are kept only for tax. Release 0.3.0 stored `estimates`.
    """

    method_id: str = "m_1"
    group_id: str = "g_1"
    destinations: list[dict[str, str]] = field(default_factory=list)
    selected_id: str = ""
    estimates: list[dict[str, Any]] = field(default_factory=list)
    pickup_id: str = ""

    def dump(self) -> dict[str, Any]:
        """Return its part of `stored_fields`, which has the pickup beside the rest."""
        fields = asdict(self)
        return {"pickup_id": fields.pop("pickup_id"), "shipping": fields}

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
        """The JSONPath and the reason why none of the destinations can be used."""
        if not self.destinations:
            return None
        if self.index is None:
            return f"{METHOD}.selected_destination_id", "Select one of the destinations."
        if "country" not in self.address:
            reason = "Set the country to its ISO 3166-1 alpha-2 code, such as US."
            return f"{self.path}.address_country", reason
        return None


def shipping_of(checkout: CheckoutSession) -> Shipping:
    """Return the checkout's method, whichever protocol set its address."""
    pickup_id = _pickup_id(checkout)
    if stored := stored_fields(checkout).get("shipping"):
        return Shipping(**stored, pickup_id=pickup_id)
    if not checkout.shipping_address:
        return Shipping(pickup_id=pickup_id)
    destination = {"id": "dest_1", **addresses.postal_address(checkout.shipping_address)}
    return Shipping(destinations=[destination], selected_id="dest_1", pickup_id=pickup_id)


def _pickup_id(checkout: CheckoutSession) -> str:
    """Return the chosen pickup, or the one that the platform asked for and the store lacks."""
    if checkout.pricing is None:
        return ""
    quote, chosen = Quote.load(checkout.pricing["quote"]), checkout.pricing["shipping_option"]
    is_unmet = (
        chosen == stored_fields(checkout).get("pickup_id") and chosen != quote.shipping_option
    )
    return str(chosen) if has_goods(quote) and (quote.is_pickup or is_unmet) else ""


def read_shipping(fulfillment: Field, current: Shipping) -> tuple[Shipping, str]:
    """Return a request's method and the id of the store's option.

    A method without `destinations` keeps the current ones, as platforms only send the selection.
    """
    methods = fulfillment["methods"].items(1)
    if not methods:
        return Shipping(), ""
    method = methods[0]
    kind, has_destinations = method["type"].text(100), method["destinations"].value is not None
    if kind not in ("", "shipping", "pickup"):
        raise method["type"].error("Must be shipping or pickup.")
    selected_id = method["selected_destination_id"].text(200)
    group = next(iter(method["groups"].items(1)), Field(None))
    option = group["selected_option_id"].text(200)
    kept = Shipping(
        method_id=method["id"].text(100) or current.method_id,
        group_id=group["id"].text(100) or current.group_id,
        destinations=current.destinations,
        selected_id=current.selected_id,
    )
    if kind == "pickup" or (current.pickup_id and not kind and not has_destinations):
        pickup_id = selected_id or current.pickup_id or NO_LOCATION
        return replace(kept, pickup_id=pickup_id), pickup_id
    if has_destinations:
        destinations = _read_destinations(method["destinations"], current)
    else:
        destinations, selected_id = current.destinations, selected_id or current.selected_id
    if len(destinations) == 1 and not selected_id:
        selected_id = destinations[0]["id"]
    shipping = replace(kept, destinations=destinations, selected_id=selected_id)
    return shipping, "" if option in (DEFAULT_OPTION, PICKUP_OPTION) else option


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


def render_fulfillment(
    session: Session, quote: Quote, shipping: Shipping, *, line_ids: list[str], version: str
) -> dict[str, Any]:
    """`line_ids` are those of all lines. Beside goods, a download belongs to no method."""
    pairs = zip(line_ids, quote.lines, strict=True)
    line_ids = [line_id for line_id, line in pairs if line.requires_shipping] or line_ids
    pickups = [rate for rate in quote.shipping_options if rate.is_pickup]
    if shipping.pickup_id:
        rates = [rate for rate in pickups if rate.id == shipping.pickup_id]
        selected = PICKUP_OPTION if rates else ""
        choice = {
            "type": "pickup",
            "destinations": [_location(rate) for rate in pickups],
            "selected_destination_id": shipping.pickup_id if rates else None,
        }
    else:
        rates, selected = _delivery_rates(session, quote, shipping)
        choice = {
            "type": "shipping",
            "destinations": [
                {"type": "shipping_address", **item} for item in shipping.destinations
            ],
            "selected_destination_id": None if shipping.index is None else shipping.selected_id,
        }
    prices = price_rows(session.checkout)
    group = {
        "id": shipping.group_id,
        "line_item_ids": line_ids,
        "selected_option_id": selected or None,
        "options": [_option(rate, option_total(rate, quote, prices), version) for rate in rates],
    }
    method = {"id": shipping.method_id, "line_item_ids": line_ids, **choice, "groups": [group]}
    if not pickups:
        return {"methods": [method]}
    can_ship = len(pickups) < len(quote.shipping_options) or not session.checkout.shipping_address
    kinds = ("shipping", "pickup") if can_ship else ("pickup",)
    available = [{"type": kind, "line_item_ids": line_ids} for kind in kinds]
    return {"methods": [method], "available_methods": available}


def _location(rate: ShippingRate) -> dict[str, Any]:
    location = {"type": "business_location", "id": rate.id, "name": rate.name}
    return location | ({"address": addresses.postal_address(rate.address)} if rate.address else {})


def _delivery_rates(
    session: Session, quote: Quote, shipping: Shipping
) -> tuple[list[ShippingRate], str]:
    """Return the options of the shipping method, and the id of the selected one."""
    is_deliverable = all(message.field != "shipping_address" for message in session.messages)
    if quote.shipping_options or shipping.index is None or not is_deliverable:
        return [
            rate for rate in quote.shipping_options if not rate.is_pickup
        ], quote.shipping_option
    name = _("Delivery") if has_goods(quote) else _("No shipping required")
    return [
        ShippingRate(id=DEFAULT_OPTION, name=name, amount=quote.shipping_option_amount)
    ], DEFAULT_OPTION


def _option(rate: ShippingRate, total: dict[str, Any], version: str) -> dict[str, Any]:
    option: dict[str, Any] = {
        "id": PICKUP_OPTION if rate.is_pickup else rate.id,
        "title": rate.name,
        "totals": [total],
    }
    if text := rate.description:
        option["description"] = text if version == PREVIOUS else {"plain": text}
    return option
