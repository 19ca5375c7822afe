"""Detect an item that staff have added without pressing Recalculate.

The admin adds it to the total only when the order is saved, and never taxes it by itself.
"""

from __future__ import annotations

from typing import Any

from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.refunds.refund_lines import lines_left
from orders.stores.woocommerce.values import decimal


def needs_recalculation(client: Client, order: OrderSnapshot, record: dict[str, Any]) -> bool:
    items = [line for line in record["line_items"] if decimal(line["total"]) > 0]
    gross = sum(line.net + sum(line.taxes.values()) for line in lines_left(record, ()))
    # The store's rounding never comes to half of a line.
    missing = gross - decimal(record["total"])
    if missing > 1 and any(missing > decimal(line["total"]) / 2 for line in items):
        return True
    if not (order.quote and order.tax_amount):
        return False
    paid = zip(order.quote.reference["products"], order.quote.lines, strict=True)
    is_taxed = {link["product_id"]: bool(line.tax) for link, line in paid}
    return any(
        is_taxed[product] if product in is_taxed else _is_taxable(client, record, line)
        for line in items
        if (product := line["product_id"]) and not any(tax["total"] for tax in line["taxes"])
    )


def _is_taxable(client: Client, record: dict[str, Any], line: dict[str, Any]) -> bool:
    """Another class than the standard one may have no rate, unless a taxed line has it too."""
    classes = {"", *(item["tax_class"] for item in record["line_items"] if item["taxes"])}
    query = {"include": line["product_id"], "_fields": "tax_status"}
    return line["tax_class"] in classes and any(
        product["tax_status"] == "taxable" for product in client.get_list("products", query)
    )
