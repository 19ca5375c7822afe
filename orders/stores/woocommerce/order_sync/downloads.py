"""Downloads that were refunded before WooCommerce granted them.

A refund revokes only existing permissions. The REST API can withhold all of an order's, or none.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from orders.stores.records import Note, OrderSnapshot
from orders.stores.woocommerce.catalogue.products import record_by_id
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.refunds.refund_lines import stored_line
from orders.stores.woocommerce.values import plain_name

Record = dict[str, Any]


def find_refunded(client: Client, order: OrderSnapshot, record: Record) -> list[Record]:
    """Return the store's lines of downloads whose units are all refunded or taken off."""
    gone = Counter[int]()
    for refund in order.refunds:
        gone.update({index: part.quantity for index, part in enumerate(refund.parts)})
    for removal in order.items.removals if order.items else ():
        gone.update({line.index: line.quantity for line in removal.lines})
    lines = (
        stored_line(order, record, index)
        for index, item in enumerate(order.line_items)
        if gone[index] >= item["quantity"]
    )
    return [line for line in lines if line and _is_download(client, line)]


def has_others(client: Client, record: Record, refunded: Sequence[Record]) -> bool:
    return any(_is_download(client, line) for line in record["line_items"] if line not in refunded)


def revocation_note(refunded: Sequence[Record]) -> Note:
    names = ", ".join(plain_name(line["name"]) for line in refunded)
    text = (
        f"Refunded or taken off during the hold: {names}. WooCommerce still grants the files."
        " Revoke the access under Downloadable product permissions."
    )
    return Note(reference="refunded downloads", text=text)


def _is_download(client: Client, line: Record) -> bool:
    product_id = line["variation_id"] or line["product_id"]
    product = record_by_id(client, product_id, "id,downloadable") if product_id else None
    return bool(product and product["downloadable"])
