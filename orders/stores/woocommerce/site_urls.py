"""Find a shop's URL from the text that a merchant typed or pasted."""

from __future__ import annotations

from contextlib import suppress
from urllib.parse import urlsplit

from urllib3.exceptions import LocationParseError
from urllib3.util import parse_url

from orders.stores import transport
from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.client import (
    AFTER_SITE,
    API_LINK,
    PLAIN_PERMALINKS,
    REST,
    UNAUTHORISED,
)
from orders.stores.woocommerce.responses import Reply


def site_url(text: str) -> str:
    """Default to HTTPS, and remove WordPress's own paths. The result is not validated."""
    url = AFTER_SITE.split(text.strip())[0]
    url = url if "://" in url else f"https://{url.lstrip('/')}"
    with suppress(LocationParseError):
        url = parse_url(url).url  # encodes an international name, and lowers the host's case
    return url.rstrip("/")


def locate(url: str, *, follow: bool) -> str:
    """Return the URL at which WooCommerce's API responds. No credentials are sent.

    With `follow`, the site may name another of its own URLs once, by a redirect or its API link.

    Raises:
        StoreUnavailable
    """
    root = f"{url}/wp-json/"
    reply = Reply.of(transport.send("GET", f"{root}{REST}orders", headers={}))
    # A security plugin may reject anonymous requests with an error of its own.
    if reply.code in UNAUTHORISED or (reply.error and reply.status in (401, 403)):
        return url
    location, links = reply.headers.get("Location", ""), reply.headers.get("Link", "")
    if location.startswith(root) or "?rest_route=" in links:
        raise StoreUnavailable(PLAIN_PERMALINKS)
    link = API_LINK.search(links)
    named = site_url(link[1] if link else location)
    if follow and named != url and is_same_site(url, named):
        return locate(named, follow=False)
    raise StoreUnavailable(reply.describe())


def is_same_site(url: str, other: str) -> bool:
    """Whether the URLs differ only in `www.` and their path."""
    try:
        origins = {(u.scheme, u.netloc.removeprefix("www.")) for u in map(urlsplit, (url, other))}
    except ValueError:
        return False
    return len(origins) == 1
