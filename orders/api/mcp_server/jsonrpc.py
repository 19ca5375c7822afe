"""JSON-RPC 2.0 messages and errors."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

import orjson
from django.http import HttpRequest

from orders.api.problems import response_for

PARSE_ERROR = -32700
INVALID_REQUEST = -32600
METHOD_NOT_FOUND = -32601
INVALID_PARAMS = -32602
INTERNAL_ERROR = -32603
SERVER_ERROR = -32000

CODES = {
    "malformed_json": PARSE_ERROR,
    "invalid_request": INVALID_REQUEST,
    "payload_too_large": INVALID_REQUEST,
    "unsupported_media_type": INVALID_REQUEST,
    "internal_error": INTERNAL_ERROR,
}
# Sentences of the REST API's errors that tell the caller which route or header to use.
HTTP_ADVICE = re.compile(r" (?:Retry|Use a new|To accept)[^.]*(?:Idempotency-Key|POST /)[^.]*\.")


class RpcError(Exception):
    """A JSON-RPC error, with the HTTP status and headers of its response."""

    def __init__(
        self,
        code: int,
        message: str,
        *,
        status: int = 200,
        data: dict[str, Any] | None = None,
        headers: dict[str, str] | None = None,
    ) -> None:
        super().__init__(message)
        self.status, self.headers = status, headers or {}
        self.error = {"code": code, "message": message} | ({"data": data} if data else {})


@dataclass(frozen=True, slots=True)
class Request:
    """A message that expects a response."""

    id: str | int
    method: str
    params: dict[str, Any]


def read_request(message: Any) -> Request | None:
    """Return the request, or None for a notification or a response. Raises `RpcError`."""
    if not isinstance(message, dict) or message.get("jsonrpc") != "2.0":
        raise _invalid('The body must be a JSON-RPC message with "jsonrpc": "2.0".')
    method, params = message.get("method"), message.get("params")
    if method is None and ("result" in message or "error" in message):
        return None
    if not isinstance(method, str):
        raise _invalid("`method` must be a string.")
    if "id" not in message and method.startswith("notifications/"):
        return None
    if (request_id := id_of(message)) is None:
        raise _invalid("A request must have a string or an integer as its `id`.")
    if not isinstance(params, dict | None):
        raise RpcError(INVALID_PARAMS, "`params` must be an object.", status=400)
    return Request(request_id, method, params or {})


def id_of(message: Any) -> str | int | None:
    request_id = message.get("id") if isinstance(message, dict) else None
    return request_id if type(request_id) in (str, int) else None


def as_rpc_error(error: Exception, request: HttpRequest) -> RpcError:
    """Translate any exception. An unexpected one is logged, and its text is not returned."""
    if isinstance(error, RpcError):
        return error
    response = response_for(error, request)
    problem = orjson.loads(response.content)
    names = ("Retry-After", "WWW-Authenticate", "Connection")
    return RpcError(
        CODES.get(problem["code"], SERVER_ERROR),
        HTTP_ADVICE.sub("", problem["detail"]),
        status=response.status_code,
        data={"code": problem["code"], "retryable": problem["retryable"]},
        headers={name: response[name] for name in names if name in response},
    )


def _invalid(message: str) -> RpcError:
    return RpcError(INVALID_REQUEST, message, status=400)
