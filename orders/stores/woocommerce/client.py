"""Authenticated requests to WooCommerce, and the classification of their failures."""

from __future__ import annotations

import json
import re
import secrets
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Concatenate, ParamSpec, TypeVar

from orders.stores import transport
from orders.stores.base import StoreError, StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.cache import StoreCache
from orders.stores.prefetch import Prefetcher
from orders.stores.woocommerce import oauth
from orders.stores.woocommerce.responses import ApiError, Reply, check_length

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")

REST, STORE_API, ADMIN_API = "wc/v3/", "wc/store/v1/", "wc-admin/"
ANALYTICS_API = "wc-analytics/"
SETTINGS_MAX_AGE = 60  # seconds
BASIC = "basic"
AFTER_SITE = re.compile(r"[?#]|/wp-(?:json|admin|login\.php)(?:[/?#]|$)")
API_LINK = re.compile(r'<(https?://[^>?]+/)>;\s*rel="https://api\.w\.org/"')

PLAIN_PERMALINKS = (
    "WordPress does not serve its API at /wp-json/, which WooCommerce's keys need. In Settings >"
    " Permalinks, choose any structure other than Plain."
)

BAD_CREDENTIALS = "woocommerce_rest_authentication_error"
UNKNOWN_ORDER = "woocommerce_rest_shop_order_invalid_id"
# Errors from before the request reaches a controller.
UNAUTHORISED = frozenset(
    {
        BAD_CREDENTIALS,
        "woocommerce_rest_authentication_missing_parameter",
        "woocommerce_rest_cannot_view",
        "woocommerce_rest_cannot_create",
        "woocommerce_rest_cannot_edit",
        # WordPress took the key for an application password.
        "invalid_username",
        "incorrect_password",
    }
)
# Errors that leave no order or refund. Any other may come from a plugin's hook, after the save.
REJECTIONS = frozenset(
    {
        UNKNOWN_ORDER,
        "rest_invalid_json",
        "rest_invalid_param",
        "rest_missing_callback_param",
        "order_invalid_billing_email",
        "order_invalid_currency",
        "woocommerce_api_cannot_create_order_note",
        "woocommerce_rest_cannot_create_order_refund",
        "woocommerce_rest_invalid_coupon",
        "woocommerce_rest_invalid_item_id",
        "woocommerce_rest_invalid_order_id",
        "woocommerce_rest_invalid_order_refund",
        "woocommerce_rest_invalid_product_id",
        "woocommerce_rest_order_invalid_id",
        "woocommerce_rest_required_product_reference",
    }
)


# By API root, the root to sign for where the default authentication did not work.
_known_auth: dict[str, str] = {}


class Rejected(WriteRejected):
    def __init__(self, message: str, error: ApiError) -> None:
        super().__init__(message)
        self.error = error


