"""ACP's flat errors, for requests that have no session to return."""

from __future__ import annotations

import re
from http import HTTPStatus
from typing import Any

import orjson
from django.http import HttpRequest, HttpResponse

from orders.api.acp.paths import json_path
from orders.api.problems import MAX_FIELD_LENGTH, response_for
from orders.api.protocols.buyer_advice import NO_TOKEN, buyer_advice
from orders.api.protocols.calls import Call
from orders.api.protocols.pay import MANDATE_REQUIRED, REPEAT_ADVICE
from orders.checkouts.offers import PriceChanged
from orders.errors import ServiceError

# Native codes that ACP names differently, with their status.
RENAMED = {
    "idempotency_key_missing": (400, "idempotency_key_required"),
    "idempotency_key_reused": (422, "idempotency_conflict"),
    "idempotency_request_in_progress": (409, "idempotency_in_flight"),
}
# In place of native messages that name native fields or routes.
PRICE_CHANGED = (
    "The store's prices have changed. Nothing was charged. Update the session with {} to get the"
    " new prices, then complete it with a new Idempotency-Key."
)
PAYMENT_REQUIRED = "A handler_id and an instrument are required, because the total is not zero."
TOKEN_PATH = re.compile(r"\$\.payment_data(\.instrument(\.credential(\.token)?)?)?")


class AcpError(ServiceError):
    """An error that only ACP has. `fields` are added to its body."""

    def __init__(
        self,
        message: str,
        *,
        code: str,
        status: int = 400,
        headers: dict[str, str] | None = None,
        **fields: Any,
    ) -> None:
        super().__init__(message)
        self.response = _response(status, code, message, headers or {}, **fields)


class InvalidField(AcpError):
    def __init__(self, path: str, reason: str, *, code: str = "invalid") -> None:
        path = path[:MAX_FIELD_LENGTH]
        super().__init__(f"{path}: {reason}", code=code, param=path)


def error_response(error: Exception, request: HttpRequest, body: Any = None) -> HttpResponse:
    """Return the response for any exception. `body` is the request's, if it was read."""
    if isinstance(error, AcpError):
        return error.response
    native = response_for(error, request)
    problem = orjson.loads(native.content)
    status, code = RENAMED.get(problem["code"], (native.status_code, problem["code"]))
    message, fields = problem["detail"], {}
    if code == "mandate_required":
        message = MANDATE_REQUIRED
    elif code == "repeated_purchase":
        message = f"{message} {REPEAT_ADVICE.format_map(problem)}"
    elif isinstance(error, PriceChanged):
        message = PRICE_CHANGED
    elif code == "invalid_request" and problem.get("errors"):
        field, reasons = next(iter(problem["errors"].items()))
        if path := json_path(field, body or {}):
            code = "invalid"
            if field == "payment":
                code, reasons = "missing", [PAYMENT_REQUIRED]
            message, fields = f"{path}: {' '.join(reasons)}", {"param": path}
    headers = {name: value for name, value in native.items() if name != "Content-Type"}
    response = _response(status, code, message, headers, **fields)
    response.error_code = problem["code"]  # type: ignore[attr-defined]
    return response


def add_buyer_advice(response: HttpResponse, call: Call, checkout_id: str) -> None:
    """Add the buyer's link to the message of a completion's error, which has no field for it."""
    error = orjson.loads(response.content)
    cause = NO_TOKEN if TOKEN_PATH.fullmatch(error.get("param", "")) else error["code"]
    if advice := buyer_advice(call.request, call.principal, checkout_id, cause=cause):
        response.content = orjson.dumps(error | {"message": f"{error['message']} {advice.message}"})


def _response(
    status: int, code: str, message: str, headers: dict[str, str], **fields: Any
) -> HttpResponse:
    kind = "invalid_request"
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        is_temporary = status == HTTPStatus.SERVICE_UNAVAILABLE
        kind = "service_unavailable" if is_temporary else "processing_error"
    return HttpResponse(
        orjson.dumps({"type": kind, "code": code, "message": message, **fields}),
        status=status,
        content_type="application/json",
        headers={"Cache-Control": "no-store", **headers},
    )
