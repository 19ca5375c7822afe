"""Find the customer account that a new order joins."""

from __future__ import annotations

import structlog

from orders.stores.base import StoreUnavailable
from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.responses import expected_shape

log = structlog.get_logger(__name__)


def account_fields(client: Client, order: OrderSnapshot) -> dict[str, int]:
    """Return the order's `customer_id`, or {} for a guest order, as after a failed look-up."""
    if not order.is_email_verified:
        return {}
    email = order.buyer["email"].lower()
    query = {"email": email, "role": "all", "_fields": "id,email"}
    try:
        with expected_shape():
            for user in client.get_list("customers", query):
                # The store's search ignores accents, and takes a leading * for a wildcard.
                if user["email"].lower() == email:
                    return {"customer_id": int(user["id"])}
    except StoreUnavailable as error:
        log.warning("store_account_not_read", order=order.order_id, error=str(error))
    return {}
