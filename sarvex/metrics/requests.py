"""Request counts and durations. Labels use routes instead of paths, to bound cardinality."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponseBase
from prometheus_client import Counter, Histogram

METHODS = frozenset({"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"})
# The `idempotency` label for each error code about an Idempotency-Key.
KEY_ERROR_LABELS = {
    "idempotency_key_reused": "reused",
    "idempotency_request_in_progress": "in_progress",
}

REQUESTS = Histogram(
    "sarvex_http_request_duration_seconds",
    "Duration of HTTP requests. `idempotency` is none (no key), first,"
    " replayed, in_progress or reused (the key was used for a different request).",
    ["method", "route", "status", "idempotency"],
    buckets=(0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 40),
)
DENIALS = Counter(
    "sarvex_mandate_denials_total", "Requests that a mandate denied, by error code.", ["code"]
)


def count_request(
    request: HttpRequest, response: HttpResponseBase, *, route: str, key: str, seconds: float
) -> None:
    """Count a finished request. `key` is its valid Idempotency-Key, if any."""
    method = request.method if request.method in METHODS else "other"
    REQUESTS.labels(method, route, response.status_code, _idempotency(response, key)).observe(
        seconds
    )
    if (code := getattr(response, "error_code", "")).startswith(("mandate_", "approval_")):
        DENIALS.labels(code).inc()


def _idempotency(response: HttpResponseBase, key: str) -> str:
    if not key:
        return "none"
    if "Idempotent-Replayed" in response.headers:
        return "replayed"
    return KEY_ERROR_LABELS.get(getattr(response, "error_code", ""), "first")
