"""Remember the ids behind SKUs, so that a cart can be filled while its products are looked up."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass

from orders.stores.woocommerce.catalogue.products import Product, Selection
from orders.stores.woocommerce.client import Client


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownProduct:
    """A guess, since staff can move a SKU. `sku` is the store's own, as in `Product`."""

    id: int
    parent_id: int
    sku: str
    selections: tuple[Selection, ...] = ()


def cache_products(client: Client, products: Mapping[str, Product | KnownProduct]) -> None:
    client.cache.put(
        {
            f"product {sku}": [p.id, p.parent_id, p.sku, [asdict(s) for s in p.selections]]
            for sku, p in products.items()
        }
    )


def cached_products(client: Client, skus: Iterable[str]) -> dict[str, KnownProduct]:
    known = {}
    for sku in skus:
        if entry := client.cache.get(f"product {sku}"):
            product_id, parent_id, own_sku, selections = entry
            known[sku] = KnownProduct(
                id=product_id,
                parent_id=parent_id,
                sku=own_sku,
                selections=tuple(Selection(**fields) for fields in selections),
            )
    return known
