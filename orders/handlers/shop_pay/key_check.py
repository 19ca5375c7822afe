"""Check a shop's credentials with requests that move no money."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from orders.handlers.base import CredentialsRefused, KeyCheck
from orders.handlers.shop_pay import documents
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import ShopifyError

NO_ORDER = "gid://shopify/Order/0"


def read_shop_id(client: Client) -> str:
    """Return the shop's id, or nothing if it cannot be read. Raises `CredentialsRefused`."""
    try:
        client.admin(documents.ORDER_LINK, id=NO_ORDER)
        shop = client.storefront(documents.SHOP)
    except ShopifyError as error:
        _raise_if_rejected(error)
        return ""
    return str(shop.get("id") or "") if isinstance(shop, dict) else ""


def check(client: Client) -> KeyCheck:
    """Report the permissions that the app lacks. Raises `CredentialsRefused`."""
    admin, search = client.admin, {"query": "id:0", "after": None}
    required: dict[str, Callable[[], object]] = {
        "use the Storefront API": partial(client.storefront, documents.SHOP),
        "read Shop Pay receipts": partial(admin, documents.RECEIPTS, **search),
        "read orders (read_orders)": partial(admin, documents.ORDER_LINK, id=NO_ORDER),
        "change orders (write_orders)": partial(
            admin, documents.SAVE_METADATA, id=NO_ORDER, value="{}"
        ),
    }
    optional: dict[str, Callable[[], object]] = {
        "read disputes (read_shopify_payments_disputes)": partial(
            admin, documents.DISPUTES, **search
        ),
        "read fees and bank payouts (read_shopify_payments_accounts)": partial(
            admin, documents.BALANCE, **search
        ),
    }
    problems, blocks_payments = [], False
    for purpose, probe in {**required, **optional}.items():
        try:
            probe()
        except ShopifyError as error:
            _raise_if_rejected(error)
            if not error.outcome.misconfigured:
                problems.append(f"The credentials could not be checked completely. {error}")
                break
            problems.append(f"The app cannot {purpose}. {error}")
            blocks_payments |= purpose in required
    return KeyCheck(problems=tuple(problems), blocks_payments=blocks_payments)


def _raise_if_rejected(error: ShopifyError) -> None:
    if error.outcome.code in ("http_401", "http_404"):
        raise CredentialsRefused(str(error)) from error
