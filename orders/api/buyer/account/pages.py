"""Code shared by the pages of a buyer's account."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_http_methods

from orders.api.bodies import read_raw
from orders.api.buyer.account.languages import choose_account_language
from orders.api.buyer.buyer_responses import page, shop_context
from orders.api.buyer.languages import translated
from orders.api.problems import response_for
from orders.models import Merchant

POLICY = {"form-action": ("'self'",)}


def merchant_view(
    view: Callable[[HttpRequest, Merchant], HttpResponse],
) -> Callable[..., HttpResponse]:
    """Look up the URL's merchant, reject an incomplete form, and show errors as pages."""

    @require_http_methods(["GET", "HEAD", "POST"])
    @translated
    @wraps(view)
    def wrapper(request: HttpRequest, merchant_id: str) -> HttpResponse:
        try:
            if request.method == "POST":
                read_raw(request)
            merchant = Merchant.objects.filter(id=merchant_id).first()
            choose_account_language(request, merchant)
            return view(request, merchant) if merchant else page("not_found", status=404)
        except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
            return page("account/unavailable", status=response_for(error, request).status_code)

    return wrapper


def account_page(
    template: str, merchant: Merchant, context: dict[str, Any], *, status: int = 200
) -> HttpResponse:
    context = shop_context(merchant) | context
    return page(f"account/{template}", context, status=status, policies=[POLICY])


def is_from_other_origin(request: HttpRequest) -> bool:
    """Check `Sec-Fetch-Site`. A sibling domain can set our cookies, but not this header."""
    return request.headers.get("Sec-Fetch-Site") in ("same-site", "cross-site")
