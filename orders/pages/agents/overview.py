"""Show a merchant's protocol URLs, platforms, legal links and public payment settings."""

from __future__ import annotations

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.handlers.registry import label_of
from orders.models import AgentSettings, ApiKey, Member, Merchant
from orders.pages.permissions import for_managers
from orders.pages.rendering import page
from orders.platforms.agent_settings import LINKS
from orders.platforms.payment_settings import FIELDS, payment_settings_of


@for_managers
@require_safe
def overview(request: HttpRequest, member: Member) -> HttpResponse:
    merchant = member.merchant
    stored = AgentSettings.of(merchant.id)
    base_url = (settings.SARVEX_URL or request.build_absolute_uri("/")).rstrip("/")
    context = {
        "base_url": base_url,
        "profile_urls": [f"{url}/.well-known/ucp" for url in _origins(merchant, base_url)],
        "platforms": merchant.platforms.order_by("name"),
        "key_names": ApiKey.agent_names(merchant.id),
        "links": [(label, stored.links.get(name)) for name, label in LINKS.items()],
        "providers": [
            {
                "handler": handler,
                "label": label_of(handler),
                "is_live": payment.is_live,
                "values": [
                    (field.label, getattr(payment, field.name)) for field in FIELDS[handler]
                ],
            }
            for handler, payment in payment_settings_of(merchant, stored.payment).items()
            if handler in FIELDS
        ],
    }
    return page(request, member, "agents.html", context, section="settings")


def _origins(merchant: Merchant, base_url: str) -> list[str]:
    if hosts := merchant.hosts.order_by("id"):
        return [f"https://{row.host}" for row in hosts]
    return [base_url] if merchant.id == settings.SARVEX_DEFAULT_MERCHANT else []
