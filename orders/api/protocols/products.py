"""List the products of a merchant's store, whether it is built in or remote."""

from __future__ import annotations

from contextlib import ExitStack
from typing import Any

import structlog

from orders.api import capacity
from orders.api.validation.catalogue_documents import ListedProductDocument
from orders.checkouts.quoter import StoreNotReached
from orders.clock import database_now
from orders.core.access import Principal
from orders.core.paging import limit_of
from orders.models import Merchant
from orders.stores.allowance import count_store_call
from orders.stores.base import StoreUnavailable
from orders.stores.listed_stock import less_held
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit

log = structlog.get_logger(__name__)

TIMEOUT = 10  # seconds, for all the requests that one page takes


def product_page(principal: Principal, parameters: dict[str, str]) -> dict[str, Any]:
    """Return a list response. Call it outside a transaction.

    Raises:
        Invalid, StoreNotReached, ServiceUnavailable, RateLimited
    """
    limit = limit_of(parameters)
    merchant = Merchant.objects.select_related("store").get(id=principal.merchant_id)
    counted_at = database_now() if merchant.store else None
    try:
        with ExitStack() as stack:
            if merchant.store:
                count_store_call()
                stack.enter_context(capacity.slow_request(merchant.id))
                stack.enter_context(time_limit(TIMEOUT))
            page = storefront_for(merchant).find_products(
                query=parameters.get("q", ""),
                sku=parameters.get("sku", ""),
                cursor=parameters.get("cursor", ""),
                limit=limit,
            )
    except StoreUnavailable as error:
        log.warning("store_listing_failed", merchant=merchant.id, error=str(error))
        cause = "" if principal.is_agent else f" {error}"
        raise StoreNotReached(f"The merchant's store did not list its products.{cause}") from error
    return {
        "data": [
            ListedProductDocument.of(product, stock=product.stock)
            for product in less_held(merchant, page.products, counted_at=counted_at)
        ],
        "next_cursor": page.next_cursor,
    }