class Client:
    """With a `prefetcher`, it serves one search or quote, and sends each distinct read once."""

    def __init__(
        self,
        url: str,
        *,
        key: str,
        secret: str,
        cache: StoreCache | None = None,
        prefetcher: Prefetcher | None = None,
    ) -> None:
        self.cache, self._prefetcher = cache or StoreCache(), prefetcher
        site = AFTER_SITE.split(url)[0]
        self._root = f"{site.rstrip('/')}/wp-json/"
        self._key, self._secret = key, secret
        self.is_encrypted = url.lower().startswith("https:")

    def get(self, route: str, query: Mapping[str, object], *, allow: str = "") -> Reply:
        """Read from the REST API. `allow` is an error code to return instead of raising."""
        reply = self._readable(self._read(route, query), allow)
        if "per_page" in query:  # other lists can be long, such as a zone's postcodes
            check_length(reply.body, "records in one page")
        return reply

    def setting(
        self, route: str, query: Mapping[str, object], *, may_be_blocked: bool = False
    ) -> Any:
        """Return a body that may be a minute old. With `may_be_blocked`, a denial is False."""
        name = _read_name(route, query)

        def read() -> Any:
            if (body := self.cache.get(name, max_age=SETTINGS_MAX_AGE)) is None:
                reply = self._read(route, query)
                is_blocked = reply.status in (401, 403, 404) and reply.code != BAD_CREDENTIALS
                body = False if is_blocked and may_be_blocked else self._readable(reply).body
                self.cache.put({name: body})
            return body

        return self.once(f"setting {name}", read)

    def last_setting(self, route: str, query: Mapping[str, object]) -> Any:
        """Return a cached `setting` of any age, or None. It sends no request."""
        return self.cache.get(_read_name(route, query))

    def prefetch(
        self,
        read: Callable[Concatenate[Client, Arguments], object],
        /,
        *args: Arguments.args,
        **kwargs: Arguments.kwargs,
    ) -> None:
        """Start `read(client, ...)` in a thread, so that a later call finds its responses."""
        if self._prefetcher:
            self._prefetcher.start(lambda: read(self, *args, **kwargs))

    def once(self, key: str, read: Callable[[], Result]) -> Result:
        return self._prefetcher.once(key, read) if self._prefetcher else read()

    def get_list(self, route: str, query: Mapping[str, object]) -> list[dict[str, Any]]:
        return as_list(self.get(route, query))

    def get_pages(
        self, route: str, fields: str, *, size: int, max_pages: int, **params: object
    ) -> Iterator[dict[str, Any]]:
        """Yield the records of up to `max_pages` pages."""
        for page in range(1, max_pages + 1):
            query = {"page": page, "per_page": size, "_fields": fields, **params}
            records = self.get_list(route, query)
            yield from records
            if len(records) < size:
                return

    def cart(
        self, route: str, *, token: str = "", body: object = None, any_error: bool = False
    ) -> Reply:
        """Call the Store API as a guest. It changes no order, so every call counts as a read."""
        headers = {"Cart-Token": token} if token else {}
        method = "GET" if body is None else "POST"
        reply = self._send(method, STORE_API + route, _unique({}), headers, body)
        return self._readable(reply, reply.code if any_error else "")

    def write(self, method: str, route: str, query: Mapping[str, object], body: object) -> Any:
        """Change an order, and return the response's JSON.

        Raises:
            Rejected, StoreUnavailable, WriteUnconfirmed
        """
        reply = self.request(method, route, query, body, is_write=True)
        if reply.is_ok:
            return reply.body
        error = reply.error
        if error and (error.code in REJECTIONS or "new_draft_order_id" in error.details):
            raise Rejected(self.describe(reply), error)
        is_unsent = reply.code in UNAUTHORISED | {"rest_no_route"} or reply.status == 429
        kind: type[StoreError] = StoreUnavailable if is_unsent else WriteUnconfirmed
        raise kind(self.describe(reply))

    def request(
        self,
        method: str,
        route: str,
        query: Mapping[str, object],
        body: object = None,
        *,
        is_write: bool = False,
    ) -> Reply:
        """Send a request. Retry with another authentication method only if it was unauthorised.

        `route` is below `wc/v3`, unless it starts with `wc-admin/` or `wc-analytics/`.
        """
        path = route if route.startswith((ADMIN_API, ANALYTICS_API)) else REST + route
        default = BASIC if self.is_encrypted else self._root
        auth, tried, failures = _known_auth.get(self._root, default), set(), list[Reply]()
        while True:
            headers, params = self._credentials(auth, method, path, _unique(query))
            reply = self._send(method, path, params, headers, body, is_write=is_write)
            if reply.code not in UNAUTHORISED:
                if failures:
                    _known_auth[self._root] = auth
                return reply
            _known_auth.pop(self._root, None)
            tried.add(auth)
            failures.append(reply)
            untried = [root for root in self._roots(auth, failures[0], reply) if root not in tried]
            if not untried:
                return next((item for item in failures if item.code == BAD_CREDENTIALS), reply)
            auth = untried[0]

    def describe(self, reply: Reply) -> str:
        # WordPress takes the route for a page, and adds a slash to its URL.
        if reply.headers.get("Location", "").startswith(self._root):
            return PLAIN_PERMALINKS
        message = reply.describe()
        if reply.code in UNAUTHORISED:
            message += (
                " The key needs Read/Write permissions and a user who can manage orders. Over HTTP,"
                " the clocks must also agree within 15 minutes."
            )
        return message.replace(self._secret, "[secret]").replace(self._key, "[key]")

    def _read(self, route: str, query: Mapping[str, object]) -> Reply:
        return self.once(_read_name(route, query), lambda: self.request("GET", route, query))

    def _roots(self, auth: str, first: Reply, last: Reply) -> list[str]:
        """Return the API roots to try signing the request for.

        Some hosts strip the Authorization header, and OAuth also works over HTTPS. WooCommerce
        checks it against its own Site Address, with the scheme that PHP sees behind any proxy.
        """
        if auth == BASIC and last.code == BAD_CREDENTIALS:
            return []
        link = API_LINK.search(first.headers.get("Link", ""))
        root = (link[1] if link else self._root).partition("://")[2]
        if "/index.php/" not in self._root:
            root = root.replace("/index.php/", "/")  # The requested path is what counts.
        schemes = ("https", "http") if self.is_encrypted else ("http",)
        return [f"{scheme}://{root}" for scheme in schemes]

    def _credentials(
        self, auth: str, method: str, path: str, params: dict[str, str]
    ) -> tuple[dict[str, str], dict[str, str]]:
        if auth == BASIC:
            token = b64encode(f"{self._key}:{self._secret}".encode()).decode()
            return {"Authorization": f"Basic {token}"}, params
        url = auth + path
        return {}, oauth.sign(method, url, params, key=self._key, secret=self._secret)

    def _send(
        self,
        method: str,
        path: str,
        params: Mapping[str, str],
        headers: Mapping[str, str],
        body: object,
        *,
        is_write: bool = False,
    ) -> Reply:
        if self._prefetcher and self._prefetcher.is_closed:
            raise StoreUnavailable("The request is no longer needed.")
        headers = {**headers, "Cache-Control": "no-cache"}
        content = None if body is None else json.dumps(body).encode()
        if content:
            headers["Content-Type"] = "application/json"
        url = f"{self._root}{path}?{oauth.query_string(params)}"
        response = transport.send(method, url, headers=headers, body=content, is_write=is_write)
        return Reply.of(response)

    def _readable(self, reply: Reply, allow: str = "") -> Reply:
        if reply.is_cached:
            raise StoreUnavailable("A cache responded for the store. Exclude /wp-json/ from it.")
        if reply.is_ok or (allow and reply.code == allow):
            return reply
        raise StoreUnavailable(self.describe(reply))


def as_list(reply: Reply) -> list[dict[str, Any]]:
    if isinstance(reply.body, list) and all(isinstance(item, dict) for item in reply.body):
        return reply.body
    raise StoreUnavailable("The store's response is not a list.")


def _read_name(route: str, query: Mapping[str, object]) -> str:
    return f"{route} {sorted(query.items())}"


def _unique(query: Mapping[str, object]) -> dict[str, str]:
    """Add a cache-busting parameter."""
    return {name: str(value) for name, value in query.items()} | {"_sarvex": secrets.token_hex(8)}
