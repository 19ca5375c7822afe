"""The list of outbox events and their delivery status."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q

from idempotency.models import OutboxEvent
from orders.admin.actions import ActionModelAdmin
from orders.admin.event_actions import EVENT_ACTIONS
from orders.admin.formatting import link_to_subject, merchant_link, utc_time
from orders.admin.lists import Column, Filters, choice_field
from orders.core.messages import wording

# The column filters for each delivery status.
DELIVERY: dict[str, dict[str, Any]] = {
    "waiting": {"delivered_at": None, "parked_at": None},
    "delivered": {"delivered_at__isnull": False},
    "parked": {"parked_at__isnull": False},
}


class EventFilters(Filters):
    merchant = forms.CharField(label="Merchant", required=False, max_length=64)
    subject = forms.CharField(label="Subject", required=False, max_length=64)
    topic = forms.CharField(label="Topic", required=False, max_length=64)
    delivery = choice_field("Delivery", list(DELIVERY))

    conditions = {"delivery": {name: Q(**columns) for name, columns in DELIVERY.items()}}


class OutboxEventAdmin(ActionModelAdmin):
    columns = ("event_id", "created", "merchant_page", "topic", "subject_link", "delivery")
    filters = EventFilters
    row_actions = EVENT_ACTIONS
    unlisted_fields = ("payload",)
    row_template = "admin/event.html"
    verbose_names = ("notification", "notifications")
    detail_fields = (
        "event_id",
        "merchant_page",
        "topic",
        "subject_link",
        "sequence",
        "created",
        "due",
        "attempts",
        "delivery",
        "payload",
    )

    column = Column[OutboxEvent]
    created = column("Created", lambda row: utc_time(row.created_at))
    merchant_page = column("Merchant", lambda row: merchant_link(row.merchant))
    due = column("Due", lambda row: utc_time(row.due_at))
    subject_link = column("Subject", lambda row: link_to_subject(row.subject))
    delivery = column("Delivery", wording.delivery)
