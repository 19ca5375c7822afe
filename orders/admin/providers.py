"""Provider events, and refunds and disputes made outside Sarvex."""

from __future__ import annotations

from django import forms

from audit.masking import MASKED, mask
from orders.admin.formatting import as_json, code, link_by_id, money, state_badge, utc_time
from orders.admin.lists import (
    ORDER_CONTENTS,
    Column,
    Filters,
    ReadOnlyModelAdmin,
    choice_field,
    merchant_field,
)
from orders.handlers.registry import label_of
from orders.models import Consent, ExternalMovement, ProviderEvent


class EventFilters(Filters):
    """Filters for provider events."""

    merchant = merchant_field()
    reference = forms.CharField(label="Provider ID", required=False, max_length=255)
    payment = forms.CharField(label="Payment", required=False, max_length=255)


def _mask_if_secret(event: ProviderEvent, value: str) -> str:
    """Mask the value if the event is about a saved method or its customer, and so has their IDs."""
    is_secret = (
        "customer" in event.evidence
        or mask(event.reference) != event.reference
        or (event.reference and Consent.objects.filter(customer=event.reference).exists())
    )
    return MASKED if is_secret else value


class ProviderEventAdmin(ReadOnlyModelAdmin):
    """Webhook events received from providers."""

    columns = ("event_id", "received", "merchant", "type", "provider_id", "effect")
    filters = EventFilters
    related_fields = ("merchant",)
    detail_fields = (
        "event_id",
        "merchant",
        "provider",
        "type",
        "provider_id",
        "payment",
        "operation",
        "received",
        "processed",
        "effect",
        "masked_evidence",
        "digest",
    )

    column = Column[ProviderEvent]
    provider = column("Provider", lambda row: label_of(row.handler))
    received = column("Received", lambda row: utc_time(row.received_at))
    processed = column("Processed", lambda row: utc_time(row.processed_at))
    operation = column("Operation", lambda row: link_by_id("orders_operation", row.operation_id))
    provider_id = column("Reference", lambda row: _mask_if_secret(row, row.reference))
    masked_evidence = column("Evidence", lambda row: _mask_if_secret(row, as_json(row.evidence)))
    digest = column("Payload SHA-256", lambda row: code(row.body_sha256))


class ExternalMovementFilters(Filters):
    merchant = merchant_field()
    kind = choice_field("Type", list(ExternalMovement.Kind.values))
    status = choice_field("Status", list(ExternalMovement.Status.values))
    reference = forms.CharField(label="Provider ID", required=False, max_length=255)


class ExternalMovementAdmin(ReadOnlyModelAdmin):
    """Refunds and disputes made outside Sarvex."""

    columns = (
        "reference",
        "created",
        "merchant",
        "kind",
        "amount_text",
        "status_display",
        "overlap_display",
    )
    filters = ExternalMovementFilters
    verbose_names = ("external refund or dispute", "external refunds and disputes")
    related_fields = ("merchant", "order")
    unlisted_fields = ORDER_CONTENTS
    detail_fields = (
        "reference",
        "merchant",
        "provider",
        "order",
        "kind",
        "status_display",
        "amount_text",
        "reason",
        "overlap_display",
        "operation",
        "created",
    )

    column = Column[ExternalMovement]
    provider = column("Provider", lambda row: label_of(row.handler))
    created = column("Recorded", lambda row: utc_time(row.created_at))
    amount_text = column("Amount", lambda row: money(row.amount, row.currency))
    status_display = column("Status", lambda row: state_badge(row.status))
    overlap_display = column(
        "Overlaps a Sarvex refund", lambda row: "Yes, needs review" if row.overlaps else "No"
    )
