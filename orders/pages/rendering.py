"""Render merchant pages with the base layout and common headers."""

from __future__ import annotations

from typing import Any

from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.template.loader import render_to_string
from django.urls import reverse

from orders.models import Member, Merchant, WebhookEndpoint
from orders.models.webhooks import SET_UP_BY_MERCHANT
from orders.pages.setup.notices import notices_context
from orders.ui.menu import Menu, MenuItem
from orders.ui.spending.approvals import pending
from orders.ui.viewer import NO_STORE

# The URL name and label of each menu item. Subpages use the URL name as their section.
MENU = {
    "dashboard": "Dashboard",
    "purchases": "Orders",
    "store": "Store",
    "mandates": "Spending",
    "month-end": "Month end",
    "totals": "Totals",
    "exports": "Exports",
    "what-happened": "Request look-up",
    "keys": "API keys",
    "webhooks": "Webhooks",
    "team": "Team",
    "setup": "Setup",
    "settings": "Settings",
}
GROUPS = {
    "Reports": ("Month end", "Totals", "Exports"),
    "Developers": ("API keys", "Webhooks", "Request look-up"),
    "Account": ("Settings", "Team", "Setup"),
}
SECTIONS = {"purchases": "orders", "mandates": "spending"}


def page(
    request: HttpRequest,
    member: Member,
    template: str,
    context: dict[str, Any],
    *,
    section: str,
    status: int = 200,
) -> HttpResponse:
    """Render a page in the merchant layout. `section` selects the active menu item."""
    base_context = {**layout_context(member), "section": section}
    response = render(request, f"pages/{template}", base_context | context, status=status)
    response.headers["Cache-Control"] = NO_STORE
    return response


def layout_context(member: Member) -> dict[str, Any]:
    """Return the context of the merchant layout."""
    approvals = pending(member.merchant.confirmation_intents.all()).count()
    return {
        "merchant": member.merchant,
        "menu": _menu(approvals),
        "pending_approvals": approvals,
        "search_url": reverse("pages:search"),
        "person": member.user.get_username(),
        "role": member.role,
        "manages": member.role == Member.Role.MANAGER,
        "stopped_webhooks": _stopped_webhooks(member.merchant),
        **notices_context(member.merchant),
    }


def _menu(approvals: int) -> Menu:
    items = [
        MenuItem(label, reverse(f"pages:{name}"), section=SECTIONS.get(name, name))
        for name, label in MENU.items()
    ]
    if approvals:  # the menu item leads straight to them
        spending = MenuItem("Spending", reverse("pages:approvals"), "spending", approvals)
        items = [spending if item.section == spending.section else item for item in items]
    return Menu.grouped(items, GROUPS)


def _stopped_webhooks(merchant: Merchant) -> QuerySet[WebhookEndpoint]:
    """Return the disabled endpoints, except those that the merchant's own team disabled."""
    endpoints = merchant.webhook_endpoints.filter(
        SET_UP_BY_MERCHANT, deleted_at=None, disabled_at__isnull=False
    )
    return endpoints.exclude(disabled_reason=WebhookEndpoint.DisabledReason.MERCHANT).order_by("id")


def error_page(
    status: int,
    title: str,
    sentences: list[str],
    *,
    request_id: str = "",
    links: dict[str, str] | None = None,
) -> HttpResponse:
    """Render an error page without using the database or the session.

    `links` maps labels to URLs, and defaults to the order list.
    """
    body = render_to_string(
        "pages/error.html",
        {
            "heading": title,
            "sentences": sentences,
            "request_id": request_id,
            "referrer_policy": "strict-origin",  # the URL may hold an invitation's token
            "links": links if links is not None else {"Go to your orders": "/orders/"},
        },
    )
    return HttpResponse(body, status=status, headers={"Cache-Control": NO_STORE})
