"""Choose the language of a buyer's page: the checkout's, then the browser's, then the shop's."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils import translation
from django.utils.translation.trans_real import parse_accept_lang_header

from orders.base.locales import first_locale, requested_locale, supported_locale, use_locale
from orders.models import CheckoutSession, Merchant

View = Callable[..., HttpResponse]


def browser_locale(request: HttpRequest) -> str:
    """Return the browser's first locale that has a translation, or else its first, or ""."""
    accepted = parse_accept_lang_header(request.headers.get("Accept-Language", ""))
    tags = [tag for tag, weight in accepted if weight]
    return next(filter(None, [*map(supported_locale, tags), *map(requested_locale, tags)]), "")


def translated(view: View) -> View:
    """Run a view in the browser's language, until it calls `choose_language`."""

    @wraps(view)
    def wrapper(request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        with use_locale(browser_locale(request)):
            return view(request, *args, **kwargs)

    return wrapper


def choose_language(
    request: HttpRequest, merchant: Merchant, checkout: CheckoutSession | None = None
) -> None:
    """Set the language for the rest of a `translated` view."""
    tags = (checkout.locale if checkout else "", browser_locale(request), merchant.locale)
    translation.activate(first_locale(*tags).lower())
