"""Send GraphQL requests to one shop. Nothing is retried."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

import orjson
import requests

from orders.handlers import transport
from orders.handlers.base import Outcome, Result
from orders.handlers.http_handler import HttpHandler
from orders.handlers.shop_pay import errors
from orders.handlers.shop_pay.errors import ShopifyError, parsing

API_VERSION = "2026-10"
TOKEN_MARGIN = 300  # seconds before its expiry at which an access token is replaced
MAX_THROTTLE_DELAY = 10.0  # seconds

# Admin API tokens and their expiry by `time.monotonic`, by URL and credentials.
_access_tokens: dict[tuple[str, str], tuple[str, float]] = {}


class Client:
    """The requests of one handler call. Every method raises `ShopifyError`.

    With `omits_denied`, a forbidden field, such as protected customer data, is null.
    """

    def __init__(self, handler: HttpHandler, *, omits_denied: bool = False) -> None:
        self._handler, self._omits_denied = handler, omits_denied
        self._token_key = (handler.address, handler.credentials)
        self._cost: Any = None
        self._started_at: datetime | None = None

    def admin(self, document: str, **variables: Any) -> Any:
        """Return the value of an Admin API document's only root field."""
        headers = {"X-Shopify-Access-Token": self._access_token()}
        try:
            return self._execute(f"/admin/api/{API_VERSION}", headers, document, variables)
        except ShopifyError as error:
            if error.outcome.misconfigured:
                # The token may be revoked, or older than a change of the app's scopes.
                _access_tokens.pop(self._token_key, None)
            raise

    def storefront(self, document: str, **variables: Any) -> Any:
        """Return the value of a Storefront API document's only root field."""
        headers = {"X-Shopify-Storefront-Access-Token": self._secrets["storefront_token"]}
        return self._execute(f"/api/{API_VERSION}", headers, document, variables)

    def nodes(
        self, document: str, query: str, *, page_of: Callable[[Any], Any] = lambda root: root
    ) -> Iterator[Any]:
        """Yield the nodes of every page of an Admin API search; `page_of` finds a nested one."""
        cursor = None
        while True:
            root = self.admin(document, query=query, after=cursor)
            with parsing():
                page = page_of(root)
                nodes, has_more = [*page["nodes"]], page["pageInfo"]["hasNextPage"]
                previous, cursor = cursor, page["pageInfo"]["endCursor"]
            yield from nodes
            if has_more is False:
                return
            if cursor in (None, previous):
                raise ShopifyError(errors.UNREADABLE)
            time.sleep(throttle_delay(self._cost))

    def absence(self, message: str) -> Outcome:
        """Return the outcome of a look-up that found nothing, dated by its first request."""
        return Outcome(
            result=Result.NOT_SENT, code="absent", message=message, absent_at=self._started_at
        )

    @property
    def _secrets(self) -> Mapping[str, str]:
        if not self._handler.secrets:
            raise ShopifyError(self._handler.no_credentials)
        return self._handler.secrets

    def _access_token(self) -> str:
        if "access_token" in self._secrets:
            return self._secrets["access_token"]
        token, expires_at = _access_tokens.get(self._token_key, ("", 0.0))
        if token and time.monotonic() < expires_at:
            return token
        form = {name: self._secrets.get(name, "") for name in ("client_id", "client_secret")}
        try:
            grant = self._post(
                "/admin/oauth/access_token", data={"grant_type": "client_credentials", **form}
            )
            with parsing():
                token = grant["access_token"].strip()
                expires_at = time.monotonic() + grant["expires_in"] - TOKEN_MARGIN
        except ShopifyError as error:
            # OAuth reports a wrong secret or an uninstalled app as 400.
            is_rejected = error.outcome.code == "http_400"
            outcome = errors.outcome_of_status(401) if is_rejected else error.not_sent
            raise ShopifyError(outcome) from error
        _access_tokens[self._token_key] = token, expires_at
        return token

    def _execute(
        self, api: str, headers: dict[str, str], document: str, variables: dict[str, Any]
    ) -> Any:
        request = {"query": document, "variables": variables}
        body = self._post(f"{api}/graphql.json", headers=headers, json=request)
        with parsing():
            if body.get("errors") and not (self._omits_denied and errors.are_denials(body)):
                raise ShopifyError(errors.outcome_of_errors(body["errors"], body.get("data") or {}))
            self._cost = (body.get("extensions") or {}).get("cost")
            (value,) = body["data"].values()
        return value

    def _post(self, path: str, **options: Any) -> Any:
        try:
            response = self._handler.session.post(self._handler.address + path, **options)
        except requests.RequestException as error:
            raise ShopifyError(transport.no_response_outcome(error, "Shopify")) from error
        if response.status_code != 200:
            request_id = {"request_id": response.headers.get("X-Request-Id", "")[:100]}
            outcome = errors.outcome_of_status(response.status_code)
            raise ShopifyError(replace(outcome, response=request_id))
        if self._started_at is None and (responded_at := transport.response_date(response.headers)):
            self._started_at = responded_at - response.elapsed
        with parsing():
            return orjson.loads(response.content)


def throttle_delay(cost: Any) -> float:
    """Return the seconds until the rate limit allows another query of the same cost."""
    try:
        bucket = cost["throttleStatus"]
        missing = cost["requestedQueryCost"] - bucket["currentlyAvailable"]
        return min(max(float(missing / bucket["restoreRate"]), 0.0), MAX_THROTTLE_DELAY)
    except LookupError, TypeError, ZeroDivisionError:
        return 0.0
