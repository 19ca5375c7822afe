"""Render errors as problem+json (RFC 9457)."""

from __future__ import annotations

from itertools import islice
from typing import Any

import structlog
from django.core.exceptions import BadRequest, PermissionDenied, SuspiciousOperation
from django.db import InterfaceError, OperationalError
from django.http import Http404, HttpRequest, HttpResponse, UnreadablePostError
from django.http.multipartparser import MultiPartParserError
from rest_framework import exceptions
from rest_framework.request import Request

from orders.errors import ERROR_TYPES, PROBLEM_TYPE, Invalid, ServiceError, problem

log = structlog.get_logger(__name__)

# An error must not grow with its request: it goes into logs and into a model's context.
MAX_ERRORS, MAX_FIELD_LENGTH = 20, 100

CODE_OF_STATUS = {
    400: "invalid_request",
    401: "unauthenticated",
    403: "forbidden",
    404: "not_found",
    405: "method_not_allowed",
    413: "payload_too_large",
    415: "unsupported_media_type",
    429: "rate_limited",
}


def django_request(request: Request) -> HttpRequest:
    """Return the request that the middleware sees. DRF's wrapper forwards reads, but not writes."""
    return request._request  # noqa: SLF001


def request_id_of(request: HttpRequest) -> str:
    """Return the request id that the outermost middleware has set."""
    return getattr(request, "request_id", "")


def problem_response(error: Exception, context: dict[str, Any]) -> HttpResponse:
    """The exception handler for Django REST framework."""
    return response_for(error, django_request(context["request"]))


def response_for(error: Exception, request: HttpRequest) -> HttpResponse:
    """Return an error's problem document. An unexpected error is logged and becomes a 500."""
    if isinstance(error, ServiceError):
        body = error.body(request_id_of(request))
        return _response(error.code, body, error.headers())
    if isinstance(error, OperationalError | InterfaceError):
        log.error("database_unavailable", error=type(error).__name__)
        return response_for_code(
            "service_unavailable",
            # A COMMIT may have succeeded although its acknowledgement was lost.
            "The database did not respond, so it is not known whether this request took effect."
            " Retry the request with the same Idempotency-Key.",
            request,
        )
    if isinstance(error, Http404):
        return response_for_code("not_found", "The requested resource does not exist.", request)
    if isinstance(error, PermissionDenied):
        return response_for_code(
            "forbidden", "You do not have permission to make this request.", request
        )
    if isinstance(
        error, BadRequest | MultiPartParserError | SuspiciousOperation | UnreadablePostError
    ):
        return response_for_code("invalid_request", "The request is malformed.", request)
    if isinstance(error, exceptions.APIException):
        return _drf_error_response(error, request)
    log.error("request_failed", exc_info=error)
    return response_for_code(
        "internal_error",
        "An internal error occurred. Retry the request with the same Idempotency-Key.",
        request,
    )


def response_for_code(code: str, detail: str, request: HttpRequest, **fields: Any) -> HttpResponse:
    """Return a problem document of one of the codes in `orders.errors`."""
    kind = ERROR_TYPES[code]
    body = problem(code, detail, request_id=request_id_of(request), **fields)
    headers = {"Retry-After": str(kind.retry_after)} if kind.retry_after else {}
    return _response(code, body, headers)


def _drf_error_response(error: exceptions.APIException, request: HttpRequest) -> HttpResponse:
    code = CODE_OF_STATUS.get(error.status_code, "invalid_request")
    if isinstance(error, exceptions.ValidationError):
        return response_for(invalid_fields(flat_errors(error.detail)), request)
    response = response_for_code(code, str(error.detail), request)
    if wait := getattr(error, "wait", None):  # set by a throttle class
        response.headers["Retry-After"] = str(wait)
    return response


def invalid_fields(invalid: dict[str, list[str]], advice: str = "") -> Invalid:
    """Return an error whose detail names the fields, because clients often show nothing else."""
    errors = {name[:MAX_FIELD_LENGTH]: invalid[name] for name in islice(invalid, MAX_ERRORS)}
    sentences = [f"{name}: {' '.join(messages)}" for name, messages in errors.items()]
    if len(invalid) > MAX_ERRORS:
        sentences[1:] = [f"{len(invalid)} fields are invalid. See `errors` for the first of them."]
    return Invalid(" ".join([*sentences, advice]).strip(), errors=errors)


def flat_errors(detail: Any, path: str = "") -> dict[str, list[str]]:
    """Flatten nested validation errors into messages by dotted field path."""
    if isinstance(detail, dict):
        errors: dict[str, list[str]] = {}
        for name, inner in detail.items():
            inner_path = path if name == "non_field_errors" else f"{path}.{name}".lstrip(".")
            errors.update(flat_errors(inner, inner_path))
        return errors
    if isinstance(detail, list) and any(isinstance(element, dict | list) for element in detail):
        errors = {}
        for index, inner in enumerate(detail):
            if inner:
                errors.update(flat_errors(inner, f"{path}[{index}]"))
        return errors
    messages = detail if isinstance(detail, list) else [detail]
    return {path or "body": [str(message) for message in messages]}


def _response(code: str, body: bytes, headers: dict[str, str]) -> HttpResponse:
    response = HttpResponse(
        body,
        status=ERROR_TYPES[code].status,
        content_type=PROBLEM_TYPE,
        headers={"Cache-Control": "no-store", **headers},
    )
    response.error_code = code  # type: ignore[attr-defined]
    return response
