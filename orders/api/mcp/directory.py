"""Prove to ChatGPT's directory that a merchant controls the host of its MCP server."""

from __future__ import annotations

from django.http import Http404, HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.api.protocols.shops import find_shop, merchant_of_host, only_merchant


@require_safe
def openai_challenge(request: HttpRequest) -> HttpResponse:
    shop = find_shop(merchant_of_host(request) or only_merchant())
    if shop is None or not shop.openai_challenge:
        raise Http404
    headers = {"Cache-Control": "no-store", "X-Content-Type-Options": "nosniff"}
    return HttpResponse(shop.openai_challenge, content_type="text/plain", headers=headers)
