"""The list of operations and their outcomes."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q
from django.http import HttpRequest
from django.utils import timezone
from django.utils.html import format_html

from audit.models import MutationAttempt
from orders.admin.actions import ActionModelAdmin
from orders.admin.formatting import (
    actor_of,
    age,
    amount_of,
    as_json,
    brief_link,
    code,
    link_by_id,
    link_to,
    link_to_key,
    operation_badge,
    outcome_badge,
    utc_time,
)
from orders.admin.lists import ORDER_CONTENTS, Column, Filters, choice_field, merchant_field
from orders.admin.operation_actions import OPERATION_ACTIONS
from orders.admin.repeat_payout import RepeatPayout
from orders.core.mode_filters import MODES
from orders.core.pending import IS_UNKNOWN, IS_WAITING
from orders.handlers.base import SETTLED_MANUALLY
from orders.handlers.registry import label_of
from orders.models import Operation
from orders.search.lookups import find_by_id

ACTIONS = {**OPERATION_ACTIONS, "repeat": RepeatPayout}
CONDITIONS = {"unknown": IS_UNKNOWN, "waiting": IS_WAITING, "misconfigured": Q(misconfigured=True)}


class OperationFilters(Filters):
    merchant = merchant_field()
    status = choice_field(
        "Status", list(Operation.Status.values), {"indeterminate": "unknown or pending"}
    )
    outcome = choice_field("Outcome", list(CONDITIONS))
    type = choice_field("Type", list(Operation.Type.values))
    mode = choice_field("Mode", ["live", "test"])
    contradicted = forms.BooleanField(label="Has an unexpected transaction", required=False)
    text = forms.CharField(label="ID, key or provider ID", required=False, max_length=255)

    conditions = {"mode": MODES, "outcome": CONDITIONS}

    def condition(self, name: str, value: Any) -> Q:
        if name == "contradicted":
            return ~Q(contradicted_by="")
        if name == "text":
            matches = find_by_id(value, merchants=self.merchant_ids)
            return Q(id__in=[operation.id for operation in matches.operations])
        return super().condition(name, value)


def _open_for(operation: Operation) -> str:
    """Return the time since an unresolved operation was sent."""
    if operation.is_final or operation.submitted_at is None:
        return ""
    return age(timezone.now() - operation.submitted_at)


def _last_result(operation: Operation) -> str:
    """Return the error message, with the error code in a collapsed section."""
    if not operation.error_code:
        return operation.error_message
    return format_html(
        "{}<details><summary>Error code</summary>{}</details>",
        operation.error_message,
        code(operation.error_code),
    )


def _subject_of(operation: Operation) -> str:
    """Return a link to the operation's order, card, beneficiary or payout."""
    return link_to(operation.order) if operation.order else brief_link(operation.subject_id)


class OperationAdmin(ActionModelAdmin):
    columns = (
        "id",
        "created",
        "merchant",
        "type",
        "amount_text",
        "outcome",
        "open_duration",
        "subject_link",
    )
    filters = OperationFilters
    row_actions = ACTIONS
    related_fields = ("merchant", "order")
    unlisted_fields = ORDER_CONTENTS
    export = "admin:export_operations"
    row_template = "admin/operation.html"
    detail_fields = (
        "merchant",
        "type",
        "amount_text",
        "outcome",
        "provider",
        "provider_key",
        "provider_id",
        "order_link",
        "checkout_link",
        "payout",
        "card",
        "beneficiary",
        "mandate",
        "key_link",
        "platform",
        "actor_name",
        "request",
        "earlier_attempts",
        "created",
        "sent",
        "settled",
        "status_checks",
        "next_check",
        "last_result",
        "provider_decline_code",
        "pending_because",
        "buyer_deadline",
        "unexpected",
        "unexpected_returned",
        "released",
        "failed_later",
    )

    column = Column[Operation]
    actor_name = column("Actor", lambda row: actor_of(row.actor))
    created = column("Created", lambda row: utc_time(row.created_at))
    amount_text = column("Amount", amount_of)
    outcome = column("Status", operation_badge)
    open_duration = column("Open for", _open_for)
    order_link = column("Order", lambda row: link_to(row.order))
    subject_link = column("Subject", _subject_of)
    checkout_link = column(
        "Checkout", lambda row: link_by_id("orders_checkoutsession", row.checkout_id)
    )
    key_link = column(
        "Idempotency key", lambda row: link_to_key(row.record.sent_key or row.idempotency_key)
    )
    platform = column("Platform", lambda row: row.record.platform)
    provider = column("Provider", lambda row: label_of(row.handler))
    provider_key = column("Provider idempotency key", lambda row: code(row.handler_key))
    provider_id = column("Provider ID", lambda row: code(row.reference))
    request = column("Request ID", lambda row: code(row.request_id))
    sent = column("Sent", lambda row: utc_time(row.submitted_at))
    settled = column("Resolved", lambda row: utc_time(row.settled_at))
    buyer_deadline = column("Buyer's deadline", lambda row: utc_time(row.action_expires_at))
    next_check = column("Next status check", lambda row: utc_time(row.next_look_at))
    last_result = column("Last result", _last_result)
    provider_decline_code = column(
        "Decline code",
        lambda row: code("" if row.decline_code == SETTLED_MANUALLY else row.decline_code),
    )
    earlier_attempts = column("Earlier attempts", lambda row: row.retry_count or None)
    status_checks = column("Status checks", lambda row: row.looks or None)
    pending_because = column("Pending because", lambda row: row.pending_reason.replace("_", " "))
    unexpected = column("Unexpected transaction", lambda row: code(row.contradicted_by))
    unexpected_returned = column(
        "Unexpected transaction returned", lambda row: utc_time(row.contradiction_ended_at)
    )
    released = column("Authorisation released", lambda row: utc_time(row.released_at))
    failed_later = column("Failed at the bank", lambda row: utc_time(row.reversed_at))

    def name_of(self, row: Operation) -> str:
        return row.id

    def detail_context(self, request: HttpRequest, row: Operation) -> dict[str, Any]:
        """Return the operation's available actions, stated reason and audit entries."""
        entries = MutationAttempt.objects.filter(mutation_id=row.mutation_id).order_by("id")
        return {
            **super().detail_context(request, row),
            "status": operation_badge(row),
            "reason": row.handler_request.get("reason", ""),
            "entries": [
                {
                    "at": utc_time(entry.completed_at or entry.recorded_at),
                    "phase": entry.phase,
                    "state": outcome_badge(entry),
                    "error": entry.error_message,
                    "response": as_json(entry.handler_response) if entry.handler_response else "",
                }
                for entry in entries
            ],
        }
