"""Responses for a buyer's browser. The middleware of the signed-in pages does not run for them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.template.loader import render_to_string

from orders.api.buyer.branding import Branding
from orders.api.problems import response_for
from orders.api.protocols.shops import shop_of
from orders.base.legal_links import labelled_links
from orders.models import Merchant

Policy = Mapping[str, Sequence[str]]

FETCH_DESTINATION = "Sec-Fetch-Dest"  # browsers send it only over HTTPS or to localhost

BASE_POLICY: Policy = {
    "default-src": (),
    "style-src": ("'self'",),
    "font-src": ("'self'",),
    "img-src": ("'self'",),
    "form-action": (),
    "frame-ancestors": (),
    "base-uri": (),
}


def _policy_header(*additions: Policy) -> str:
    merged: dict[str, list[str]] = {}
    for policy in (BASE_POLICY, *additions):
        for directive, sources in policy.items():
            merged.setdefault(directive, []).extend(sources)
    return "; ".join(" ".join([name, *(sources or ["'none'"])]) for name, sources in merged.items())


# The URL is the only credential, so it must reach no cache, other site or search engine.
HEADERS = {
    "Cache-Control": "no-store",
    "Referrer-Policy": "no-referrer",
    "X-Robots-Tag": "noindex",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
    "Content-Security-Policy": _policy_header(),
}


def page(
    template: str,
    context: dict[str, Any] | None = None,
    *,
    status: int = 200,
    policies: Sequence[Policy] = (),
) -> HttpResponse:
    """Render a page. `policies` add sources to its content security policy."""
    body = render_to_string(f"buyer/{template}.html", context)
    if branding := (context or {}).get("branding"):
        is_inline = any("'unsafe-inline'" in policy.get("style-src", ()) for policy in policies)
        policies = [*policies, branding.policy(allows_inline_styles=is_inline)]
    headers = HEADERS | {"Content-Security-Policy": _policy_header(*policies)}
    return HttpResponse(body, status=status, headers=headers)


def redirect(url: str) -> HttpResponse:
    return HttpResponse(status=303, headers=HEADERS | {"Location": url})


def frame_end(request: HttpRequest) -> HttpResponse | None:
    """In a challenge's frame, return an empty page. The payment page detects it and takes over."""
    if request.headers.get(FETCH_DESTINATION) != "iframe":
        return None
    policy = _policy_header({"frame-ancestors": ("'self'",)})
    return HttpResponse(
        headers=HEADERS | {"X-Frame-Options": "SAMEORIGIN", "Content-Security-Policy": policy}
    )


def shop_context(merchant: Merchant) -> dict[str, Any]:
    """Return the context of a page's header and footer."""
    shop = shop_of(merchant.id)
    branding = Branding(shop.logo_url, shop.colour)
    return {"merchant": merchant, "links": labelled_links(shop.links), "branding": branding}


def failure_page(error: Exception, request: HttpRequest) -> HttpResponse:
    """Log the error as the API does, and say that the payment's state is not known."""
    return page("unavailable", status=response_for(error, request).status_code)
