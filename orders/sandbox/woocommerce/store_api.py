"""`wc/store/v1`: the cart. It takes no API key; a `Cart-Token` header names the visitor."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Mapping
from html import escape
from urllib.parse import parse_qsl, urlsplit

from . import addresses, attributes, coupons, products
from .cart import Cart, Pricing, new_cart
from .cart_rendering import max_quantity, render_cart
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, invalid_param, no_route, parse_query

PREFIX = "/wc/store/v1/"
MAX_BATCH = 25
MAX_CARTS = 5_000  # per shop; older ones expire
NONCE = "5a3c1e9b7d"  # visitors who are not logged in share one


class CartRequest:
    """One HTTP request. Without a known token, it starts with an empty cart."""

    def __init__(self, shop: Shop, carts: dict[str, Cart], headers: Mapping[str, str]) -> None:
        self.shop, self.headers = shop, headers
        self.token = headers.get("Cart-Token", "")
        self.has_token = self.token in carts
        if not self.has_token:
            self.token = secrets.token_urlsafe(48)
            carts[self.token] = new_cart(shop)
            if len(carts) > MAX_CARTS:
                del carts[next(iter(carts))]
        self.cart = carts[self.token]

    def serve(self, method: str, route: str, params: Params) -> Reply:
        if (method, route) == ("POST", f"{PREFIX}batch"):
            return self._batch(params)
        return self._call(method, route, params, self.headers.get("Nonce"))

    def _call(self, method: str, route: str, params: Params, nonce: str | None) -> Reply:
        name = route.removeprefix(PREFIX)
        if (method, name) != ("GET", "cart") and (method != "POST" or name not in CHANGES):
            return no_route().reply
        try:
            if method == "POST":
                self._check_nonce(nonce)
                CHANGES[name](self.shop, self.cart, params)
            reply = Reply(
                render_cart(self.shop, self.cart), 201 if name == "cart/add-item" else 200
            )
        except ApiError as error:
            reply = error.reply
        reply.headers = {"Nonce": NONCE, "Cart-Token": self.token, "Cache-Control": "no-store"}
        return reply

    def _check_nonce(self, nonce: str | None) -> None:
        if not self.has_token and not nonce:
            message = "Missing the Nonce header. This endpoint requires a valid nonce."
            raise ApiError(401, "woocommerce_rest_missing_nonce", message)
        if not self.has_token and nonce != NONCE:
            raise ApiError(403, "woocommerce_rest_invalid_nonce", "Nonce is invalid.")

    def _batch(self, params: Params) -> Reply:
        """Each request runs even if an earlier one failed. Only the outer Cart-Token counts."""
        requests = [Params(request) for request in params.records("requests")]
        if len(requests) > MAX_BATCH:
            reason = f"requests must contain at most {MAX_BATCH} items."
            raise invalid_param("requests", reason, "rest_too_many_items")
        for request in requests:
            if request.text("method", "POST") not in ("POST", "PUT", "PATCH", "DELETE"):
                raise invalid_param("requests", "A method is not allowed.", "rest_not_in_enum")
            if not request.text("path").startswith("/wc/store"):
                raise ApiError(400, "woocommerce_rest_invalid_path", "Invalid path provided.")
        responses = []
        for request in requests:
            url = urlsplit(request.text("path"))
            values = parse_query(parse_qsl(url.query)) | request.record("body")
            nonce = request.record("headers").get("Nonce")
            reply = self._call(request.text("method", "POST"), url.path, Params(values), nonce)
            responses.append({"body": reply.body, "status": reply.status, "headers": reply.headers})
        return Reply({"responses": responses}, 207, {"Nonce": NONCE})


def add_item(shop: Shop, cart: Cart, params: Params) -> None:
    """A first quantity above the product's limit is lowered without an error."""
    product, quantity = shop.get("products", params.integer("id")), params.integer("quantity", 1)
    if product is None or product["status"] == "trash":
        message = "This product cannot be added to the cart."
        raise ApiError(400, "woocommerce_rest_cart_invalid_product", message)
    _check_addable(shop, cart, product, quantity)
    key = product["id"], tuple(_choices(shop, product, params).items())
    limit, in_cart = max_quantity(shop, product), cart.quantities.get(key, 0)
    if in_cart and in_cart + quantity > limit:
        message = f"The maximum quantity that can be added to the cart is {limit}"
        raise ApiError(400, "invalid_quantity", message)
    cart.quantities[key] = min(in_cart + quantity, limit)


