"""Group a store's SKUs into products with variants."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

from orders.core import paging
from orders.stores.base import (
    NO_FILTER,
    GroupedProducts,
    ProductFilter,
    Storefront,
    StoreUnavailable,
)
from orders.stores.filtered_pages import (
    BATCH_SIZE,
    MAX_BATCHES,
    MAX_SECONDS,
    ReadBatch,
    batch_reader,
)
from orders.stores.quotes import ListedProduct

# A group can have the same name as a SKU.
GROUP_PREFIX = "group:"
MAX_CURSOR_GROUPS = 1000


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    """The variants that a request found, and all the known variants of their product."""

    found: Sequence[ListedProduct]
    variants: Sequence[ListedProduct]
    is_exact: bool = False  # it named one variant

    @property
    def product_id(self) -> str:
        return _product_id(self.found[0])


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchPage:
    matches: list[Match]
    next_cursor: str
    near: bool


@dataclass(frozen=True, slots=True)
class _Position:
    """The store's cursor for a batch, and the number of its SKUs that have been read.

    A search can rank a product's variants far apart. `listed` has a digest of each product that
    was on an earlier page and may come up again.
    """

    batch: str = ""
    skip: int = 0
    listed: tuple[str, ...] = ()

    @classmethod
    def load(cls, cursor: str) -> _Position:
        with paging.translate_cursor_errors():
            batch, skip, *listed = paging.decode_cursor("groups", cursor)
            if not re.fullmatch("[0-9]{1,3}", skip):
                raise ValueError("Not a position in a batch.")
        return cls(batch, int(skip), tuple(listed))

    def dump(self) -> str:
        parts = [self.batch, str(self.skip), *self.listed[-MAX_CURSOR_GROUPS:]]
        return paging.encode_cursor("groups", parts)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProductReader:
    """Reads a store for one request. Its methods raise as `Storefront.find_products` does."""

    storefront: Storefront
    is_remote: bool
    merchant_currency: str
    less_held: Callable[[Sequence[ListedProduct]], Sequence[ListedProduct]]

    def currency(self) -> str:
        products = self.storefront.find_products(limit=1).products if self.is_remote else ()
        return products[0].currency if products else self.merchant_currency

    def batches(
        self, filters: ProductFilter = NO_FILTER, *, query: str = "", sku: str = ""
    ) -> ReadBatch:
        return batch_reader(
            self.storefront, filters, query=query, sku=sku, less_held=self.less_held
        )

    def search(self, query: str, filters: ProductFilter, *, cursor: str, limit: int) -> MatchPage:
        """Return up to `limit` products, in the order of their best variants."""
        start = _Position.load(cursor) if cursor else _Position()
        found, end, near = self._scan(self.batches(filters, query=query), filters, start, limit)
        # A remote store lists a product's variants together, and is too slow to ask twice.
        groups = self._groups(() if self.is_remote else {items[0].group for items in found})
        matches = [_match(items, groups) for items in found]
        unfinished = [_digest(m.product_id) for m in matches if len(m.found) < len(m.variants)]
        next_cursor = replace(end, listed=(*start.listed, *unfinished)).dump() if end else ""
        return MatchPage(matches=matches, next_cursor=next_cursor, near=near)

    def look_up(self, ids: Collection[str]) -> dict[str, Match]:
        """Resolve product ids, SKUs and, as feeds publish them, the bare names of groups."""
        names = {id_: id_.removeprefix(GROUP_PREFIX) for id_ in ids}
        groups = self._groups({name for id_, name in names.items() if name != id_})
        by_sku = {
            id_: self._grouped(self.batches(sku=id_)("", BATCH_SIZE).products)
            for id_, name in names.items()
            if name == id_ or name not in groups
        }
        others = {items[0].group if items else id_ for id_, items in by_sku.items()}
        groups |= self._groups(others - groups.keys())
        matches = {}
        for id_, name in names.items():
            if items := by_sku.get(id_):
                matches[id_] = replace(_match(items, groups), is_exact=len(items) == 1)
            elif name in groups:
                matches[id_] = _match(groups[name], groups)
        return matches

    def variants(self, group: str) -> list[ListedProduct]:
        """Return a group's variants, or none if the store cannot look up its groups."""
        return self._groups([group]).get(group, [])

    def titles(self, items: Sequence[ListedProduct]) -> dict[str, str]:
        """Return the title of each of these SKUs' groups. A remote store is not asked again."""
        names = {item.group for item in items} - {""}
        known = self._groups(() if self.is_remote else names)
        return {
            name: product_title([*known.get(name, ()), *(v for v in items if v.group == name)])
            for name in names
        }

    def _scan(
        self, read: ReadBatch, filters: ProductFilter, start: _Position, limit: int
    ) -> tuple[list[list[ListedProduct]], _Position | None, bool]:
        """Return each product's matches, the next page's start, and whether they are only near."""
        found: dict[str, list[ListedProduct]] = {}
        position, listed, near = start, set(start.listed), False
        deadline = time.monotonic() + MAX_SECONDS
        for _ in range(MAX_BATCHES):
            try:
                batch = read(position.batch, BATCH_SIZE)
            except StoreUnavailable:
                if not found:
                    raise
                break  # The next page starts with this batch.
            if found and batch.near != near:
                break
            near = batch.near
            for index, item in enumerate(
                self._grouped(batch.products[position.skip :]), position.skip
            ):
                product_id = _product_id(item)
                if not filters.accepts(item) or _digest(product_id) in listed:
                    continue
                if product_id not in found and len(found) == limit:
                    return list(found.values()), _Position(position.batch, index), near
                found.setdefault(product_id, []).append(item)
            if not batch.next_cursor:
                return list(found.values()), None, near
            position = _Position(batch.next_cursor)
            if time.monotonic() > deadline:
                break
        return list(found.values()), position, near

    def _grouped(self, items: Sequence[ListedProduct]) -> list[ListedProduct]:
        """If a store cannot look up its groups, each SKU is a product of its own."""
        if isinstance(self.storefront, GroupedProducts):
            return list(items)
        return [replace(item, group="") for item in items]

    def _groups(self, names: Collection[str]) -> dict[str, list[ListedProduct]]:
        groups: dict[str, list[ListedProduct]] = {}
        if (wanted := sorted(filter(None, names))) and isinstance(self.storefront, GroupedProducts):
            for item in self.less_held(self.storefront.find_variants(wanted)):
                groups.setdefault(item.group, []).append(item)
        return groups


