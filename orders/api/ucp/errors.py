"""UCP's protocol errors: the call itself is wrong or cannot be served, so it has no checkout."""

from __future__ import annotations

from typing import Any

import orjson
from django.http import HttpRequest

from orders.api.problems import response_for

# Native codes for which UCP prescribes another status or name.
TRANSLATIONS = {
    "signature_key_unknown": (401, "key_not_found"),
    "signature_algorithm_unsupported": (400, "algorithm_unsupported"),
    "signature_incomplete": (401, "signature_invalid"),
    "signature_expired": (401, "signature_invalid"),
    "signature_digest_mismatch": (400, "digest_mismatch"),
    # A 409 would tell the platform to take a new key.
    "idempotency_request_in_progress": (503, "request_in_progress"),
    "payment_handler_misconfigured": (503, "payment_handler_misconfigured"),
}
HEADERS = ("Retry-After", "WWW-Authenticate", "Connection")


class ProtocolError(Exception):
    """`path` is the JSONPath of the field at fault, if there is one."""

    def __init__(
        self,
        status: int,
        code: str,
        content: str,
        *,
        path: str = "",
        headers: dict[str, str] | None = None,
    ) -> None:
        super().__init__(content)
        self.status, self.code, self.content, self.path = status, code, content, path
        self.headers = headers or {}

    def document(self) -> dict[str, Any]:
        document = {"code": self.code, "content": self.content}
        return document | {"path": self.path} if self.path else document


def invalid_field(path: str, problem: str) -> ProtocolError:
    return ProtocolError(400, "invalid_request", f"{path}: {problem}", path=path)


def protocol_error(error: Exception, request: HttpRequest) -> ProtocolError:
    """Translate any exception. An unexpected one is logged and becomes a 500."""
    if isinstance(error, ProtocolError):
        return error
    response = response_for(error, request)
    problem = orjson.loads(response.content)
    status, code = TRANSLATIONS.get(problem["code"], (response.status_code, problem["code"]))
    headers = {name: response[name] for name in HEADERS if name in response}
    return ProtocolError(status, code, problem["detail"], headers=headers)