def _choices(shop: Shop, product: Record, params: Params) -> dict[str, str]:
    """Return the posted value of each attribute that is set to "Any". Raises ApiError."""
    if not product["parent_id"]:
        return {}
    posted = {item.get("attribute"): item.get("value") for item in params.records("variation")}
    chosen = {}
    for name, values in attributes.choices(shop, products.parent_of(shop, product)).items():
        if product["attributes"].get(name):
            continue
        key = attributes.meta_key(shop, name)
        spellings = (f"attribute_{key}", name, name.lower(), key)
        value = next((posted[spelling] for spelling in spellings if spelling in posted), None)
        allowed = {attributes.posted_value(shop, name, option): option for option in values}
        if value is None:
            message = f"Missing variation data for variable product. {name} is a required field"
            raise ApiError(400, "woocommerce_rest_missing_variation_data", message)
        if value not in allowed:
            message = f"Invalid value posted for {name}. Allowed values: {', '.join(allowed)}"
            raise ApiError(400, "woocommerce_rest_invalid_variation_data", message)
        chosen[name] = allowed[value]
    return chosen


def _check_addable(shop: Shop, cart: Cart, product: Record, quantity: int) -> None:
    name, owner = f"&quot;{product['name']}&quot;", products.stock_owner(shop, product)
    limit = products.stock_limit(shop, product)
    in_cart = sum(
        count
        for (product_id, _), count in cart.quantities.items()
        if products.stock_owner(shop, shop.account["products"][str(product_id)]) is owner
    )
    if product["type"] == "variable":
        code, message = "missing_attributes", "Missing attributes for variable product."
    elif not products.is_purchasable(shop, product):
        code, message = "product_not_purchasable", f"{name} is not available for purchase."
    elif quantity <= 0:
        code, message = "product_invalid_quantity", f"The quantity of {name} must be above 0."
    elif products.stock_status(shop, product) == "outofstock":
        code, message = "product_out_of_stock", f"{name} is out of stock."
    elif limit is not None and in_cart + quantity > limit:
        code = "product_partially_out_of_stock"
        message = f"There is not enough stock of {name} ({limit} remaining)."
    else:
        return
    raise ApiError(400, f"woocommerce_rest_{code}", message)


def update_customer(shop: Shop, cart: Cart, params: Params) -> None:
    """A field that is not sent keeps its value, such as the shop's own state."""
    customer = dict(cart.customer)
    for kind in ("billing", "shipping"):
        if (name := f"{kind}_address") in params:
            address = customer[kind] | addresses.posted(params, name, kind)
            customer[kind] = addresses.checked(name, address)
    if "shipping_address" not in params and not Pricing(shop, cart).needs_shipping:
        customer["shipping"] = {name: customer["billing"][name] for name in addresses.FIELDS}
    cart.customer = customer


def apply_coupon(shop: Shop, cart: Cart, params: Params) -> None:
    code, pricing = params.text("code").strip().lower(), Pricing(shop, cart)
    exclusive = [coupon["code"] for coupon in pricing.coupons if coupon["individual_use"]]
    try:
        coupon = pricing.validate_coupon(code)
    except coupons.InvalidCoupon as error:
        raise _coupon_error(code, str(error)) from None
    if code in cart.codes:
        raise _coupon_error(code, escape(f'Coupon code "{code}" has already been applied.'))
    if exclusive and not coupon["individual_use"]:
        raise _coupon_error(code, escape(f'"{exclusive[0]}" cannot be used with other coupons.'))
    # A coupon for individual use replaces the others without an error.
    cart.codes = [code] if coupon["individual_use"] else [*cart.codes, code]


def _coupon_error(code: str, message: str) -> ApiError:
    return ApiError(400, "woocommerce_rest_cart_coupon_error", message, coupon_code=code)


def select_shipping_rate(shop: Shop, cart: Cart, params: Params) -> None:
    """An unknown rate is no error. The response shows the default as selected."""
    if "rate_id" not in params:
        message = "Missing parameter(s): rate_id"
        raise ApiError(400, "rest_missing_callback_param", message, params=["rate_id"])
    cart.chosen_rate = params.text("rate_id")


CHANGES: dict[str, Callable[[Shop, Cart, Params], None]] = {
    "cart/add-item": add_item,
    "cart/update-customer": update_customer,
    "cart/apply-coupon": apply_coupon,
    "cart/select-shipping-rate": select_shipping_rate,
}
