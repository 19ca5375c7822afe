"""Change a mandate's limits in place, keeping its id, usage and cards.

Every spend is decided under the mandate's lock. A change holds the same lock, so each spend is
checked against either the old limits or the new ones.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from django.db.models import Max

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows, write
from orders.base.mandate_terms import CHANGEABLE
from orders.cards.provider_limits import follow_limits
from orders.clock import database_now
from orders.core import audit_entries, events, locks
from orders.core.api_objects.mandate_documents import mandate_document
from orders.core.responses import success_response
from orders.core.revocation_log import Kind, log_revocation
from orders.core.spending.confirmations import Confirmation, use_confirmation
from orders.core.spending.mandate_usage import Usage, limits_of, read_usage
from orders.errors import NotFound, ServiceError
from orders.mails.security_notices import spending_notice
from orders.models import LimitChange, Mandate
from orders.payments.retries import keys

# The name of the route, of its confirmation action and of its audit entries.
CHANGE_MANDATE = "change_mandate"
OWNER_ONLY = "This mandate is a buyer's budget. Only that buyer can raise it."
# Values by their name in `CHANGEABLE`. None is no limit.
Limits = Mapping[str, int | None]


class CannotChange(ServiceError):
    """The mandate has ended, or its limits are not those that the caller saw."""

    code = "invalid_transition"


def change_limits(
    *,
    claim: Claim,
    limits: Limits,
    expected_limits: Limits | None = None,
    confirmation: Confirmation | None = None,
    now: datetime,
) -> ActionResponse:
    """Set the given limits of the mandate `claim.subject`, once per key; 200 with the mandate.

    Raising or removing a limit needs a confirmation wherever creating a mandate does. With
    `expected_limits`, a limit changes only if it still has that value.

    Raises:
        NotFound, CannotChange, KeyReused, and the errors of `use_confirmation`.
    """

    def change(key: ClaimedKey | None) -> keys.Change:
        mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=claim.subject)
        if mandate is None:
            raise NotFound("No such mandate.")
        usage, before = read_usage(mandate.id, now=database_now()), current_limits(mandate)
        if reason := why_ended(mandate, now=usage.at):
            raise CannotChange(f"{reason} Create a new one.", violations=[reason])
        changed = {name: value for name, value in limits.items() if value != before[name]}
        if expected_limits is not None:
            reject_if_stale(mandate, {name: expected_limits[name] for name in changed})
        is_widened = any(is_wider(value, than=before[name]) for name, value in changed.items())
        if is_widened and mandate.owner_id:
            raise CannotChange(OWNER_ONLY, violations=[OWNER_ONLY])
        if is_widened or (confirmation and confirmation.intent_id):
            write(_confirm(mandate, claim, confirmation, now=now))
        if is_widened:
            summary = f"raised limits of the mandate {mandate.id} of the agent “{mandate.agent}”"
            write(spending_notice(claim, summary, now=now))
        if changed:
            apply_limits(mandate, changed, usage, claim, now=now)
        # A request that changes nothing uses its key too, so its retry cannot undo a later change.
        return keys.Change(
            response=success_response(mandate_document(mandate, usage)), result_id=mandate.id
        )

    return keys.respond_once(claim, change, mandate_id=claim.subject, now=now)


def current_limits(mandate: Mandate) -> dict[str, int | None]:
    return {name: getattr(mandate, name) for name in CHANGEABLE}


def reject_if_stale(mandate: Mandate, expected_limits: Limits) -> None:
    """Raise `CannotChange` unless the locked mandate has these limits."""
    if any(getattr(mandate, name) != value for name, value in expected_limits.items()):
        reason = "The limits were changed while this form was open."
        raise CannotChange(f"{reason} Check them and try again.", violations=[reason])


def is_wider(limit: int | None, *, than: int | None) -> bool:
    return than is not None and (limit is None or limit > than)


def why_ended(mandate: Mandate, *, now: datetime) -> str:
    """Return why the mandate can never be used again, or an empty string."""
    if mandate.status == Mandate.Status.REVOKED:
        return "The mandate was revoked."
    return "The mandate has expired." if mandate.has_expired(now) else ""


def _confirm(
    mandate: Mandate, claim: Claim, confirmation: Confirmation | None, *, now: datetime
) -> Rows:
    if confirmation:  # an approval from before the last change was given for other limits
        changed_at = mandate.limit_changes.aggregate(last=Max("created_at"))["last"]
        confirmation = replace(confirmation, approved_after=changed_at)
    merchant = mandate.merchant
    return use_confirmation(confirmation, claim, merchant=merchant, used_for=mandate.id, now=now)


def apply_limits(
    mandate: Mandate, changed: Limits, usage: Usage, claim: Claim, *, now: datetime
) -> None:
    """Change the limits of a locked mandate, without any check."""
    before = current_limits(mandate)
    for name, value in changed.items():
        setattr(mandate, name, value)
    mandate.updated_at = usage.at
    used = {limit.type: limit.held + limit.spent for limit in limits_of(mandate, usage)}
    LimitChange.objects.bulk_create(
        LimitChange(
            mandate=mandate,
            type=name,
            before=before[name],
            after=value,
            used=used.get(name, 0),
            created_at=usage.at,
        )
        for name, value in changed.items()
    )
    facts = {"mandate_id": mandate.id, "before": before, "after": current_limits(mandate)}
    entry = audit_entries.decided(claim, CHANGE_MANDATE, facts=facts, now=now)
    document = mandate_document(mandate, usage)
    event = events.resource_event(
        events.MANDATE_UPDATED, mandate, lambda: document, traceparent=claim.traceparent
    )
    write([mandate, entry, event])
    if lower := {name: new for name, new in changed.items() if is_wider(before[name], than=new)}:
        log_revocation(Kind.LOWER_LIMITS, mandate.merchant_id, mandate=mandate.id, limits=lower)
    follow_limits(mandate, now=usage.at)
