"""Send one signed action to a store, and classify the response."""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Any, TypeVar
from uuid import uuid4

import orjson
from django.utils import timezone
from standardwebhooks import Webhook

from orders.outbound.guarded_http import Response
from orders.stores import transport
from orders.stores.base import StoreError, StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.http.fields import Fields, Malformed

T = TypeVar("T")
SECRET = re.compile(r"(?:whsec_)?((?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2,3})?)={0,2}")
MIN_SECRET_BYTES = 24  # the minimum of Standard Webhooks


class ReadRejected(StoreUnavailable):
    """The store responded to a read with the contract's error object."""

    def __init__(self, message: str, error: Fields) -> None:
        super().__init__(message)
        self.error = error
        self.code = error.text("code", max_length=64)


def signing_key(secret: str) -> bytes:
    """Decode a secret strictly: libraries disagree on what other characters mean."""
    match = SECRET.fullmatch(secret)
    key = b64decode(f"{match[1]}==") if match else b""
    if len(key) < MIN_SECRET_BYTES:
        raise StoreUnavailable(
            f"The secret must be whsec_ followed by at least {MIN_SECRET_BYTES} bytes in base64."
            " Generate one with: echo whsec_$(openssl rand -base64 32)"
        )
    return key


class Client:
    """Every action is a POST to one URL, so the signed body identifies the whole request."""

    def __init__(self, *, merchant_id: str, url: str, key: bytes) -> None:
        self._merchant_id = merchant_id
        self._url = url
        self._signer = Webhook(key)

    def call(
        self,
        action: str,
        parameters: Mapping[str, Any],
        parse: Callable[[Fields], T],
        *,
        idempotency_key: str = "",
    ) -> T:
        """Return the parsed response. An action with an `idempotency_key` is a write.

        Raises:
            StoreUnavailable, WriteUnconfirmed, WriteRejected
        """
        is_write = bool(idempotency_key)
        response = self._send(action, parameters, idempotency_key)
        if response.status not in (200, 201):
            raise _failure(action, response, is_write=is_write)
        try:
            return parse(_body(response))
        except Malformed as error:
            kind = WriteUnconfirmed if is_write else StoreUnavailable
            raise kind(f"The store's response to {action} is invalid: {error}.") from error

    def _send(self, action: str, parameters: Mapping[str, Any], idempotency_key: str) -> Response:
        message_id, now = f"msg_{uuid4().hex}", timezone.now()
        document = {"action": action, "merchant_id": self._merchant_id}
        headers = {"Content-Type": "application/json"}
        if idempotency_key:
            document["idempotency_key"] = headers["Idempotency-Key"] = idempotency_key
        body = orjson.dumps({**document, **parameters})
        headers |= {
            "webhook-id": message_id,
            "webhook-timestamp": str(int(now.timestamp())),
            "webhook-signature": self._signer.sign(message_id, now, body.decode()),
        }
        return transport.send(
            "POST", self._url, headers=headers, body=body, is_write=bool(idempotency_key)
        )


def _body(response: Response) -> Fields:
    try:
        return Fields(orjson.loads(response.body.removeprefix(b"\xef\xbb\xbf")))
    except orjson.JSONDecodeError:
        raise Malformed("the body must be JSON in UTF-8") from None


def _failure(action: str, response: Response, *, is_write: bool) -> StoreError:
    """Only the contract's error object proves a rejection: a proxy can send any status."""
    summary = f"The store responded to {action} with HTTP {response.status}."
    if response.status in (401, 403):
        return StoreUnavailable(f"{summary} Check its secret and its clock.")
    unknown = WriteUnconfirmed if is_write else StoreUnavailable
    if 300 <= response.status < 400:
        return unknown(f"{summary} Sarvex does not follow redirects: use the final URL.")
    try:
        error = _body(response).nested("error")
        code = error.text("code", max_length=64)
        reason = error.text("message", max_length=300, required=False) or code
    except Malformed:
        return unknown(summary)
    if response.status not in (400, 422):
        return unknown(f"{summary} {reason}")
    message = f"The store rejected {action}: {reason}"
    return WriteRejected(message) if is_write else ReadRejected(message, error)
