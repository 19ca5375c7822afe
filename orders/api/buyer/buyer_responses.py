"""Responses for a buyer's browser. The middleware of the signed-in pages does not run for them."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.template.loader import render_to_string

from orders.api.problems import response_for

# The URL is the only credential, so it must reach no cache, other site or search engine.
HEADERS = {
    "Cache-Control": "no-store",
    "Referrer-Policy": "no-referrer",
    "X-Robots-Tag": "noindex",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
    "Content-Security-Policy": (
        "default-src 'none'; style-src 'self'; font-src 'self'; img-src 'self';"
        " form-action 'none'; frame-ancestors 'none'; base-uri 'none'"
    ),
}


def page(
    template: str, context: dict[str, Any] | None = None, *, status: int = 200
) -> HttpResponse:
    body = render_to_string(f"buyer/{template}.html", context)
    return HttpResponse(body, status=status, headers=HEADERS)


def failure_page(error: Exception, request: HttpRequest) -> HttpResponse:
    """Log the error as the API does, and say that the payment's state is not known."""
    return page("unavailable", status=response_for(error, request).status_code)
