"""Fill a guest's cart through the Store API, so that the store's own rules price it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from orders.stores.base import StoreUnavailable
from orders.stores.quotes import Cart
from orders.stores.woocommerce.addresses import address_fields
from orders.stores.woocommerce.client import STORE_API, Client
from orders.stores.woocommerce.products import Product
from orders.stores.woocommerce.responses import ApiError

BATCH_SIZE = 25
TAX_PAGE_SIZE, MAX_TAX_PAGES = 100, 5  # A shop with a rate per ZIP code has hundreds of pages.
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
        if error := _missing_tax_field(client, address):
            store_cart.errors[ADDRESS, ""] = error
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
    _run(client, store_cart, _missing_selections(store_cart, cart.shipping_option))
    return store_cart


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
    """The store resets the choice when its rates change, and never defaults to a pickup."""
    steps: list[Step] = []
    for package in store_cart.packages:
        rates = {rate["rate_id"]: rate["selected"] for rate in package["shipping_rates"]}
        wanted = chosen if chosen in rates else max(rates, key=rates.__getitem__, default="")
        if wanted and not rates[wanted]:
            steps.append((RATE, "", {"package_id": package["package_id"], "rate_id": wanted}))
    return steps


def _missing_tax_field(client: Client, address: Mapping[str, str]) -> ApiError | None:
    """Find an empty field that the store's tax rates depend on. A cart requires none."""
    labels = {"state": "state", "postcode": "postal code"}
    if not (missing := [name for name in labels if not address[name]]):
        return None
    for rate in _tax_rates(client):
        for name in missing:
            if rate["country"] == address["country"] and rate.get(name):
                message = f"Its tax depends on the {labels[name]}."
                return ApiError(code=f"missing_{name}", message=message, details={})
    return None


def _tax_rates(client: Client) -> Iterator[dict[str, Any]]:
    query = {"per_page": TAX_PAGE_SIZE, "_fields": "country,state,postcode"}
    for page in range(1, MAX_TAX_PAGES + 1):
        rates = client.get_list("taxes", {**query, "page": page})
        yield from rates
        if len(rates) < TAX_PAGE_SIZE:
            return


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
