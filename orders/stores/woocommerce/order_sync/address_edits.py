"""Distinguish staff's edits of a shipping address from the store's own formatting."""

from __future__ import annotations

import re
from collections.abc import Mapping

from orders.base.geography.addresses import normalized, region_of
from orders.base.geography.countries import NEEDS_STATE, country_code, fold, state_code
from orders.stores.records import AddressEdit, OrderSnapshot, StoredOrder
from orders.stores.woocommerce.addresses import FIELDS, address_fields
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.pricing.locations import read_states
from orders.stores.woocommerce.values import plain_name, plain_text

Address = Mapping[str, str]


def read_edit(client: Client, order: OrderSnapshot, stored: StoredOrder) -> AddressEdit | None:
    """Return staff's edit. While a correction is unwritten, a difference is no evidence of one."""
    theirs, update = stored.recipient, order.shipping
    is_behind = update and update.address and stored.shipping_reference != update.reference
    if is_behind or not theirs.get("line1"):
        return None
    changes = edited_fields(client, order, order.shipping_address or {}, theirs)
    merged = {**(order.shipping_address or {}), **changes}
    if not (changes and merged.get("country")):
        return None
    address = {name: value for name, value in merged.items() if value}
    return AddressEdit(previous=order.shipping_address, address=address)


def edited_fields(
    client: Client, order: OrderSnapshot, address: Address, theirs: Address
) -> dict[str, str]:
    """Return the store's values that differ from `address` by more than their formatting."""
    ours = {FIELDS[name]: value for name, value in address_fields(address).items()}
    if theirs["country"] == "US" != ours["country"]:  # the order can have a territory as its state
        theirs = {**theirs, **{FIELDS[name]: text for name, text in address_fields(theirs).items()}}
    theirs = {"company": "", **theirs}
    for name in ("name", "company", "phone"):
        ours[name] = address.get(name) or order.buyer.get(name) or ""
    differs = {name: _words(ours[name]) != _words(theirs[name]) for name in theirs}
    differs["postal_code"] = _postal_code(ours) != _postal_code(theirs)
    differs["phone"] = fold(theirs["phone"]) not in ("", fold(ours["phone"]))
    differs["name"] &= bool(theirs["name"])
    differs["country"] &= bool(country_code(theirs["country"]))
    changes = {name: theirs[name] for name in theirs if differs[name] and name != "state"}
    has_moved = differs["country"] or (differs["city"] and differs["postal_code"])
    # The admin's form drops a state that is not in its list.
    if differs["country"] or (differs["state"] and (theirs["state"] or has_moved)):
        changes |= _edited_state(client, order, ours, theirs)
    return changes


def _edited_state(client: Client, order: OrderSnapshot, ours: Address, theirs: Address) -> Address:
    country, state = theirs["country"] or ours["country"], theirs["state"]
    old = ours["state"] if country == ours["country"] else ""
    code = state_code(country, old)
    implied = region_of(ours).state if old else ""

    def is_same(text: str) -> bool:
        return fold(text) == fold(old) or state_code(country, text) in {code, implied} - {None}

    if not state:
        return {"state": ""}
    # The quote has the store's code for a spelling that Sarvex does not know.
    is_quoted = order.quote and state == order.quote.reference["state"]
    if is_same(state.removeprefix(f"{country}-")) or (is_quoted and old and not code):
        return {}
    if country not in NEEDS_STATE:  # the store has its own codes, such as JP13
        listed = read_states(client, country)
        names = {str(item["code"]): plain_name(item["name"], max_length=100) for item in listed}
        state = names.get(state, state)
    is_unclear = (
        is_quoted and country == ours["country"] and not (old and state_code(country, state))
    )
    return {} if is_same(state) or is_unclear else {"state": state}


def _postal_code(address: Address) -> str:
    return fold(normalized(address).get("postal_code", ""))


def _words(text: str) -> list[str]:
    """WordPress strips tags, backslashes and percent-encoded bytes, and may add entities."""
    stripped = re.sub(r"%[0-9a-f]{2}|\\", "", plain_text(text).casefold())
    return re.findall(r"\w+", stripped)
