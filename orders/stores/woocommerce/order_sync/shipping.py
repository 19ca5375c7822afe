"""Build the updates that correct a WooCommerce order's address and mark it as completed."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.base.geography.addresses import store_address
from orders.stores.records import AddressCorrection, OrderSnapshot, ShippingUpdate
from orders.stores.woocommerce.addresses import address_fields, contact_fields, recipient_of
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.order_sync.address_edits import edited_fields
from orders.stores.woocommerce.order_sync.new_orders import shipping_fields
from orders.stores.woocommerce.pricing import locations
from orders.stores.woocommerce.values import plain_name

# These keys mark an update as applied, so that Sarvex does not repeat one that staff have reverted.
ADDRESS_KEY, COMPLETED_KEY = "_sarvex_address", "_sarvex_completed"

Record = dict[str, Any]


def new_address(
    client: Client, order: OrderSnapshot, correction: AddressCorrection | None, record: Record
) -> dict[str, str]:
    """Return the corrected address fields, or {} if there is no new correction to apply.

    An order with a final status keeps its address, unless the correction was made after shipping.
    """
    if correction is None or copies.meta_value(record, ADDRESS_KEY) == correction.reference:
        return {}
    if record["status"] in copies.STATUSES and not correction.is_after_shipping:
        return {}
    fields = _fields(client, order, correction.address)
    if not any("company" in (old or {}) for old in (*correction.earlier, correction.address)):
        del fields["company"]  # one that only the shop has stays
    return fields


def address_update(
    client: Client,
    order: OrderSnapshot,
    correction: AddressCorrection | None,
    address: Mapping[str, str],
    record: Record,
) -> Record:
    """Return the update that sets the address. It is empty if staff have entered their own.

    With `shipping` in a request, WooCommerce recalculates the paid order's tax and total. These
    meta keys set the same fields without a recalculation.
    """
    changes = _changed_fields(address, record)
    if not (changes and correction):
        return {}
    theirs, known = recipient_of(record["shipping"]), (*correction.earlier, correction.address)
    if "company" not in address:
        theirs.pop("company", None)
    # An order that was created with a corrected address still got the state that was quoted.
    is_as_created = any(not _changed_fields(shipping_fields(order, old), record) for old in known)
    if not is_as_created and all(edited_fields(client, order, old or {}, theirs) for old in known):
        return {}
    return _meta({f"_shipping_{name}": address[name] for name in changes})


def final_update(update: ShippingUpdate, address: Mapping[str, str], record: Record) -> Record:
    """Return the update that completes the order and marks the shipping update as applied."""
    values, body = {copies.SHIPPING_KEY: update.reference}, {}
    if update.address:
        values[ADDRESS_KEY] = update.address.reference
    if address:
        if _changed_fields(address, record):
            values[copies.UNAPPLIED_ADDRESS_KEY] = _format_address(address)
        elif copies.meta_value(record, copies.UNAPPLIED_ADDRESS_KEY):
            values[copies.UNAPPLIED_ADDRESS_KEY] = ""
    if update.is_complete and not copies.meta_value(record, COMPLETED_KEY):
        values[COMPLETED_KEY] = "yes"
        body = {"status": "completed"} if record["status"] == "processing" else {}
    return body | _meta(values)


def _fields(client: Client, order: OrderSnapshot, address: Mapping[str, str]) -> dict[str, str]:
    fields = address_fields(store_address(address)) | contact_fields(address, order.buyer)
    if fields["state"]:
        state = locations.implied_state(address) or fields["state"]
        code = locations.store_state(client, fields["country"], state)
        fields["state"] = code or fields["state"]
    return fields


def _changed_fields(address: Mapping[str, str], record: Record) -> list[str]:
    def folded(text: object) -> str:
        return plain_name(text).casefold()

    return [
        name for name in address if folded(address[name]) != folded(record["shipping"].get(name))
    ]


def _format_address(address: Mapping[str, str]) -> str:
    name = f"{address['first_name']} {address['last_name']}".strip()
    names = ("company", "address_1", "address_2", "city", "state", "postcode", "country", "phone")
    return ", ".join(filter(None, (name, *map(address.get, names))))


def _meta(values: Mapping[str, str]) -> Record:
    return {"meta_data": [{"key": key, "value": value} for key, value in values.items()]}
