"""Hold a store-priced checkout's stock at accept, then deduct or release it.

Every function runs under the checkout's lock. Stock is locked after the order and before a
mandate's daily sums: first the discount codes, then the items in SKU order.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from datetime import datetime

from django.db.models import Case, F, QuerySet, When
from django.db.models.functions import Greatest

from idempotency.guarded import Check
from idempotency.rows import Rows
from orders.base.order_items import Restock
from orders.core import locks
from orders.models import CheckoutSession, Order, Product, StockHold


def quantities(checkout: CheckoutSession) -> Counter[str]:
    """Return how many of each SKU a store-priced checkout buys."""
    counts: Counter[str] = Counter()
    for item in checkout.line_items:
        counts[item["sku"]] += item["quantity"]
    return counts


def lock_available(
    checkout: CheckoutSession, *, counts: Mapping[str, int], counted_at: datetime
) -> dict[str, int]:
    """Lock the checkout's tracked SKUs and return how many of each are not held by others.

    `counts` are a remote store's stock levels at `counted_at`. The catalogue's are read here.
    """
    merchant = checkout.merchant
    if merchant.store_id is None:
        rows = _tracked(checkout, quantities(checkout)).values_list("sku", "stock")
        counts = {sku: count for sku, count in rows if count is not None}
    else:
        for sku in sorted(counts):
            locks.named(f"stock:{merchant.store_id}:{sku}")
    # A separate statement, so that it sees the holds committed by the previous lock holder.
    return StockHold.available(merchant, counts, counted_at=counted_at)


def lock_codes(merchant_id: str) -> None:
    """Lock all limited codes at once: dropping one from a cart can let another apply."""
    locks.named(f"codes:{merchant_id}")


def require_available(checkout: CheckoutSession, wanted: Mapping[str, int]) -> None:
    """Have the guarded statement lock the catalogue's items, and check that they are not held."""
    check = Check("stock_is_available", checkout.merchant_id, *_in_lock_order(wanted))
    is_deferred = check.defer()
    assert is_deferred, "a transaction uses lock_available"


def new_holds(checkout: CheckoutSession, wanted: Mapping[str, int]) -> Rows:
    """Return unsaved holds on these quantities of stock or uses of codes."""
    return [
        StockHold(
            checkout=checkout,
            merchant_id=checkout.merchant_id,
            store_id=checkout.pricing_store_id,
            sku=sku,
            quantity=quantity,
        )
        for sku, quantity in wanted.items()
    ]


def deduct(checkout: CheckoutSession, *, is_captured: bool, is_test: bool = False) -> bool:
    """Take a paid checkout's items from the catalogue, and return whether there were enough.

    Its discount codes count as used. A late charge has no hold, but is still deducted. A
    remote store deducts its own stock.
    """
    if checkout.pricing_store_id is not None:
        return True
    code_ids = (checkout.pricing or {}).get("discount_ids", ())
    deduction = Check(
        "deduct_stock",
        checkout.merchant_id,
        checkout.id,
        *_in_lock_order(quantities(checkout)),
        sorted({StockHold.code_name(code_id) for code_id in code_ids}),
        is_captured,
        is_test,
    )
    return deduction.defer() or deduction.run()


def release(checkout: CheckoutSession, *, is_test: bool = False) -> None:
    """Delete an unpaid checkout's holds, and restock the items deducted from the catalogue."""
    deducted = checkout.stock_holds.filter(store=None, taken_at__isnull=False)
    _add(checkout, dict(deducted.values_list("sku", "quantity")), is_test=is_test)
    checkout.stock_holds.all().delete()


def move(order: Order, *, back: Iterable[Restock] = (), sent: Iterable[Restock] = ()) -> None:
    """Put units `back` in the catalogue and take the `sent` ones, which can leave it negative."""
    _add(order.checkout, changes(order, back=back, sent=sent), is_test=order.livemode is False)


def changes(order: Order, *, back: Iterable[Restock], sent: Iterable[Restock]) -> Counter[str]:
    """Return what `move` adds to the catalogue's stock of each SKU.

    A remote store counts its own stock, and going live has returned a test order's.
    """
    checkout, counts = order.checkout, Counter[str]()
    if checkout.pricing is None or checkout.pricing_store_id is not None or order.is_excluded:
        return counts
    for sign, rows in ((1, back), (-1, sent)):
        for row in rows:
            counts[row["sku"]] += sign * row["quantity"]
    return counts


def _in_lock_order(wanted: Mapping[str, int]) -> tuple[list[str], list[int]]:
    skus = sorted(wanted)
    return skus, [wanted[sku] for sku in skus]


def _tracked(checkout: CheckoutSession, skus: Collection[str]) -> QuerySet[Product]:
    """Return a query that locks these products in SKU order, if their stock is tracked."""
    products = Product.objects.select_for_update(no_key=True).order_by("sku")
    return products.filter(merchant_id=checkout.merchant_id, sku__in=skus, stock__isnull=False)


def _add(checkout: CheckoutSession, counts: Mapping[str, int], *, is_test: bool) -> None:
    if not counts:
        return
    quantity = Case(*(When(sku=sku, then=count) for sku, count in counts.items()))
    test_sold = {"test_sold": Greatest(F("test_sold") - quantity, 0)} if is_test else {}
    products = Product.objects.filter(pk__in=_tracked(checkout, counts))
    products.update(stock=F("stock") + quantity, **test_sold)
