"""A mandate's changes and denials, from the audit log."""

from __future__ import annotations

from django.db.models import QuerySet

from audit.models import IS_MANDATE_ENTRY, MANDATE_ID, MutationAttempt
from orders.models import Mandate
from orders.ui.spending.mandate_terms import SummaryRows, change_rows

MAX_DENIALS, MAX_CHANGES = 10, 50
CHANGES = {
    "create_mandate": "Created",
    "grant_budget": "Consent given",
    "change_mandate": "Limits changed",
    "suspend_mandate": "Suspended",
    "resume_mandate": "Resumed",
    "revoke_mandate": "Revoked",
}
STOPS = ("suspend_mandate", "revoke_mandate")


def _entries(mandate: Mandate, status: str) -> QuerySet[MutationAttempt]:
    """Return the entries that the index `trail_of_a_mandate` covers, newest first."""
    entries = MutationAttempt.objects.alias(mandate=MANDATE_ID).filter(IS_MANDATE_ENTRY)
    entries = entries.filter(mandate=mandate.id, local_status=status)
    return entries.filter(merchant_id=mandate.merchant_id).order_by("-mutation_id")


def recent_denials(mandate: Mandate) -> list[MutationAttempt]:
    """Return the latest requests that the mandate did not allow."""
    denials = _entries(mandate, "refused").exclude(mutation_type__in=CHANGES)
    return list(denials[:MAX_DENIALS])


def recent_changes(mandate: Mandate) -> list[dict[str, object]]:
    """Return the latest changes of status and limits. A suspension or revocation has a report."""
    changes = _entries(mandate, "succeeded").filter(mutation_type__in=CHANGES)
    return [
        {
            "title": CHANGES[entry.mutation_type],
            "entry": entry,
            "limits": _limits_set_by(entry, mandate.currency),
            "has_report": entry.mutation_type in STOPS,
        }
        for entry in changes[:MAX_CHANGES]
    ]


def _limits_set_by(entry: MutationAttempt, currency: str) -> SummaryRows:
    details = entry.handler_response
    before, after = (
        details.get("before", {}),
        details.get("after", details),
    )  # creating lists the terms
    changed = {name: value for name, value in after.items() if value != before.get(name)}
    return change_rows(before, changed, currency)


def stops_of(mandate: Mandate) -> QuerySet[MutationAttempt]:
    """Return the suspensions and the revocation. Each entry lists the operations it affected."""
    return _entries(mandate, "succeeded").filter(mutation_type__in=STOPS)
