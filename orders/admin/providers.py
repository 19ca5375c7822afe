"""Provider events, and refunds and disputes made outside Sarvex."""

from __future__ import annotations

from django import forms

from audit.masking import MASKED, mask
from orders.admin.formatting import as_json, by_id, code, moment, money, state
from orders.admin.lists import Column, Filters, ReadOnlyModelAdmin, merchant_field, one_of
from orders.handlers.registry import label_of
from orders.models import Consent, ExternalMovement, ProviderEvent


class EventFilters(Filters):
    """Filters for provider events."""

    merchant = merchant_field()
    reference = forms.CharField(label="Provider ID", required=False, max_length=255)
    payment = forms.CharField(label="Payment", required=False, max_length=255)


def _unless_secret(event: ProviderEvent, value: str) -> str:
    """Mask the value if the event is about a saved method or its customer, and so has their IDs."""
    is_secret = (
        "customer" in event.evidence
        or mask(event.reference) != event.reference
        or (event.reference and Consent.objects.filter(customer=event.reference).exists())
    )
    return MASKED if is_secret else value


class ProviderEvents(ReadOnlyModelAdmin):
    """Webhook events received from providers."""

    columns = ("event_id", "received", "merchant", "type", "provider_id", "effect")
    filters = EventFilters
    joined = ("merchant",)
    facts = (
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
        "shown_facts",
        "digest",
    )

    column = Column[ProviderEvent]
    provider = column("Provider", lambda row: label_of(row.handler))
    received = column("Received", lambda row: moment(row.received_at))
    processed = column("Processed", lambda row: moment(row.processed_at))
    operation = column("Operation", lambda row: by_id("orders_operation", row.operation_id))
    provider_id = column("Reference", lambda row: _unless_secret(row, row.reference))
    shown_facts = column("Evidence", lambda row: _unless_secret(row, as_json(row.evidence)))
    digest = column("Payload SHA-256", lambda row: code(row.body_sha256))


class MovementFilters(Filters):
    merchant = merchant_field()
    kind = one_of("Type", list(ExternalMovement.Kind.values))
    status = one_of("Status", list(ExternalMovement.Status.values))
    reference = forms.CharField(label="Provider ID", required=False, max_length=255)


class Movements(ReadOnlyModelAdmin):
    """Refunds and disputes made outside Sarvex."""

    columns = ("reference", "created", "merchant", "kind", "amount_text", "status_word", "doubled")
    filters = MovementFilters
    called = ("external refund or dispute", "external refunds and disputes")
    joined = ("merchant", "order")
    facts = (
        "reference",
        "merchant",
        "provider",
        "order",
        "kind",
        "status_word",
        "amount_text",
        "reason",
        "doubled",
        "operation",
        "created",
    )

    column = Column[ExternalMovement]
    provider = column("Provider", lambda row: label_of(row.handler))
    created = column("Recorded", lambda row: moment(row.created_at))
    amount_text = column("Amount", lambda row: money(row.amount, row.currency))
    status_word = column("Status", lambda row: state(row.status))
    doubled = column(
        "Overlaps a Sarvex refund", lambda row: "Yes, needs review" if row.overlaps else "No"
    )
