"""Authenticated requests to PayPal, each sent once."""

from __future__ import annotations

import time
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import orjson
import requests
import structlog

from orders.handlers import transport
from orders.handlers.base import Outcome
from orders.handlers.history import EventHistory
from orders.handlers.paypal import errors
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import text

log = structlog.get_logger(__name__)

TOKEN_MARGIN = 300  # seconds before its expiry at which an access token is replaced
# Access tokens and their expiry by `time.time`, for each URL and digest of credentials.
_tokens: dict[tuple[str, str], tuple[str, float]] = {}

RawResponse = tuple[int, str, Mapping[str, str]]


@dataclass(frozen=True, slots=True)
class Response:
    """A 2xx response."""

    status: int
    body: dict[str, Any]
    date: datetime | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Client:
    """One merchant's access to PayPal. Every failure raises `PayPalError`."""

    url: str
    secrets: Mapping[str, str]
    digest: str
    no_credentials: Outcome
    history: EventHistory | None = None

    @property
    def merchant_id(self) -> str:
        """PayPal's id of the merchant's account."""
        return self.secrets.get("merchant_id", "")

    def now(self) -> datetime | None:
        """Return PayPal's time, if a recent response gave it."""
        return transport.clock_at(self.url).now()

    def call(self, method: str, **options: Any) -> Response:
        """Call an SDK method that moves no money."""
        return self._with_token(lambda token: self._sdk(method, options, token))

    def get(self, path: str, /, **query: str) -> Response:
        """Read from an API that the SDK lacks."""

        def send(token: str) -> RawResponse:
            response = transport.session_at(self.url).get(
                self.url + path, params=query, headers={"Authorization": f"Bearer {token}"}
            )
            return response.status_code, response.text, response.headers

        return self._with_token(send)

    def move_money(self, method: str, key: str, **options: Any) -> Response:
        """Call an SDK method under an idempotency key, and never repeat it."""
        options |= {"paypal_request_id": key, "prefer": "return=representation"}
        return self._send(lambda token: self._sdk(method, options, token), self._token())

    def post_money(self, path: str, key: str, body: Mapping[str, Any]) -> Response:
        """Send a money request to an API that the SDK lacks, and never repeat it."""

        def send(token: str) -> RawResponse:
            headers = {"Authorization": f"Bearer {token}"}
            if key:
                headers["PayPal-Request-Id"] = key
            response = transport.session_at(self.url).post(
                self.url + path, json=body, headers=headers
            )
            return response.status_code, response.text, response.headers

        return self._send(send, self._token())

    def authenticate(self) -> str:
        """Request a new access token. An error with status 401 means rejected credentials."""
        if not self.secrets:
            raise PayPalError(self.no_credentials)
        pair = f"{self.secrets['client_id']}:{self.secrets['client_secret']}"
        options = {"authorization": f"Basic {b64encode(pair.encode()).decode()}"}
        try:
            body = self._send(
                lambda token: self._sdk("o_auth_authorization.request_token", options, token), ""
            ).body
        except PayPalError as error:
            if error.status == requests.codes.unauthorized:
                raise PayPalError(errors.CREDENTIALS_REJECTED, status=error.status) from error
            raise PayPalError(errors.not_sent(error)) from error
        token, seconds = text(body, "access_token"), body.get("expires_in")
        if not token or not isinstance(seconds, int):
            raise PayPalError(errors.not_sent(errors.unreadable()))
        _tokens[self.url, self.digest] = token, time.time() + seconds - TOKEN_MARGIN
        return token

    def _token(self) -> str:
        token, expires_at = _tokens.get((self.url, self.digest), ("", 0))
        return token if time.time() < expires_at else self.authenticate()

    def _with_token(self, send: Callable[[str], RawResponse]) -> Response:
        token = self._token()
        try:
            return self._send(send, token)
        except PayPalError as error:
            if error.status != requests.codes.unauthorized:
                raise
        return self._send(send, self.authenticate())

    def _sdk(self, method: str, options: dict[str, Any], token: str) -> RawResponse:
        from orders.handlers.paypal import sdk  # slow to import

        session = transport.session_at(self.url)
        return sdk.call(method, options, session=session, url=self.url, token=token)

    def _send(self, send: Callable[[str], RawResponse], token: str) -> Response:
        try:
            status, content, headers = send(token)
        except Exception as error:
            raise PayPalError(transport.no_response_outcome(error, "PayPal")) from error
        body = None
        with suppress(orjson.JSONDecodeError):
            body = orjson.loads(content)
        if status == requests.codes.no_content:
            body = {}
        if status // 100 == 2 and isinstance(body, dict):
            return Response(status, body, transport.response_date(headers))
        if status == requests.codes.unauthorized:
            _tokens.pop((self.url, self.digest), None)
        failure = errors.from_response(status, body)
        log.info("paypal_error", **failure.outcome.response)
        raise failure
