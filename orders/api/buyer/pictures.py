"""Find the pictures of a checkout's items. They are omitted if the store is slow."""

from __future__ import annotations

from contextlib import suppress

from django.db import connection

from orders.api.capacity import slow_request
from orders.api.protocols.caches import ExpiringCache
from orders.errors import ServiceError
from orders.models import CheckoutSession, Product
from orders.stores.allowance import count_store_call
from orders.stores.base import StoreUnavailable
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit

TIMEOUT = 2  # seconds, for all of a page's pictures
MAX_STORE_REQUESTS = 10

_store_pictures: ExpiringCache[tuple[int, str], str] = ExpiringCache(seconds=600)


def pictures_of(checkout: CheckoutSession) -> dict[str, str]:
    """Return image URLs by SKU."""
    merchant, skus = checkout.merchant, list(filter(None, checkout.skus))
    if merchant.store is None:
        products = Product.objects.filter(merchant=merchant, sku__in=skus)
        return dict(products.values_list("sku", "image_url"))

    def read(key: tuple[int, str]) -> str:
        count_store_call()
        _store_pictures.put(key, "")  # after a failure, the next page does not wait again
        matches = storefront_for(merchant).find_products(sku=key[1], limit=1).products
        return matches[0].image_url if matches else ""

    pictures = {}
    connection.close()
    with suppress(StoreUnavailable, ServiceError), slow_request(merchant.id), time_limit(TIMEOUT):
        for sku in skus[:MAX_STORE_REQUESTS]:
            pictures[sku] = _store_pictures.load((merchant.store.id, sku), read)
    return pictures
