"""Match the counts of Shopify's inventory export to the stored products."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from orders.stores.catalogue.fields import MAX_STOCK
from orders.stores.catalogue.product_import.columns import excerpt
from orders.stores.catalogue.shop_formats.shopify_inventory import VariantCounts
from orders.stores.catalogue.shop_formats.variants import (
    Stored,
    best_matches,
    is_other_product,
    stored_key,
)

UNKNOWN = "Variants skipped as they match no product (import the product export first)"
UNCOUNTED = "Products that stay unlimited, as the shop does not track them or sells on backorder"
EMPTY = "Products that keep their stock because their cells are empty"
MAX_NAMED = 20


class CountMatcher:
    """`variants` are `ShopifyInventory.variants`. Call `rows`, then `notes`."""

    def __init__(self, variants: Mapping[str, VariantCounts]) -> None:
        self._variants = variants
        self._by_key: dict[str, str] = {}
        self._by_sku: defaultdict[str, list[str]] = defaultdict(list)
        self._skipped: Counter[str] = Counter()
        self._examples: defaultdict[str, list[str]] = defaultdict(list)
        for name, counted in variants.items():
            key, sku = counted["variant"]["key"], counted["variant"]["sku"]
            if key:  # without its option columns, a file repeats a key
                self._by_key[key] = "" if key in self._by_key else name
            if sku:
                self._by_sku[sku.lstrip("0")].append(name)  # spreadsheets drop the zeros

    def rows(self, products: Iterable[Stored]) -> Iterator[tuple[str, tuple[int, dict[str, Any]]]]:
        """Yield the items of `ProductFile.rows`. A count goes to one product at most."""
        matches: dict[str, tuple[bool, int, str, bool]] = {}
        for product in products:
            for rank, name in enumerate(self._candidates(product)):
                if name:
                    is_uncounted = product["always_in_stock"] and product["stock"] is None
                    match = not product["is_active"], rank, product["sku"], is_uncounted
                    matches[name] = min(match, matches.get(name, match))
                    break
        for name, counted in self._variants.items():
            *_, sku, is_uncounted = matches.pop(name, (False, 0, "", False))
            if not sku or is_uncounted:
                self._skip(UNCOUNTED if sku else UNKNOWN, counted)
            elif places := counted["places"]:
                stock = min(max(sum(places.values()), 0), MAX_STOCK)
                yield sku, (counted["row"], {"sku": sku, "stock": stock})
            elif places is not None:
                self._skip(EMPTY, counted)

    def notes(self) -> Iterator[str]:
        for subject, count in self._skipped.items():
            more = ", …" if count > MAX_NAMED else ""
            yield f"{subject}: {count:,} ({', '.join(self._examples[subject])}{more})."

    def _candidates(self, product: Stored) -> Iterator[str | None]:
        """Yield the variant that each kind of evidence points to, the strongest first."""
        sku, key = product["sku"], product["shop_variant"]
        yield self._by_key.get(key)
        if key and product["shop_sku"]:
            return
        names = [
            name
            for name in self._by_sku.get(sku.lstrip("0"), [])
            if not (variant := self._variants[name]["variant"])["path"]
            or not (key and variant["name"] and is_other_product(product, variant))
        ]
        exact = [name for name in names if self._variants[name]["variant"]["sku"] == sku]
        yield exact[0] if len(exact) == 1 else None
        best = best_matches(product, (self._variants[name]["variant"] for name in exact or names))
        yield self._by_key.get(best[0]) if len(best) == 1 else None
        yield self._by_key.get(sku)
        yield self._by_key.get(stored_key(product))

    def _skip(self, subject: str, counted: VariantCounts) -> None:
        self._skipped[subject] += 1
        if self._skipped[subject] <= MAX_NAMED:
            variant = counted["variant"]
            labels = filter(None, (variant["sku"] or variant["key"], variant["name"]))
            self._examples[subject].append(
                f"{' '.join(map(excerpt, labels))} in row {counted['row']}"
            )
