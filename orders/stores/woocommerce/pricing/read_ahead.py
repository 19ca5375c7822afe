"""Start a quote's requests together, guessing from the cache where one depends on another.

A quote uses a response only if it arrives at the same request from current data. So a wrong guess
costs a request, and cannot change a price.
"""

from __future__ import annotations

from dataclasses import replace

from orders.stores.quotes import Cart
from orders.stores.woocommerce.catalogue import known_products, products
from orders.stores.woocommerce.catalogue.known_products import KnownProduct
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.pricing import carts, checkout_fields, coupons, locations


def start_quote(client: Client, cart: Cart) -> None:
    skus = [item.sku for item in cart.items]
    known = known_products.cached_products(client, skus)
    if len(known) == len(skus):
        likely = replace(cart, address=locations.likely_address(client, cart.address))
        client.prefetch(carts.run, carts.steps_for(likely, known))
    else:
        client.prefetch(carts.guest_nonce)
    client.prefetch(checkout_fields.read_locales)
    _start_derived_skus(client, {sku: entry for sku, entry in known.items() if entry.sku != sku})
    coupons.read_ahead(client, cart)
    locations.read_ahead(client, cart.address)


def _start_derived_skus(client: Client, derived: dict[str, KnownProduct]) -> None:
    if derived:
        client.prefetch(products.by_derived_sku, list(derived))
    for product in derived.values():
        if product.parent_id:
            client.prefetch(products.record_by_id, product.parent_id, products.FIELDS)
        for selection in product.selections:
            if selection.attribute_id:
                client.prefetch(products.term_slugs, selection.attribute_id)
