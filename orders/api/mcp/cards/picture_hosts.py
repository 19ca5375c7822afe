"""Find the origins of a merchant's pictures. A chat blocks any that the cards do not declare."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Any
from urllib.parse import urlsplit

from idempotency.statements import fetch_all
from orders.api.protocols.caches import ExpiringCache
from orders.api.protocols.products import product_page
from orders.core.access import Principal
from orders.errors import ServiceError
from orders.models import Merchant
from orders.stores.cache import StoreCache

MAX_ORIGINS = 50  # of each source, because hosts put the list into a URL or a header
# A space, semicolon or asterisk would change the host's content security policy.
ORIGIN = re.compile(r"https?://[a-z0-9.-]{1,253}(:[0-9]{1,5})?")
TOP_ORIGINS = """
SELECT split_part(image_url, '/', 1) || '//' || split_part(image_url, '/', 3) FROM orders_product
WHERE merchant_id = %s AND is_active AND image_url <> ''
GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT %s
"""

_store_origins: ExpiringCache[str, list[str]] = ExpiringCache(seconds=60)
# Spares most searches a request to Redis.
_recorded: ExpiringCache[tuple[str, ...], bool] = ExpiringCache(seconds=60)


def picture_origins(principal: Principal) -> list[str]:
    """Return the origins that the store is known to use, and those in recent search results."""
    origins = _store_origins.load(principal.merchant_id, lambda _: _read_origins(principal))
    return sorted({*origins, *(_searches(principal.merchant_id).get("origins") or ())})


def cache_origins(merchant_id: str, products: Iterable[dict[str, Any]]) -> None:
    """Note a search's origins, since a connected store is too slow to list in full."""
    origins = origins_of(product["image_url"] for product in products)
    if origins and not _recorded.get(key := (merchant_id, *origins)):
        _recorded.put(key, True)
        cache = _searches(merchant_id)
        known = cache.get("origins") or []
        if added := [origin for origin in origins if origin not in known]:
            cache.put({"origins": [*added, *known][:MAX_ORIGINS]})


def origins_of(urls: Iterable[str]) -> list[str]:
    origins = set()
    for prefix in {"/".join(url.split("/", 3)[:3]) for url in urls}:
        with suppress(ValueError):
            parts = urlsplit(prefix)
            host = (parts.hostname or "").encode("idna").decode()
            origins.add(f"{parts.scheme}://{host}" + (f":{parts.port}" if parts.port else ""))
    return sorted(filter(ORIGIN.fullmatch, origins))


def _searches(merchant_id: str) -> StoreCache:
    return StoreCache(merchant_id, "pictures")


def _read_origins(principal: Principal) -> list[str]:
    if Merchant.objects.filter(id=principal.merchant_id, store=None).exists():
        rows = fetch_all(TOP_ORIGINS, [principal.merchant_id, MAX_ORIGINS])
        return origins_of(url for [url] in rows)
    try:
        products = product_page(principal, {})["data"]
    except ServiceError:  # the cards also work without pictures
        return []
    cache_origins(principal.merchant_id, products)
    return origins_of(product["image_url"] for product in products)
