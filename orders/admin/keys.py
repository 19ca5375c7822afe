"""The lists of idempotency keys and their logged requests."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q, QuerySet
from django.http import HttpRequest

from idempotency.models import Arrival, IdempotencyRecord
from orders.admin.formatting import (
    actor_of,
    code,
    link_by_id,
    link_to_key,
    link_to_subject,
    merchant_link,
    state_badge,
    utc_time,
)
from orders.admin.lists import Column, Filters, ReadOnlyModelAdmin, choice_field
from orders.core.messages import wording
from orders.core.request_log import STORED_RESPONSE
from orders.core.sent_keys import sent_as, uses_of


class RequestFilters(Filters):
    """Filters that match either the stored key or the key that the client sent."""

    merchant = forms.CharField(label="Merchant", required=False, max_length=64)
    key = forms.CharField(label="Key", required=False, max_length=255)

    def condition(self, name: str, value: Any) -> Q:
        if name == "key":
            return Q(key=value) | self.with_sent_key(value)
        return super().condition(name, value)

    def with_sent_key(self, key: str) -> Q:
        return sent_as(key)


class KeyFilters(RequestFilters):
    subject = forms.CharField(label="Subject", required=False, max_length=64)
    state = choice_field("State", list(IdempotencyRecord.State.values))

    def with_sent_key(self, key: str) -> Q:
        """Include the records that were replayed for a request with this key."""
        uses = uses_of(key, merchants=self.merchant_ids)
        return Q(merchant__in={use.merchant for use in uses}, key__in={use.key for use in uses})


class IdempotencyRecordAdmin(ReadOnlyModelAdmin):
    """Idempotency records, one for each generation of a key."""

    columns = (
        "name",
        "first_seen",
        "merchant_page",
        "route_label",
        "state_display",
        "response_status",
    )
    filters = KeyFilters
    # Stored responses are private to the client, so they are never loaded.
    deferred_fields = ("answer_body", "answer_headers")
    row_template = "admin/key.html"
    verbose_names = ("idempotency key", "idempotency keys")
    detail_fields = (
        "merchant_page",
        "name",
        "stored_key",
        "platform",
        "use",
        "state_display",
        "route_label",
        "subject_link",
        "operation",
        "actor_name",
        "request",
        "fingerprint_code",
        "first_seen",
        "responded",
        "expires",
        "response_status",
    )

    column = Column[IdempotencyRecord]
    actor_name = column("Actor", lambda row: actor_of(row.actor))
    name = column("Key", lambda row: row.sent_key or row.key)
    stored_key = column("Stored as", lambda row: code(row.key) if row.sent_key else "")
    first_seen = column("First seen", lambda row: utc_time(row.first_seen_at))
    merchant_page = column("Merchant", lambda row: merchant_link(row.merchant))
    route_label = column("Action", lambda row: wording.route(row.route))
    state_display = column("State", lambda row: state_badge(row.state))
    use = column("Earlier uses of the key", lambda row: row.generation or None)
    response_status = column("Response status", lambda row: row.answer_status)
    subject_link = column("Subject", lambda row: link_to_subject(row.subject))
    operation = column("Operation", lambda row: link_by_id("orders_operation", row.operation_id))
    request = column("Request", lambda row: code(row.request_id))
    fingerprint_code = column("Fingerprint", lambda row: code(row.fingerprint))
    responded = column("Responded", lambda row: utc_time(row.answered_at))
    expires = column("Expires", lambda row: utc_time(row.expires_at))

    def get_queryset(self, request: HttpRequest) -> QuerySet[IdempotencyRecord]:
        return super().get_queryset(request).exclude(route=STORED_RESPONSE)

    def name_of(self, row: IdempotencyRecord) -> str:
        return row.sent_key or row.key

    def detail_context(self, request: HttpRequest, row: IdempotencyRecord) -> dict[str, Any]:
        """Return the key's logged requests."""
        logged_requests = Arrival.objects.filter(merchant=row.merchant, key=row.key).order_by("id")
        return {
            "logged_requests": [
                {
                    "at": utc_time(logged.arrived_at),
                    "actor": actor_of(logged.actor),
                    "request_id": code(logged.request_id),
                    "sent_key": code(logged.sent_key) if logged.sent_key else "",
                    "platform": logged.platform,
                    "label": wording.outcome(logged.outcome),
                }
                for logged in logged_requests[:200]
            ],
        }


class RequestLogFilters(RequestFilters):
    subject = forms.CharField(label="Subject", required=False, max_length=64)
    request_id = forms.CharField(label="Request", required=False, max_length=128)
    outcome = forms.CharField(label="Outcome", required=False, max_length=40)


class RequestLogAdmin(ReadOnlyModelAdmin):
    """Logged retries, and requests that were rejected because of their key."""

    columns = ("id", "received", "merchant_page", "key_link", "actor_name", "outcome_label")
    filters = RequestLogFilters
    verbose_names = ("retried request", "retried requests")
    detail_fields = (
        "received",
        "merchant_page",
        "key_link",
        "subject_link",
        "actor_name",
        "platform",
        "request",
        "outcome_label",
    )

    column = Column[Arrival]
    actor_name = column("Actor", lambda row: actor_of(row.actor))
    received = column("Received", lambda row: utc_time(row.arrived_at))
    merchant_page = column("Merchant", lambda row: merchant_link(row.merchant))
    key_link = column("Key", lambda row: link_to_key(row.sent_key or row.key))
    subject_link = column("Subject", lambda row: link_to_subject(row.subject))
    request = column("Request", lambda row: code(row.request_id))
    outcome_label = column("Outcome", lambda row: wording.outcome(row.outcome))
