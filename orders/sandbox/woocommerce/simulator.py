"""The WooCommerce simulator. Each account is a shop, served below `/woocommerce/<account>`."""

from __future__ import annotations

from collections.abc import Mapping
from email.utils import formatdate
from typing import Any, ClassVar
from urllib.parse import urlencode
from weakref import WeakKeyDictionary
from zoneinfo import available_timezones

from ..messages import HTML
from ..simulator import (
    Account,
    Classification,
    Payment,
    Request,
    Response,
    Simulator,
    TokenRequest,
    action,
)
from . import dashboard, key_approval, routes
from .shop import OPTIONS, Shop
from .staff import StaffActions
from .wire import ApiError, Reply, parse_query

CHOICES = {
    "decimals": (0, 1, 2, 3, 4),
    "tax_based_on": ("shipping", "billing", "base"),
    "tax_display_cart": ("", "incl", "excl"),
    "allowed_countries": ("all", "all_except", "specific"),
    "ship_to_countries": ("", "all", "specific", "disabled"),
    "key_permissions": ("read", "write", "read_write"),
}


class WooCommerceSimulator(StaffActions, Simulator):
    options: ClassVar[Mapping[str, Any]] = OPTIONS

    def __init__(self, origin: str) -> None:
        super().__init__(origin)
        self._sessions: WeakKeyDictionary[Account, routes.Sessions] = WeakKeyDictionary()

    def credentials(self, account: Account) -> dict[str, Any]:
        shop = Shop(account, self.origin)
        return {
            "url": shop.url,
            "consumer_key": shop.consumer_key,
            "consumer_secret": shop.consumer_secret,
        }

    def authenticate(self, request: Request) -> str | None:
        """The path names the shop. `handle` checks the key, since the cart needs none."""
        return request.path[1:].partition("/")[0]

    def classify(self, account: Account, request: Request) -> Classification:
        if request.method == "GET":
            return Classification("read")
        return Classification("refund" if request.path.endswith("/refunds") else "other")

    def handle(self, account: Account, request: Request) -> Response:
        shop, query = Shop(account, self.origin), parse_query(request.query.items())
        path = request.path.removeprefix(f"/{account.name}").rstrip("/")
        if path in ("", "/index.php") and "rest_route" in query:
            response = self._serve(shop, request, str(query["rest_route"]), query)
        elif path.startswith("/wp-json") and shop.options["pretty_permalinks"]:
            response = self._serve(shop, request, path.removeprefix("/wp-json"), query)
        elif path.startswith("/wp-json") and not request.path.endswith("/"):
            # WordPress treats the route as a page, whose URL ends with a slash.
            location = f"{shop.url}{path}/?{urlencode(request.query)}"
            response = Response(301, b"", {"Location": location}, HTML)
        elif path in key_approval.PATHS and shop.options["pretty_permalinks"]:
            response = key_approval.serve(shop, request, path)
        elif path == "/wp-admin":
            response = dashboard.serve(shop, request)
        else:
            status, title = (404, "Not Found") if path else (200, "Shop")
            response = Response(status, f"<!DOCTYPE html><h1>{title}</h1>".encode(), {}, HTML)
        response.headers["Date"] = formatdate(shop.now, usegmt=True)
        return response

    def _serve(self, shop: Shop, request: Request, route: str, query: dict[str, Any]) -> Response:
        sessions = self._sessions.setdefault(shop.account, routes.Sessions())
        try:
            return _response(routes.serve(shop, sessions, request, route.rstrip("/"), query))
        except ApiError as error:
            return _response(error.reply)

    def error(self, request: Request, status: int) -> Response:
        message = "<p>There has been a critical error on this website.</p>"
        code = request.error_code or "internal_server_error"
        return _response(ApiError(status, code, message).reply)

    def create_token(self, account: Account, token: TokenRequest) -> str:
        raise ValueError("WooCommerce is a store, and has no payment tokens")

    def payments(self, account: Account) -> list[Payment]:
        return []

    @action
    def configure(self, account: Account, **options: Any) -> dict[str, Any]:
        for name, value in options.items():
            if name in OPTIONS and type(value) is not type(OPTIONS[name]):
                raise TypeError(f"{name} must be of type {type(OPTIONS[name]).__name__}")
            if name in CHOICES and value not in CHOICES[name]:
                raise ValueError(f"{name} must be one of {', '.join(map(str, CHOICES[name]))}")
            if name == "timezone" and value not in available_timezones():
                raise ValueError("timezone must be a name such as Europe/Berlin")
        return super().configure(account, **options)


def _response(reply: Reply) -> Response:
    headers = {"Content-Type": "application/json; charset=UTF-8", **reply.headers}
    return Response.json(reply.status, reply.body, headers)
