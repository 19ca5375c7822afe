"""The searchable audit log in the back office."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q, QuerySet
from django.http import HttpRequest

from audit.models import MutationAttempt
from audit.queries import attempts
from idempotency.models import IdempotencyRecord
from orders.admin.formatting import (
    actor_of,
    as_json,
    brief_link,
    code,
    lines,
    link_by_id,
    link_to_key,
    link_to_subject,
    merchant_link,
    outcome_badge,
    utc_time,
)
from orders.admin.lists import Column, Filters, ReadOnlyModelAdmin
from orders.core.sent_keys import uses_of
from orders.purchases.actors import agent_name

# Stored types that do not read as English once their underscores are replaced.
ACTIONS = {
    "create": "Create order",
    "transition": "Change order status",
    "orphan_charge": "Lost purchase",
    "refuse_refund": "Reject refund",
}


class AuditLogFilters(Filters):
    """The idempotency key may be the stored one, or the key as it was sent."""

    merchant = forms.CharField(label="Merchant", required=False, max_length=64)
    order_id = forms.CharField(label="Order ID", required=False, max_length=64)
    idempotency_key = forms.CharField(label="Idempotency key", required=False, max_length=255)
    request_id = forms.CharField(label="Request ID", required=False, max_length=128)
    mutation_type = forms.CharField(label="Action code", required=False, max_length=40)
    actor = forms.CharField(label="Actor", required=False, max_length=255)

    def condition(self, name: str, value: Any) -> Q:
        condition = Q(("merchant_id" if name == "merchant" else name, value))
        if name == "idempotency_key":
            uses = uses_of(value, merchants=self.merchant_ids)
            condition |= Q(
                merchant_id__in={use.merchant for use in uses},
                idempotency_key__in={use.key for use in uses},
            )
        # Repeat the condition of the partial indexes, so that the planner uses them.
        has_partial_index = name in ("idempotency_key", "order_id", "request_id")
        return ~Q((name, "")) & condition if has_partial_index else condition


def action_name(mutation_type: str) -> str:
    return ACTIONS.get(mutation_type) or mutation_type.replace("_", " ").capitalize()


def _key_of(entry: MutationAttempt) -> str:
    """Return the entry's idempotency key as it was sent."""
    records = IdempotencyRecord.objects.filter(
        merchant=entry.merchant_id, key=entry.idempotency_key, generation=entry.generation
    )
    return records.values_list("sent_key", flat=True).first() or entry.idempotency_key


def _spending_ids(entry: MutationAttempt) -> list[str]:
    """Return the ids of the payout, card, beneficiary, approval and mandate that an entry names."""
    names = ("payout_id", "card_id", "beneficiary_id", "confirmation_intent", "mandate_id")
    return [str(entry.handler_response[name]) for name in names if entry.handler_response.get(name)]


def _subject_of(entry: MutationAttempt) -> str:
    about_assistant = (
        "connect_assistant",
        "disconnect_assistant",
        "share_orders",
        "unshare_orders",
    )
    if entry.mutation_type in about_assistant:
        return agent_name(entry.handler_response["agent"])
    return brief_link(entry.order_id or next(iter(_spending_ids(entry)), ""))


class MutationAttemptAdmin(ReadOnlyModelAdmin):
    """All mutation attempts, each represented by its latest entry."""

    columns = (
        "action",
        "attempted",
        "merchant",
        "outcome",
        "phase",
        "actor_name",
        "subject_link",
    )
    keyset = ("-mutation_id",)
    filters = AuditLogFilters
    export = "admin:export_mutations"
    row_template = "admin/attempt.html"
    verbose_names = ("attempt in the audit log", "audit log")
    detail_fields = (
        "entry_id",
        "phase",
        "action",
        "action_code",
        "outcome",
        "merchant",
        "order_link",
        "operation",
        "checkout_link",
        "spending_links",
        "key_link",
        "key_uses",
        "actor_name",
        "attempted",
        "completed",
        "from_status",
        "to_status",
        "preconditions",
        "details",
        "message",
        "earlier_attempts",
        "request_code",
        "trace",
        "recorded",
    )

    column = Column[MutationAttempt]
    actor_name = column("Actor", lambda row: actor_of(row.actor))
    entry_id = column("ID", lambda row: code(row.mutation_id))
    action = column("Action", lambda row: action_name(row.mutation_type))
    action_code = column("Action code", lambda row: code(row.mutation_type))
    key_uses = column("Earlier uses of the key", lambda row: row.generation or None)
    details = column("Details", lambda row: as_json(row.handler_response))
    earlier_attempts = column("Earlier attempts", lambda row: row.retry_count or None)
    message = column("Message", lambda row: row.message)
    trace = column("Trace", lambda row: code(row.traceparent))
    attempted = column("Attempted", lambda row: utc_time(row.attempted_at))
    merchant = column("Merchant", lambda row: merchant_link(row.merchant_id))
    completed = column("Completed", lambda row: utc_time(row.completed_at))
    recorded = column("Recorded", lambda row: utc_time(row.recorded_at))
    outcome = column("Outcome", outcome_badge)
    order_link = column("Order", lambda row: link_by_id("orders_order", row.order_id))
    subject_link = column("Subject", _subject_of)
    spending_links = column(
        "Spending", lambda row: lines([link_to_subject(pk) for pk in _spending_ids(row)])
    )
    operation = column("Operation", lambda row: link_by_id("orders_operation", row.operation_id))
    checkout_link = column(
        "Checkout", lambda row: link_by_id("orders_checkoutsession", row.checkout_session_id)
    )
    key_link = column("Idempotency key", lambda row: link_to_key(_key_of(row)))
    request_code = column("Request", lambda row: code(row.request_id))

    def get_queryset(self, request: HttpRequest) -> QuerySet[MutationAttempt]:
        """Return the latest entry of each attempt."""
        return attempts(merchant_id=None)

    def name_of(self, row: MutationAttempt) -> str:
        return action_name(row.mutation_type)

    def detail_context(self, request: HttpRequest, row: MutationAttempt) -> dict[str, Any]:
        """Return the attempt's earlier entries."""
        earlier = MutationAttempt.objects.filter(mutation_id=row.mutation_id).exclude(pk=row.pk)
        return {
            "entries": [
                (
                    entry.phase,
                    outcome_badge(entry),
                    utc_time(entry.recorded_at),
                    entry.error_message,
                )
                for entry in earlier.order_by("id")
            ]
        }
