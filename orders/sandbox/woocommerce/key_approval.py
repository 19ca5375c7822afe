"""`wc-auth/v1`: the page on which an administrator approves an application's request for a key."""

from __future__ import annotations

import json
import ssl
from contextlib import closing
from html import escape
from http.client import HTTPException, HTTPSConnection
from urllib.parse import urlencode, urlsplit

from ..messages import HTML, Request, Response
from ..stripe.hosted_pages import PAGE
from .shop import Shop

PATHS = AUTHORIZE, GRANTED = "/wc-auth/v1/authorize", "/wc-auth/v1/access_granted"
REQUIRED = ("app_name", "user_id", "return_url", "callback_url", "scope")
TIMEOUT = 10  # seconds
CHOICE = '<p>{} asks for {} access.</p><p><a href="{}">Approve</a> <a href="{}">Deny</a></p>'


def serve(shop: Shop, request: Request, path: str) -> Response:
    query = {name: request.query.get(name, "") for name in REQUIRED}
    try:
        _validate(query)
        if path == GRANTED:
            _send_key(shop, query)
            return Response(302, headers={"Location": _return_url(query, success=1)})
    except (ValueError, OSError, HTTPException) as error:
        return _page("Access denied", f"<p>Error: {escape(str(error))}.</p>", 401)
    links = f"{shop.url}{GRANTED}?{urlencode(query)}", _return_url(query, success=0)
    content = CHOICE.format(*map(escape, (query["app_name"], query["scope"], *links)))
    return _page("Connect an application", content, 200)


def _validate(query: dict[str, str]) -> None:
    if missing := [name for name in REQUIRED if not query[name]]:
        raise ValueError(f"{missing[0]} is required")
    if query["scope"] not in ("read", "write", "read_write"):
        raise ValueError("the scope is unknown")
    if urlsplit(query["return_url"]).scheme not in ("http", "https"):
        raise ValueError("return_url must be a URL")
    if urlsplit(query["callback_url"]).scheme != "https":
        raise ValueError("callback_url must use HTTPS")


def _send_key(shop: Shop, query: dict[str, str]) -> None:
    """Block the sandbox until the application responds, like a shop with one PHP worker."""
    body = {
        "key_id": shop.next_id("api_key"),
        "user_id": query["user_id"],
        "consumer_key": shop.consumer_key,
        "consumer_secret": shop.consumer_secret,
        "key_permissions": query["scope"],
    }
    url = urlsplit(query["callback_url"])
    target = f"{url.path}?{url.query}" if url.query else url.path
    headers = {"Content-Type": "application/json;charset=UTF-8"}
    context = ssl.create_default_context(cadata=shop.options["trusted_certificate"] or None)
    with closing(HTTPSConnection(url.netloc, timeout=TIMEOUT, context=context)) as connection:
        connection.request("POST", target, json.dumps(body), headers)
        with connection.getresponse() as response:
            if response.status != 200:
                raise ValueError("the application did not accept the key")


def _return_url(query: dict[str, str], *, success: int) -> str:
    url, result = query["return_url"], {"success": success, "user_id": query["user_id"]}
    return f"{url}{'&' if '?' in url else '?'}{urlencode(result)}"


def _page(title: str, content: str, status: int) -> Response:
    page = PAGE.format(title=title, replaces="WooCommerce's approval page", content=content)
    return Response(status, page.encode(), {"Cache-Control": "no-store"}, HTML)
