"""Routes a request to `wc/v3` or the Store API."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field

from ..messages import Request
from . import (
    customers_api,
    fulfillments_api,
    notes_api,
    orders_api,
    products_api,
    refunds_api,
    settings_api,
    store_api,
)
from .authentication import authenticate
from .cart import Cart
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, no_route, select_fields

ROUTES: list[tuple[str, str, Callable[..., Reply]]] = [
    ("GET", "orders", orders_api.list_orders),
    ("POST", "orders", orders_api.create_order),
    ("GET", r"orders/(\d+)", orders_api.show_order),
    ("POST PUT PATCH", r"orders/(\d+)", orders_api.update_order),
    ("DELETE", r"orders/(\d+)", orders_api.delete_order),
    ("GET", r"orders/(\d+)/refunds", refunds_api.list_refunds),
    ("POST", r"orders/(\d+)/refunds", refunds_api.create_refund),
    ("GET", r"orders/(\d+)/refunds/(\d+)", refunds_api.show_refund),
    ("DELETE", r"orders/(\d+)/refunds/(\d+)", refunds_api.delete_refund),
    ("GET", r"orders/(\d+)/fulfillments", fulfillments_api.list_fulfillments),
    ("GET", r"orders/(\d+)/notes", notes_api.list_notes),
    ("POST", r"orders/(\d+)/notes", notes_api.create_note),
    ("DELETE", r"orders/(\d+)/notes/(\d+)", notes_api.delete_note),
    ("GET", "products/(categories|brands|tags)", products_api.list_taxonomy),
    ("GET", "products", products_api.list_products),
    ("GET", r"products/(\d+)", products_api.show_product),
    ("GET", r"products/(\d+)/variations", products_api.list_variations),
    ("PUT", r"products/(\d+)", products_api.update_stock),
    ("PUT", r"products/\d+/variations/(\d+)", products_api.update_stock),
    ("GET", "variations", products_api.list_variations),
    ("GET", r"settings/(\w+)", settings_api.list_settings),
    ("GET", r"settings/(\w+)/(\w+)", settings_api.show_setting),
    ("GET", "data/currencies/current", settings_api.show_currency),
    ("GET", "data/countries/([A-Za-z]{2})", settings_api.show_country),
    ("GET", r"products/attributes/(\d+)/terms", settings_api.list_terms),
    ("GET", "orders/statuses", settings_api.list_statuses),
    ("GET", "customers", customers_api.list_customers),
    ("GET", "coupons", settings_api.list_coupons),
    ("GET", "taxes", settings_api.list_tax_rates),
    ("GET", "taxes/classes", settings_api.list_tax_classes),
]
FORBIDDEN = {
    "GET": ("view", "list resources"),
    "POST": ("create", "create resources"),
    "PUT": ("edit", "edit this resource"),
    "PATCH": ("edit", "edit this resource"),
    "DELETE": ("delete", "delete this resource"),
}


@dataclass(slots=True)
class Sessions:
    """A shop's short-lived state. It is not journalled, so reading writes nothing to disk."""

    nonces: dict[str, int] = field(default_factory=dict)
    carts: dict[str, Cart] = field(default_factory=dict)


def serve(shop: Shop, sessions: Sessions, request: Request, route: str, query: Record) -> Reply:
    """Raises: ApiError."""
    if route.startswith(store_api.PREFIX):
        params = _params(request, query)
        cart_request = store_api.CartRequest(shop, sessions.carts, request.headers)
        reply = cart_request.serve(request.method, route, params)
    else:
        has_key = authenticate(shop, request, query, sessions.nonces)
        view, arguments = _match(request.method, route)
        params = _params(request, query)
        if not has_key:
            action, text = FORBIDDEN[request.method]
            denial = "cannot" if action == "view" else "are not allowed to"
            raise ApiError(401, f"woocommerce_rest_cannot_{action}", f"Sorry, you {denial} {text}.")
        reply = view(shop, params, *arguments)
    if reply.status < 400:
        reply.body = select_fields(reply.body, params.strings("_fields"))
    return reply


def _match(method: str, route: str) -> tuple[Callable[..., Reply], list[int | str]]:
    if (method, route) == ("GET", "/wc-admin/options"):
        return settings_api.show_options, []
    if (method, route) == ("GET", "/wc-analytics/data/countries/locales"):
        return settings_api.list_locales, []
    for methods, pattern, view in ROUTES:
        if method in methods.split() and (match := re.fullmatch(f"/wc/v3/{pattern}", route)):
            return view, [int(part) if part.isdecimal() else part for part in match.groups()]
    raise no_route()


def _params(request: Request, query: Record) -> Params:
    """A body that is not declared as JSON is ignored, so a POST then makes an empty order."""
    if "json" not in request.headers.get("Content-Type", ""):
        return Params(query)
    body = request.json()
    if body is None:
        raise ApiError(400, "rest_invalid_json", "Invalid JSON body passed.")
    return Params(query | body)
