"""A mandate's terms in plain words, for its page and for an approval."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString, mark_safe

from orders.base.mandate_terms import CHANGEABLE, FIXED, TERMS, terms_in
from orders.core.spending.mandate_requirement import is_required
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.mandates.change_limits import Limits, current_limits
from orders.models import ApiKey, Beneficiary, Mandate, Platform
from orders.ui.spending.links import url_of
from orders.ui.viewer import Viewer

SummaryRows = list[tuple[str, Any]]


def limit_rows(mandate: Mandate) -> SummaryRows:
    """Return every limit, including those that are not set."""
    return change_rows({}, current_limits(mandate), mandate.currency)


def change_rows(before: Limits, after: Limits, currency: str) -> SummaryRows:
    """Return each limit in `after`, with its earlier value if `before` has a different one."""
    rows: SummaryRows = []
    for name in CHANGEABLE:
        if name in after:
            old, new = before.get(name, after[name]), after[name]
            prefix = "" if old == new else f"{limit_text(name, old, currency)} → "
            rows.append((TERMS[name].label, prefix + limit_text(name, new, currency)))
    return rows


def limit_text(name: str, limit: int | None, currency: str) -> str:
    if limit is None:
        return "Never" if name in terms_in("approval") else "No limit"
    return f"{limit:,}" if TERMS[name].kind == "count" else format_amount(limit, currency)


def scope_rows(mandate: Mandate, viewer: Viewer) -> SummaryRows:
    """Return what the mandate can be spent on, and when."""
    refunds = "Can be spent again" if mandate.refunds_restore else "Still count as spent"
    if mandate.owner_id:
        refunds += ", unless the order is cancelled unshipped"
    custom = {
        "handlers": ("Providers", ", ".join(map(label_of, mandate.handlers)) or "All"),
        "beneficiaries": ("Payouts to", _beneficiaries(mandate, viewer) or "Nobody"),
        "refunds_restore": ("Refunds", refunds),
    }
    return [("Currency", mandate.currency.upper())] + [
        custom.get(name) or (TERMS[name].label, _term_text(mandate, name, viewer))
        for name in dict.fromkeys([*terms_in("scope"), *custom, *FIXED])
        if name != "enforce"  # see `enforcement_gaps`
    ]


def _term_text(mandate: Mandate, name: str, viewer: Viewer) -> str:
    value = getattr(mandate, name)
    match TERMS[name].kind:
        case "amount" | "count":
            return limit_text(name, value, mandate.currency)
        case "flag":
            return "Yes" if value else "No"
        case "time":
            unset = "When created" if name == "not_before" else "Never"
            return viewer.clock.exact(value) if value else unset
        case "time_zone":
            return str(value)
        case "names" | "choices":
            return _lines(format_html("<code>{}</code>", item) for item in value) or "All"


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