def product_title(variants: Sequence[ListedProduct]) -> str:
    """Return the store's title, or else what names like "Tee - Red / M" or "Red tee" share."""
    first = variants[0]
    if first.group and first.group_title:
        return first.group_title
    if not first.group or (len(variants) > 1 and all(v.name == first.name for v in variants)):
        return first.name
    title, *others = (_without_options(item).split() for item in variants)
    shared = [word for word in title if all(word in other for other in others)]
    return " ".join(shared).strip(" -,/") or first.name


def _without_options(item: ListedProduct) -> str:
    name = item.name
    for separator in re.finditer(r" - |, | \(", name):
        suffix = name[separator.end() :]
        for label in sorted(item.options.values(), key=len, reverse=True):
            suffix = suffix.replace(label, "", 1)
        if not suffix.strip(" -,/)"):
            return name[: separator.start()]
    return name


def _match(found: list[ListedProduct], groups: dict[str, list[ListedProduct]]) -> Match:
    """A hidden variant is not in its group, but can be found by its SKU."""
    variants = {item.sku: item for item in (*groups.get(found[0].group, ()), *found)}
    return Match(found=found, variants=list(variants.values()))


def _product_id(item: ListedProduct) -> str:
    return GROUP_PREFIX + item.group if item.group else item.sku


def _digest(product_id: str) -> str:
    return paging.encoded(sha256(product_id.encode()).digest()[:6])
