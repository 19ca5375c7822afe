"""Read a response from WordPress, which may carry PHP's notices or not be the API's at all."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import islice
from typing import Any

from orders.outbound.guarded_http import Response
from orders.stores.base import StoreError, StoreUnavailable
from orders.stores.transport import MAX_ENTRIES
from orders.stores.woocommerce.values import plain_text

# PHP ends a notice with a newline or a tag.
JSON_START = re.compile(r"(?:^|>)[ \t\ufeff]*([\[{])", re.MULTILINE)
PAGE_START = re.compile(r"<(!doctype|html|body)", re.IGNORECASE)
DOCUMENT_START = re.compile(r'\[?\{"')
CACHE_HIT = re.compile(r"(hit|stale)(?!-)", re.IGNORECASE)
# A proxy may count the time that it waited for a fresh response.
MAX_AGE = 10  # seconds


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiError:
    """An error in the REST API's format. `message` is plain text in the store's language."""

    code: str
    message: str
    details: Mapping[str, Any]

    @classmethod
    def of(cls, body: object) -> ApiError | None:
        """Recognise an error by its body: after a PHP notice, its status is 200."""
        if not (isinstance(body, dict) and "code" in body and "message" in body):
            return None
        details = body["data"] if isinstance(body.get("data"), dict) else {}
        params = details.get("params")
        reasons = dict.fromkeys(map(str, params.values())) if isinstance(params, dict) else {}
        message = plain_text(" ".join(reasons) or body["message"])
        return cls(code=plain_text(body["code"], max_length=100), message=message, details=details)


@dataclass(frozen=True, slots=True, kw_only=True)
class Reply:
    """A response and its JSON. `body` is None if it has none."""

    status: int
    headers: Mapping[str, str]
    body: Any
    error: ApiError | None

    @classmethod
    def of(cls, response: Response) -> Reply:
        body = find_json(response.body)
        return cls(
            status=response.status, headers=response.headers, body=body, error=ApiError.of(body)
        )

    @property
    def is_ok(self) -> bool:
        return 200 <= self.status < 300 and self.body is not None and self.error is None

    @property
    def code(self) -> str:
        return self.error.code if self.error else ""

    @property
    def is_cached(self) -> bool:
        age = self.headers.get("Age", "")
        return (age.isdecimal() and int(age) > MAX_AGE) or any(
            "cache" in name.lower() and CACHE_HIT.match(value)
            for name, value in self.headers.items()
        )

    def describe(self) -> str:
        """Return an error message for the merchant."""
        if self.code == "rest_no_route":
            return "The site has no WooCommerce API at this URL. Check that WooCommerce is active."
        if self.error:
            return f"WooCommerce returned {self.error.code}: {self.error.message}"
        if 300 <= self.status < 400:
            target = re.split(r"/wp-json|[?#]", self.headers.get("Location", ""))[0]
            return (
                f"The store redirects to {plain_text(target, max_length=200) or 'another URL'}."
                " Use the Site Address from WordPress's general settings as the store's URL."
            )
        if self.status in (200, 404):
            return (
                f"The store returned a web page or unreadable JSON (HTTP {self.status}). Check the"
                " URL, and that Settings > Permalinks in WordPress is not set to Plain."
            )
        if self.status in (401, 403, 405, 406):
            return (
                f"The store's web server blocked the request (HTTP {self.status}). Allow Sarvex's"
                " GET, POST and PUT requests to /wp-json/wc/ in its firewall."
            )
        return f"The store returned HTTP {self.status} without a readable result."


def find_json(content: bytes) -> Any:
    """Return the JSON object or array among any PHP notices, or None."""
    text = content.decode(errors="replace")
    for match in islice(JSON_START.finditer(text), 100):
        start = match.start(1)
        if PAGE_START.search(text, 0, start):
            break
        try:
            value, end = json.JSONDecoder().raw_decode(text, start)
        except ValueError, RecursionError:
            if DOCUMENT_START.match(text, start):
                break  # A part of a truncated document must not be parsed as complete.
            continue
        if text[end : end + 1] in ("", "\r", "\n", "<") or text[end:].isspace():
            return value
    return None


def check_length(entries: object, noun: str) -> None:
    """Raise `StoreUnavailable` for a list or an id that is too long to read."""
    if isinstance(entries, list | str) and len(entries) > MAX_ENTRIES:
        raise StoreUnavailable(f"The store's response has more than {MAX_ENTRIES:,} {noun}.")


@contextmanager
def expected_shape(error: type[StoreError] = StoreUnavailable) -> Iterator[None]:
    """Raise `error` if the block fails on a missing or malformed field."""
    try:
        yield
    except (LookupError, TypeError, ValueError, AttributeError, ArithmeticError) as cause:
        raise error("The store's response is not in WooCommerce's format.") from cause
