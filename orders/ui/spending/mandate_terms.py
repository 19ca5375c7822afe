"""A mandate's terms in plain words, for its page and for an approval."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString, mark_safe

from orders.core.mandate_requirement import is_required
from orders.core.mandate_usage import PURCHASES
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.mandates.change_limits import Limits
from orders.models import ApiKey, Beneficiary, Mandate, Platform
from orders.models.mandates import APPROVAL_ABOVE
from orders.ui.spending.labels import CHANGEABLE_NAMES
from orders.ui.spending.links import url_of
from orders.ui.viewer import Viewer

Facts = list[tuple[str, Any]]


def limit_facts(mandate: Mandate) -> Facts:
    """Return every limit, including those that are not set."""
    return [
        (label, limit_text(name, getattr(mandate, name), mandate.currency))
        for name, label in CHANGEABLE_NAMES.items()
    ]


def change_facts(before: Limits, after: Limits, currency: str) -> Facts:
    """Return each limit in `after`, with its earlier value if `before` has a different one."""
    facts: Facts = []
    for name, label in CHANGEABLE_NAMES.items():
        if name in after:
            old, new = before.get(name, after[name]), after[name]
            prefix = "" if old == new else f"{limit_text(name, old, currency)} → "
            facts.append((label, prefix + limit_text(name, new, currency)))
    return facts


def limit_text(name: str, limit: int | None, currency: str) -> str:
    if limit is None:
        return "Never" if name == APPROVAL_ABOVE else "No limit"
    return f"{limit:,}" if name == PURCHASES else format_amount(limit, currency)


def scope_facts(mandate: Mandate, viewer: Viewer) -> Facts:
    """Return what the mandate can be spent on, and when."""
    start, end = mandate.not_before, mandate.expires_at
    skus = _lines(format_html("<code>{}</code>", sku) for sku in mandate.skus)
    return [
        ("Currency", mandate.currency.upper()),
        ("SKUs", skus or "All"),
        ("Providers", ", ".join(map(label_of, mandate.handlers)) or "All"),
        ("Payouts to", _beneficiaries(mandate, viewer) or "Nobody"),
        ("Refunds", "Can be spent again" if mandate.refunds_restore else "Still count as spent"),
        ("Time zone", mandate.time_zone),
        ("Starts", viewer.clock.exact(start) if start else "When created"),
        ("Expires", viewer.clock.exact(end) if end else "Never"),
    ]


def _beneficiaries(mandate: Mandate, viewer: Viewer) -> SafeString:
    saved = Beneficiary.objects.filter(merchant=mandate.merchant_id).in_bulk(mandate.beneficiaries)
    return _lines(
        format_html(
            '<a href="{}">{}</a> <span class="muted">{}</span>',
            url_of(viewer, beneficiary.id),
            beneficiary.name,
            beneficiary.destination,
        )
        if (beneficiary := saved.get(beneficiary_id))
        else f"{beneficiary_id} (no such beneficiary)"
        for beneficiary_id in mandate.beneficiaries
    )


def _lines(lines: Iterable[str]) -> SafeString:
    return format_html_join(mark_safe("<br>"), "{}", ((line,) for line in lines))


def agent_keys(mandate: Mandate) -> list[ApiKey]:
    """Return the valid API keys of the mandate's agent."""
    keys = ApiKey.objects.filter(merchant=mandate.merchant_id, revoked_at=None).defer("hash")
    return list(keys.filter(role=ApiKey.Role.AGENT, name=mandate.agent).order_by("id"))


def needs_no_key(mandate: Mandate) -> bool:
    """Whether the mandate's agent is a platform that can pay without an API key."""
    platforms = Platform.objects.filter(merchant=mandate.merchant_id, name=mandate.agent)
    return platforms.exclude(authentication=Platform.Authentication.API_KEY).exists()


def enforcement_gaps(mandate: Mandate) -> dict[str, Any]:
    """Return the context for the warning that the agent can pay without a mandate."""
    return {
        "unrestricted_keys": [key for key in agent_keys(mandate) if not key.requires_mandate],
        "is_platform_unrestricted": needs_no_key(mandate)
        and not is_required(mandate.merchant, mandate.agent),
    }
