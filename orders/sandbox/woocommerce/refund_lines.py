"""The lines of a refund. WooCommerce checks them against neither the amount nor the order."""

from __future__ import annotations

from decimal import Decimal

from . import products
from .order_lines import WRITABLE, set_meta
from .order_totals import collect_tax_lines, product_of
from .shop import Record, Shop

REDUCED, RESTOCKED = "_reduced_stock", "_restock_refunded_items"


def lines_for(shop: Shop, order: Record, posted: list[Record]) -> Record:
    """Return negative copies of the posted lines. An unknown or empty line is ignored."""
    by_id = {entry.get("id"): entry for entry in posted}
    lines: Record = {"tax_lines": []}
    for kind in WRITABLE:
        pairs = [(line, by_id[line["id"]]) for line in order[kind] if line["id"] in by_id]
        lines[kind] = [_negative(shop, line, entry) for line, entry in pairs if _counts(entry)]
    collect_tax_lines(shop, lines)
    return lines


def restock(shop: Shop, order: Record, posted: list[Record]) -> None:
    """Put back the posted quantity of each line that still has stock deducted, even if more."""
    quantities = {entry.get("id"): entry.get("quantity", 0) for entry in posted}
    for item in order["line_items"]:
        meta = {entry["key"]: entry["value"] for entry in item["meta_data"]}
        reduced, quantity = int(meta.get(REDUCED, 0)), quantities.get(item["id"], 0)
        if reduced and quantity and products.change_stock(shop, product_of(shop, item), quantity):
            set_meta(shop, item, REDUCED, str(reduced - quantity), "item_meta")
            set_meta(
                shop, item, RESTOCKED, str(int(meta.get(RESTOCKED, 0)) + quantity), "item_meta"
            )


def adjust_stock(shop: Shop, order: Record, before: list[Record], posted: list[Record]) -> None:
    """Adjust the stock for each posted line that had deducted some, and is changed or removed."""
    ids = {entry.get("id") for entry in posted}
    for item in before:
        meta = {entry["key"]: entry["value"] for entry in item["meta_data"]}
        if item["id"] in ids and REDUCED in meta:
            is_kept = item in order["line_items"]
            needed = item["quantity"] - int(meta.get(RESTOCKED, 0)) if is_kept else 0
            products.change_stock(shop, product_of(shop, item), int(meta[REDUCED]) - needed)
            set_meta(shop, item, REDUCED, str(needed), "item_meta")


def _counts(entry: Record) -> bool:
    amounts = (part.get("refund_total") for part in (entry, *entry.get("refund_tax", ())))
    return bool(entry.get("quantity")) or any(amounts)


def _negative(shop: Shop, line: Record, entry: Record) -> Record:
    def amount(part: Record) -> str:
        return str(-Decimal(str(part.get("refund_total", 0))))

    taxes = {str(tax["id"]): amount(tax) for tax in entry.get("refund_tax", ())}
    copy = line | {"id": shop.next_id("item"), "total": amount(entry), "taxes": taxes}
    if "quantity" in line:
        quantity = -entry.get("quantity", 0)
        copy.update(quantity=quantity, subtotal=copy["total"], subtotal_taxes=taxes)
    copy["meta_data"] = []
    set_meta(shop, copy, "_refunded_item_id", str(line["id"]), "item_meta")
    return copy
