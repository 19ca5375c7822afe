"""The demo's HTTP client. It follows the retry rules in docs/agents/retries.md."""

from __future__ import annotations

import http.client
import json
import random
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any
from urllib.parse import urlsplit

TIMEOUT = 60.0  # seconds for one response: more than SARVEX_DUPLICATE_WAIT plus a provider call
RETRIES = 30  # about five minutes, enough for Sarvex to prove that a lost request had no effect
FIRST_BACKOFF, MAX_BACKOFF = 0.25, 8.0  # seconds


@dataclass(frozen=True)
class ApiResponse:
    """A response, with the status 0 if the connection was lost."""

    status: int
    body: bytes
    replayed: bool = False
    retry_after: int = 0  # seconds
    retries: int = 0  # before this response
    location: str = ""  # of a redirect

    @property
    def document(self) -> dict[str, Any]:
        """The body's JSON object, or an empty one."""
        try:
            document = json.loads(self.body)
        except ValueError:
            return {}
        return document if isinstance(document, dict) else {}

    @property
    def code(self) -> str:
        """The `code` of an error response, or an empty string."""
        return str(self.document.get("code", ""))

    def __str__(self) -> str:
        return f"{self.status or 'no response'}: {self.body.decode('utf-8', 'replace')[:300]}"


class DemoError(Exception):
    """A demo could not run. This does not mean that a guarantee is broken."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


def is_retryable(response: ApiResponse) -> bool:
    """Whether the request has no final result yet, and can get one without the buyer."""
    if response.status == 202:
        return not response.document.get("next_action")
    is_unavailable = response.status in (0, 429) or response.status >= 500
    return is_unavailable or response.document.get("retryable") is True


def backoff(response: ApiResponse) -> float:
    """Return the seconds to wait before the next retry."""
    delay = min(FIRST_BACKOFF * 2.0**response.retries, MAX_BACKOFF)
    return max(response.retry_after, delay) * random.uniform(1, 1.25)  # noqa: S311


def keyed_headers(key: str = "") -> dict[str, str]:
    """Return the headers of a JSON request with this idempotency key, or a new one."""
    key = key or f"demo-{secrets.token_hex(8)}"
    return {"Content-Type": "application/json", "Idempotency-Key": key}


@dataclass(frozen=True)
class Api:
    """An HTTP server and its bearer token."""

    base: str
    key: str

    def request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
    ) -> ApiResponse:
        """Send a request once, over a new connection."""
        url = urlsplit(self.base)
        connection = http.client.HTTPConnection(url.hostname or "", url.port, timeout=TIMEOUT)
        try:
            all_headers = {"Authorization": f"Bearer {self.key}", **(headers or {})}
            connection.request(method, path, body, all_headers)
            response = connection.getresponse()
            replayed = response.headers.get("Idempotent-Replayed") == "true"
            retry_after = int(response.headers.get("Retry-After", 0))
            location = response.headers.get("Location", "")
            return ApiResponse(
                response.status, response.read(), replayed, retry_after, location=location
            )
        except (OSError, http.client.HTTPException) as error:
            return ApiResponse(0, str(error).encode())
        finally:
            connection.close()

    def send(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
        *,
        retry_if: Callable[[ApiResponse], bool] = is_retryable,
    ) -> ApiResponse:
        """Repeat a request unchanged until its response is final, or the retries run out."""
        response = self.request(method, path, body, headers)
        while retry_if(response) and response.retries < RETRIES:
            time.sleep(backoff(response))
            response = replace(
                self.request(method, path, body, headers), retries=response.retries + 1
            )
        return response

    def post_with_retries(self, path: str, body: bytes, headers: dict[str, str]) -> ApiResponse:
        return self.send("POST", path, body, headers)

    def read(self, method: str, path: str, **arguments: Any) -> dict[str, Any]:
        """Send a request with retries, and return its JSON. Raises `DemoError` if it fails."""
        response = self.send(method, path, **arguments)
        if response.status not in {200, 201}:
            raise DemoError(f"{method} {self.base}{path} returned {response}", response.code)
        return response.document

    def create(self, path: str, body: dict[str, Any]) -> dict[str, Any]:
        """POST under a new idempotency key, as `read` does."""
        return self.read("POST", path, body=json.dumps(body).encode(), headers=keyed_headers())
