"""Fill a guest's cart through the Store API, so that the store's own rules price it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from orders.stores.base import StoreUnavailable
from orders.stores.quotes import Cart
from orders.stores.woocommerce.addresses import address_fields
from orders.stores.woocommerce.client import STORE_API, Client
from orders.stores.woocommerce.products import Product
from orders.stores.woocommerce.responses import ApiError

BATCH_SIZE = 25
ADDRESS, EMAIL, ITEM, COUPON, RATE, TOTALS = "address", "email", "item", "coupon", "rate", "totals"
ROUTES = {
    ADDRESS: "update-customer",
    EMAIL: "update-customer",
    ITEM: "add-item",
    COUPON: "apply-coupon",
    RATE: "select-shipping-rate",
    # The other routes leave the recalculation to hooks, which a plugin can remove.
    TOTALS: "update-customer",
}

# The kind of step, the SKU or code that it is for, and its request body.
Step = tuple[str, str, dict[str, Any]]


@dataclass(slots=True, kw_only=True)
class StoreCart:
    """The store's cart after the last step that worked, and the errors of the other steps."""

    token: str
    contents: dict[str, Any]
    errors: dict[tuple[str, str], ApiError] = field(default_factory=dict)

    @property
    def packages(self) -> list[dict[str, Any]]:
        return list(self.contents["shipping_rates"]) if self.contents["needs_shipping"] else []


def open_cart(client: Client) -> StoreCart:
    reply = client.cart("cart")
    token = reply.headers.get("Cart-Token")
    if not token or reply.body["items"]:
        raise StoreUnavailable(
            "The store did not open a new cart. A cache, a proxy or a PHP notice may be removing"
            " or reusing its Cart-Token header."
        )
    return StoreCart(token=token, contents=reply.body)


def fill(client: Client, cart: Cart, products: Mapping[str, Product]) -> StoreCart:
    """Return the store's cart for the buyer's choices, usually after two requests."""
    store_cart = open_cart(client)
    spent = _spent_coupons(client, cart)
    store_cart.errors.update({(COUPON, code): error for code, error in spent.items()})
    steps: list[Step] = []
    if cart.address:
        address = address_fields(cart.address)
        steps.append((ADDRESS, "", {"billing_address": address, "shipping_address": address}))
    if cart.email and cart.discount_codes:
        # A step of its own, so that an email that WordPress rejects does not lose the address.
        steps.append((EMAIL, "", {"billing_address": {"email": cart.email}}))
    steps += [
        (ITEM, item.sku, {"id": products[item.sku].id, "quantity": item.quantity})
        for item in cart.items
    ]
    steps += [(COUPON, code, {"code": code}) for code in cart.discount_codes if code not in spent]
    if cart.shipping_option:
        steps.append((RATE, "", {"rate_id": cart.shipping_option}))
    _run(client, store_cart, [*steps, (TOTALS, "", {})])
    # The store does not choose a pickup location by itself.
    _run(client, store_cart, _default_rates(store_cart))
    return store_cart


def _run(client: Client, store_cart: StoreCart, steps: list[Step]) -> None:
    for start in range(0, len(steps), BATCH_SIZE):
        batch = steps[start : start + BATCH_SIZE]
        requests = [
            {
                "method": "POST",
                "path": f"/{STORE_API}cart/{ROUTES[kind]}",
                "headers": {"Cart-Token": store_cart.token},
                "body": body,
            }
            for kind, _, body in batch
        ]
        reply = client.cart("batch", token=store_cart.token, body={"requests": requests})
        for (kind, subject, _), response in zip(batch, reply.body["responses"], strict=True):
            error = ApiError.of(response["body"])
            if error is None:
                store_cart.contents = response["body"]
            elif response["status"] in (400, 404, 409) and error.code != "rest_no_route":
                store_cart.errors[kind, subject] = error
            else:
                raise StoreUnavailable(f"The store's cart returned {error.code}: {error.message}")


def _default_rates(store_cart: StoreCart) -> list[Step]:
    return [
        (RATE, "", {"package_id": package["package_id"], "rate_id": rates[0]["rate_id"]})
        for package in store_cart.packages
        if (rates := package["shipping_rates"]) and not any(rate["selected"] for rate in rates)
    ]


def _spent_coupons(client: Client, cart: Cart) -> dict[str, ApiError]:
    """Check each coupon's limit per customer, which a guest's cart leaves to the checkout page."""
    spent = {}
    for code in cart.discount_codes:
        query = {"code": code, "_fields": "code,usage_limit_per_user,used_by"}
        for coupon in client.get_list("coupons", query):
            limit = coupon["usage_limit_per_user"]
            if not limit or coupon["code"].casefold() != code.casefold():
                continue
            uses = [str(user).casefold() for user in coupon["used_by"]].count(cart.email.casefold())
            if not cart.email or uses >= limit:
                reason = (
                    "The buyer has used it up." if cart.email else "It needs the buyer's email."
                )
                spent[code] = ApiError(code="usage_limit_per_user", message=reason, details={})
    return spent
