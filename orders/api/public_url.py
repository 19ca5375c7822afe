"""The URL at which browsers and agents reach this installation."""

from __future__ import annotations

from django.conf import settings
from django.core.exceptions import DisallowedHost
from django.http import HttpRequest

from orders.errors import Invalid


def public_url(request: HttpRequest) -> str:
    """Return the URL without a trailing slash. Raises `Invalid` if there is none."""
    if url := optional_public_url(request):
        return url
    message = "Redirecting the buyer requires a public URL. Ask the operator to set SARVEX_URL."
    raise Invalid(message, errors={"payment.return_url": [message]})


def optional_public_url(request: HttpRequest) -> str:
    """Return the URL without a trailing slash, or "" if there is none."""
    try:
        url: str = settings.SARVEX_URL or request.build_absolute_uri("/")
    except DisallowedHost:
        return ""
    return url.rstrip("/")
