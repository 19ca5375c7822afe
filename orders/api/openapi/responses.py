"""The OpenAPI descriptions of success and error responses."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, NamedTuple

from drf_spectacular.utils import OpenApiExample, OpenApiResponse

from orders.api.openapi.document_schemas import page_of, reference, schema_of
from orders.api.openapi.examples import problem_example
from orders.base.json_documents import Document
from orders.errors import ERROR_TYPES, PROBLEM_TYPE, ProblemDocument

Schema = dict[str, Any]

# Groups of error codes that several routes share.
WITHOUT_API_KEY = (
    "invalid_request",
    "not_found",
    "method_not_allowed",
    "internal_error",
    "service_unavailable",
)
GLOBAL_ERRORS = (
    *WITHOUT_API_KEY,
    *(code for code, kind in ERROR_TYPES.items() if kind.status == 401),
    "forbidden",
    "rate_limited",
)
BODY_ERRORS = ("malformed_json", "payload_too_large", "unsupported_media_type")
KEY_ERRORS = (
    "idempotency_key_invalid",
    "idempotency_key_reused",
    "idempotency_request_in_progress",
)
MANDATE_ERRORS = (
    "mandate_not_yours",
    "mandate_revoked",
    "mandate_suspended",
    "mandate_expired",
    "mandate_not_started",
    "mandate_scope_mismatch",
    "mandate_limit_exceeded",
    "approval_required",
    "approval_rejected",
)


class Success(NamedTuple):
    """A 2xx response."""

    status: int
    description: str
    schema: Schema
    example: Any


def ok(description: str, document: Any, example: Any, *, status: int = 200) -> Success:
    """Describe a success response. `document` is a document class or a union of them."""
    return Success(status, description, schema_of(document), example)


def page(description: str, document: type[Document], example: Any) -> Success:
    """Describe a list's page with one row."""
    return Success(200, description, page_of(document), {"data": [example], "next_cursor": None})


def describe_responses(
    *successes: Success,
    codes: tuple[str, ...] = (),
    notes: Mapping[str, str] | None = None,
    everywhere: tuple[str, ...] = GLOBAL_ERRORS,
) -> dict[Any, OpenApiResponse]:
    """Describe a route's success responses and its errors.

    `notes` replace an error's title with a description that is specific to the route.
    """
    responses: dict[Any, OpenApiResponse] = {
        (success.status, "application/json"): OpenApiResponse(
            success.schema,
            description=success.description,
            examples=[OpenApiExample("Example", value=success.example)],
        )
        for success in successes
    }
    by_status: dict[int, list[str]] = defaultdict(list)
    for code in (*codes, *(notes or {}), *everywhere):
        if code not in by_status[ERROR_TYPES[code].status]:
            by_status[ERROR_TYPES[code].status].append(code)
    for status, error_codes in sorted(by_status.items()):
        responses[status, PROBLEM_TYPE] = OpenApiResponse(
            {**reference(ProblemDocument), CODES: error_codes},
            description="\n".join(
                _error_description(code, (notes or {}).get(code)) for code in error_codes
            ),
        )
    return responses


def describe_route(
    operation_id: str,
    summary: str,
    *successes: Success,
    codes: tuple[str, ...] = (),
    notes: Mapping[str, str] | None = None,
    everywhere: tuple[str, ...] = GLOBAL_ERRORS,
    **options: Any,
) -> dict[str, Any]:
    """Return a route's arguments for `extend_schema`, including its responses."""
    responses = describe_responses(*successes, codes=codes, notes=notes, everywhere=everywhere)
    return {"operation_id": operation_id, "summary": summary, "responses": responses, **options}


def _error_description(code: str, note: str | None) -> str:
    retry_advice = " Retry after the `Retry-After` delay." if ERROR_TYPES[code].retryable else ""
    return f"- `{code}`: {note or f'{ERROR_TYPES[code].title}.'}{retry_advice}"


# A temporary schema key for a response's error codes. `describe_problems` removes it.
CODES = "x-codes"


def describe_problems(result: Schema, **_: Any) -> Schema:
    """Add an example of each possible code to every error response."""
    used = set()
    for path in result["paths"].values():
        for operation in path.values():
            for response in operation["responses"].values():
                media = response.get("content", {}).get(PROBLEM_TYPE)
                if media is None:
                    continue
                codes = media["schema"][CODES]
                used.update(codes)
                media["schema"] = reference(ProblemDocument)
                media["examples"] = {
                    code: {"$ref": f"#/components/examples/{code}"} for code in codes
                }
    result["components"]["examples"] = {
        code: {"summary": ERROR_TYPES[code].title, "value": problem_example(code)}
        for code in sorted(used)
    }
    return result
