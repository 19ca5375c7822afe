"""Fill a guest's cart through the Store API, so that the store's own rules price it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from orders.stores.base import StoreUnavailable
from orders.stores.quotes import Cart, CartItem
from orders.stores.woocommerce import coupons, locations
from orders.stores.woocommerce.addresses import address_fields
from orders.stores.woocommerce.client import STORE_API, Client
from orders.stores.woocommerce.products import Product, describe_choices
from orders.stores.woocommerce.responses import ApiError

BATCH_SIZE = 25
MISSING_CHOICE = "woocommerce_rest_missing_variation_data"
NO_BATCHES = ("rest_no_route", "rest_batch_not_allowed")
NOT_THE_BUYERS = (*NO_BATCHES, "rate_limit_exceeded")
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
    """The store's cart after the last successful step, and the errors of the other steps."""

    token: str
    contents: dict[str, Any]
    errors: dict[tuple[str, str], ApiError] = field(default_factory=dict)
    limits: dict[str, coupons.Limits] = field(default_factory=dict)
    lacks_address: bool = False
    lacks_state: bool = False

    def reject(self, kind: str, subject: str, reason: str) -> None:
        self.errors[kind, subject] = ApiError(code="rejected", message=reason, details={})

    def limits_of(self, code: object) -> coupons.Limits:
        return self.limits.get(coupons.code_key(code), coupons.Limits())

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
    """Return the store's cart for the buyer's choices, with any checkout validation errors."""
    store_cart = open_cart(client)
    store_cart.limits = coupons.read_limits(client, cart)
    steps = [_address_step(cart.address)] if cart.address else []
    if cart.email and cart.discount_codes:
        # A step of its own, so that an email that WordPress rejects does not lose the address.
        steps.append((EMAIL, "", {"billing_address": {"email": cart.email}}))
    steps += [_item_step(item, products[item.sku]) for item in cart.items]
    for code in cart.discount_codes:
        if reason := coupons.why_unusable(store_cart.limits_of(code), cart.email):
            store_cart.reject(COUPON, code, reason)
        else:
            steps.append((COUPON, code, {"code": code}))
    if cart.shipping_option:
        steps.append((RATE, "", {"rate_id": cart.shipping_option}))
    _run(client, store_cart, [*steps, (TOTALS, "", {})])
    if cart.address:
        _check_address(client, store_cart, cart.address, products)
    else:
        needs_shipping = store_cart.contents["needs_shipping"]
        store_cart.lacks_address = needs_shipping or locations.needs_address(
            client, products.values()
        )
    _run(client, store_cart, _missing_selections(store_cart, cart.shipping_option))
    for (kind, sku), error in store_cart.errors.items():
        if kind == ITEM and error.code == MISSING_CHOICE:
            store_cart.reject(ITEM, sku, describe_choices(client, products[sku]) or error.message)
    return store_cart


def is_pickup(rate: Mapping[str, Any]) -> bool:
    method = str(rate["method_id"])
    return method == "pickup_location" or "local_pickup" in method


def _address_step(address: Mapping[str, str]) -> Step:
    fields = address_fields(address)
    return ADDRESS, "", {"billing_address": fields, "shipping_address": fields}


def _item_step(item: CartItem, product: Product) -> Step:
    body: dict[str, Any] = {"id": product.id, "quantity": item.quantity}
    if product.selections:
        body["variation"] = [{"attribute": s.key, "value": s.value} for s in product.selections]
    return ITEM, item.sku, body


def _check_address(
    client: Client,
    store_cart: StoreCart,
    address: Mapping[str, str],
    products: Mapping[str, Product],
) -> None:
    """Send a rejected state again under the store's own code, then apply the checkout's rules."""
    error = store_cart.errors.get((ADDRESS, ""))
    reasons = (error and error.details.get("details")) or {}
    if any(reason.get("code") == "invalid_state" for reason in reasons.values()):
        state = locations.store_state(client, address["country"], address["state"])
        if state is not None:
            del store_cart.errors[ADDRESS, ""]
            _run(client, store_cart, [_address_step({**address, "state": state})])
    if (ADDRESS, "") not in store_cart.errors:
        accepted = store_cart.contents["billing_address"]
        if reason := locations.address_error(client, accepted, products.values()):
            store_cart.reject(ADDRESS, "", reason)
        elif store_cart.contents["needs_shipping"] and not accepted["state"]:
            store_cart.lacks_state = locations.needs_state(client, accepted["country"])


def _run(client: Client, store_cart: StoreCart, steps: list[Step]) -> None:
    for start in range(0, len(steps), BATCH_SIZE):
        batch = steps[start : start + BATCH_SIZE]
        responses = _send_batch(client, store_cart.token, batch)
        for (kind, subject, _), (status, body) in zip(batch, responses, strict=True):
            error = ApiError.of(body)
            if error is None:
                store_cart.contents = body
            elif status in (400, 404, 409) and error.code not in NOT_THE_BUYERS:
                store_cart.errors[kind, subject] = error
            else:
                raise StoreUnavailable(f"The store's cart returned {error.code}: {error.message}")


def _send_batch(client: Client, token: str, steps: list[Step]) -> list[tuple[int, Any]]:
    """Return each step's status and body. Some security plugins turn batches off."""
    calls = [(f"cart/{ROUTES[kind]}", body) for kind, _, body in steps]
    headers = {"Cart-Token": token}
    requests = [
        {"method": "POST", "path": f"/{STORE_API}{route}", "headers": headers, "body": body}
        for route, body in calls
    ]
    reply = client.cart("batch", token=token, body={"requests": requests}, any_error=True)
    if reply.error and reply.code not in NO_BATCHES:
        raise StoreUnavailable(client.describe(reply))
    results = [] if reply.error else [(r["status"], r["body"]) for r in reply.body["responses"]]
    if not all(body.get("code") in NO_BATCHES for _, body in results):
        return results
    replies = [client.cart(route, token=token, body=body, any_error=True) for route, body in calls]
    return [(reply.status, reply.body) for reply in replies]


def _missing_selections(store_cart: StoreCart, chosen: str) -> list[Step]:
    """The store resets the choice when its rates change. Only the buyer may choose a pickup."""
    steps: list[Step] = []
    for package in store_cart.packages:
        rates = {rate["rate_id"]: rate["selected"] for rate in package["shipping_rates"]}
        deliveries = [rate["rate_id"] for rate in package["shipping_rates"] if not is_pickup(rate)]
        wanted = chosen if chosen in rates else max(deliveries, key=rates.__getitem__, default="")
        if wanted and not rates[wanted]:
            steps.append((RATE, "", {"package_id": package["package_id"], "rate_id": wanted}))
    return steps
