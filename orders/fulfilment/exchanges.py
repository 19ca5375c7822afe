"""The products in a replacement, and the stock that it moves."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping
from datetime import datetime
from itertools import chain
from operator import attrgetter

from django.db.models import Q, Window
from django.db.models.functions import RowNumber

from orders.accounting.line_items import line_name, product_of, with_options
from orders.accounting.line_stock import first, stock_of, unclear_restocks
from orders.accounting.order_units import parcels_of
from orders.accounting.price_rows import price_rows
from orders.base.order_items import Parcel, Restock, Substitute
from orders.errors import Invalid
from orders.fulfilment.restock_items import is_in_store
from orders.models import Order, Product, StockHold
from orders.payments.effects import stock
from orders.stores.catalogue.sales import SALE_FIELDS, current_price, current_price_sql

# A long order can have thousands of alternatives.
OFFERED_FIELDS = (
    *("sku", "shop_sku", "name", "options", "group", "stock"),
    *("unit_amount", "taxable", "tax_class", *SALE_FIELDS),
)


def alternatives(order: Order, among: Q, *, now: datetime) -> dict[int, list[Product]]:
    """Return the products with each ordered one's tax class, and its price then or now, by line.

    They are in SKU order. `among` can limit their `rank` within a price and tax class.
    """
    if order.checkout.pricing is None or is_in_store(order):
        return {}
    products = Product.objects.filter(merchant_id=order.merchant_id, requires_shipping=True)
    lines, prices = price_rows(order.checkout).lines, {}
    ordered = {each.sku: each for each in products.filter(sku__in=[line.sku for line in lines])}
    for index, line in enumerate(lines):
        if product := ordered.get(line.sku):
            amounts = (line.amount // line.quantity, current_price(product, now))
            prices[index] = {(amount, product.taxable, product.tax_class) for amount in amounts}
    rank = Window(RowNumber(), partition_by=["price", "taxable", "tax_class"], order_by="sku")
    candidates = products.alias(price=current_price_sql(now), rank=rank).filter(
        is_active=True, price__in={key[0] for keys in prices.values() for key in keys}
    )
    by_price = defaultdict(list)
    for each in candidates.filter(among).only(*OFFERED_FIELDS):
        by_price[current_price(each, now), each.taxable, each.tax_class].append(each)
    return {
        index: sorted(chain(*(by_price[key] for key in keys)), key=attrgetter("sku"))
        for index, keys in prices.items()
    }


def substitutes(
    order: Order, parcel_id: str, skus: Mapping[int, str], *, now: datetime
) -> dict[int, Substitute]:
    """Return a replacement's products by line, where they are not the ordered ones.

    A line without a SKU gets the product that the replaced parcel had. Raises `Invalid`.
    """
    items = _parcel(order, parcel_id)["line_items"]
    products = {item["index"]: item["substitute"] for item in items if "substitute" in item}
    offered = alternatives(order, Q(sku__in=skus.values()), now=now) if skus else {}
    for index, sku in skus.items():
        if sku == order.line_items[index].get("sku"):
            products.pop(index, None)
        elif index not in products or sku != products[index]["sku"]:
            products[index] = _substitute(order, index, sku, offered.get(index, []))
    return products


def move_stock(order: Order, *, restock: bool | None, despite_stock: bool) -> None:
    """Deduct the newest parcel, a replacement. Raises `Invalid` unless the stock covers it."""
    back, sent = stock_moves(order, restock=restock)
    if back and is_in_store(order):
        order.parcels = [*parcels_of(order)[:-1], {**parcels_of(order)[-1], "came_back": True}]
    elif back:
        order.restocks = [*(order.restocks or ()), *back]
    stock.move(order, back=back, sent=sent)
    if not despite_stock and (warning := stock_warning(order, back, sent, is_moved=True)):
        raise Invalid(warning, errors={"despite_stock": [warning]})


def stock_warning(
    order: Order, back: list[Restock], sent: list[Restock], *, is_moved: bool = False
) -> str:
    """Name the products that a replacement takes below zero, counting units held for payments."""
    taken = -stock.changes(order, back=back, sent=sent)
    products = Product.objects.filter(merchant=order.merchant_id, sku__in=taken)
    counts = {each.sku: each.stock for each in products if each.stock is not None}
    left = Counter(StockHold.available(order.merchant, counts, counted_at=None))
    left.subtract({} if is_moved else {sku: taken[sku] for sku in counts})
    return " ".join(f"The stock of {sku} would go to {n}." for sku, n in left.items() if n < 0)


def stock_moves(order: Order, *, restock: bool | None) -> tuple[list[Restock], list[Restock]]:
    """Return the units that the newest parcel, a replacement, puts back and takes.

    By default, `restock` only exchanged units, and none that may be restocked already.
    """
    parcel, lines, unclear = parcels_of(order)[-1], stock_of(order), unclear_restocks(order)
    replaced = {item["index"]: item for item in _parcel(order, parcel["replaces"])["line_items"]}
    sent: list[Restock] = []
    back: list[Restock] = []
    for item in parcel["line_items"]:
        line, count = lines[item["index"]], item["quantity"]
        new, old = (
            product_of(order.line_items, each).get("sku") or ""
            for each in (item, replaced[item["index"]])
        )
        sent += line.rows(Counter({new: count}))
        due = line.due - unclear.get(item["index"], Counter()) if restock is None else line.due
        if new != old if restock is None else restock:
            back += line.rows(first(Counter({old: due[old]}), count))
    return back, sent


def _substitute(order: Order, index: int, sku: str, offered: list[Product]) -> Substitute:
    if is_in_store(order):
        raise _invalid("Your store has this order's products. Exchange them there.")
    if order.checkout.pricing is None:  # the merchant's server sets the prices
        return Substitute(sku=sku, name=sku)
    product = next((each for each in offered if each.sku == sku), None)
    if product is None:
        raise _invalid(
            f"{sku} is not a product with the price and tax of"
            f" {line_name(order.line_items[index])}. For another price, refund the return and"
            " make a new order."
        )
    name = with_options(product.name, product.options)
    return Substitute(sku=sku, name=name, shop_sku=product.shop_sku)


def _parcel(order: Order, parcel_id: str) -> Parcel:
    return next(parcel for parcel in parcels_of(order) if parcel["id"] == parcel_id)


def _invalid(message: str) -> Invalid:
    return Invalid(message, errors={"line_items": [message]})
