"""Fill a guest's cart through the Store API, so that the store's own rules price it.

Every run has a new cart, so no two requests or buyers share one.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from orders.base.discount_codes import store_spelling
from orders.stores.base import StoreUnavailable
from orders.stores.quotes import Cart, CartItem
from orders.stores.woocommerce.addresses import address_fields
from orders.stores.woocommerce.catalogue.known_products import KnownProduct
from orders.stores.woocommerce.catalogue.products import Product, describe_choices
from orders.stores.woocommerce.client import STORE_API, Client
from orders.stores.woocommerce.pricing import checkout_fields, coupons, locations
from orders.stores.woocommerce.responses import ApiError, check_length

BATCH_SIZE = 25
NONCE = "Nonce"
NONCE_MAX_AGE = 12 * 3600  # seconds; WordPress accepts one for at least this long
MISSING_CHOICE = "woocommerce_rest_missing_variation_data"
NO_BATCHES = ("rest_no_route", "rest_batch_not_allowed")
STORE_ERROR_CODES = (*NO_BATCHES, "rate_limit_exceeded")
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
    required_fields: tuple[str, ...] = ()
    nonce: str = ""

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
    nonce = reply.headers.get(NONCE, "")
    client.cache.put({NONCE: nonce})
    return StoreCart(token=token, contents=reply.body, nonce=nonce)


def guest_nonce(client: Client) -> str:
    """Return the nonce that lets a batch open its own cart. All guests have the same one."""

    def read() -> str:
        nonce = client.cache.get(NONCE, max_age=NONCE_MAX_AGE)
        return open_cart(client).nonce if nonce is None else str(nonce)

    return client.once(NONCE, read)


def fill(client: Client, cart: Cart, products: Mapping[str, Product]) -> StoreCart:
    """Return the store's cart for the buyer's choices, with any checkout validation errors."""
    country = address_fields(cart.address or {})["country"]
    required = checkout_fields.required_fields(client, country)
    address = locations.cart_address(client, cart.address, needs_state="state" in required)
    limits = coupons.read_limits(client, cart)
    unusable = coupons.unusable_codes(cart, limits)
    codes = tuple(code for code in cart.discount_codes if code not in unusable)
    steps = steps_for(replace(cart, address=address, discount_codes=codes), products)
    store_cart = run(client, steps)
    if selections := _missing_selections(store_cart, cart.shipping_option):
        store_cart = run(client, steps + selections)
    store_cart.limits, store_cart.required_fields = limits, required
    for code, reason in unusable.items():
        store_cart.reject(COUPON, code, reason)
    if not address:
        needs_shipping = store_cart.contents["needs_shipping"]
        store_cart.lacks_address = needs_shipping or locations.needs_address(
            client, products.values()
        )
    elif (ADDRESS, "") not in store_cart.errors:
        accepted = store_cart.contents["billing_address"]
        if reason := locations.address_error(client, accepted, products.values()):
            store_cart.reject(ADDRESS, "", reason)
    for (kind, sku), error in store_cart.errors.items():
        if kind == ITEM and error.code == MISSING_CHOICE:
            store_cart.reject(ITEM, sku, describe_choices(client, products[sku]) or error.message)
    return store_cart


def steps_for(cart: Cart, products: Mapping[str, Product | KnownProduct]) -> list[Step]:
    steps = [_address_step(cart.address)] if cart.address else []
    if cart.email and cart.discount_codes:
        # A step of its own, so that an email that WordPress rejects does not lose the address.
        steps.append((EMAIL, "", {"billing_address": {"email": cart.email}}))
    steps += [_item_step(item, products[item.sku]) for item in cart.items]
    steps += [(COUPON, code, {"code": store_spelling(code)}) for code in cart.discount_codes]
    if cart.shipping_option:
        steps.append((RATE, "", {"rate_id": cart.shipping_option}))
    return [*steps, (TOTALS, "", {})]


def run(client: Client, steps: list[Step]) -> StoreCart:
    """Return a new cart after these steps."""
    return client.once(
        repr(steps), lambda: _run_with_nonce(client, steps) or _run_with_token(client, steps)
    )


def is_pickup(rate: Mapping[str, Any]) -> bool:
    method = str(rate["method_id"])
    return method == "pickup_location" or "local_pickup" in method


def _address_step(address: Mapping[str, str]) -> Step:
    fields = address_fields(address)
    return ADDRESS, "", {"billing_address": fields, "shipping_address": fields}


def _item_step(item: CartItem, product: Product | KnownProduct) -> Step:
    body: dict[str, Any] = {"id": product.id, "quantity": item.quantity}
    if product.selections:
        body["variation"] = [{"attribute": s.key, "value": s.value} for s in product.selections]
    return ITEM, item.sku, body


def _run_with_nonce(client: Client, steps: list[Step]) -> StoreCart | None:
    """Open and fill a cart in one request. Return None unless a first step shows it empty."""
    if len(steps) >= BATCH_SIZE or not (nonce := guest_nonce(client)):
        return None
    responses = _send_batch(client, [(TOTALS, "", {}), *steps], {NONCE: nonce})
    if not responses or responses[0][1].get("items") != []:
        return None
    store_cart = StoreCart(token="", contents=responses[0][1])
    _record(store_cart, steps, responses[1:])
    return store_cart


def _run_with_token(client: Client, steps: list[Step]) -> StoreCart:
    store_cart = open_cart(client)
    for start in range(0, len(steps), BATCH_SIZE):
        batch, token = steps[start : start + BATCH_SIZE], store_cart.token
        responses = _send_batch(client, batch, {"Cart-Token": token})
        _record(store_cart, batch, responses or [_send_step(client, s, token) for s in batch])
    return store_cart


def _record(store_cart: StoreCart, steps: list[Step], responses: list[tuple[int, Any]]) -> None:
    for (kind, subject, _), (status, body) in zip(steps, responses, strict=True):
        error = ApiError.of(body)
        if error is None:
            store_cart.contents = body
        elif status in (400, 404, 409) and error.code not in STORE_ERROR_CODES:
            store_cart.errors[kind, subject] = error
        else:
            raise StoreUnavailable(f"The store's cart returned {error.code}: {error.message}")
    contents = store_cart.contents
    for name in ("items", "coupons", "fees", "errors"):
        check_length(contents[name], name)
    check_length(contents["totals"].get("tax_lines"), "tax lines")
    check_length(store_cart.packages, "packages")
    for package in store_cart.packages:
        check_length(package["shipping_rates"], "shipping rates")
        for rate in package["shipping_rates"]:
            check_length(rate.get("meta_data"), "details of a shipping rate")
            check_length(rate["rate_id"], "characters in a shipping rate's id")


def _send_batch(
    client: Client, steps: list[Step], headers: dict[str, str]
) -> list[tuple[int, Any]]:
    """Return each step's status and body, or nothing if a security plugin turns batches off."""
    requests = [
        {
            "method": "POST",
            "path": f"/{STORE_API}cart/{ROUTES[kind]}",
            "headers": headers,
            "body": body,
        }
        for kind, _, body in steps
    ]
    token = headers.get("Cart-Token", "")
    reply = client.cart("batch", token=token, body={"requests": requests}, any_error=True)
    if reply.error and reply.code not in NO_BATCHES:
        raise StoreUnavailable(client.describe(reply))
    if nonce := reply.headers.get(NONCE):
        client.cache.put({NONCE: nonce})
    results = [] if reply.error else [(r["status"], r["body"]) for r in reply.body["responses"]]
    return [] if all(body.get("code") in NO_BATCHES for _, body in results) else results


def _send_step(client: Client, step: Step, token: str) -> tuple[int, Any]:
    kind, _, body = step
    reply = client.cart(f"cart/{ROUTES[kind]}", token=token, body=body, any_error=True)
    return reply.status, reply.body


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
