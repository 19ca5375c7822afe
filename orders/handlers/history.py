"""Access to stored webhook events, for providers that cannot be queried."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from django.db.models import Min, Q, QuerySet
from django.utils import timezone

from orders.handlers.base import ProviderEventData
from orders.models import Operation, ProviderEvent
from orders.models.borrowed_connection import borrowed_connection


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredEvent:
    """A verified event, with the values that `read_events` returned for it."""

    event_id: str
    type: str
    reference: str
    payment: str
    evidence: dict[str, Any]
    received_at: datetime


@dataclass(frozen=True, slots=True)
class EventHistory:
    """One merchant's events from one provider, in order of arrival. They are never deleted."""

    merchant_id: str
    handler: str

    def about_payments(self, payments: Collection[str]) -> list[StoredEvent]:
        """Return the events about these payments and their captures, refunds and disputes."""
        return self._read(Q(payment__in=set(payments) - {""}))

    def about_object(self, reference: str) -> list[StoredEvent]:
        """Return the events whose own object has this id."""
        return self._read(Q(reference=reference)) if reference else []

    def about_operation(self, operation_id: str) -> list[StoredEvent]:
        """Return the events that named this operation."""
        # Applying an event links it to the operation's newest attempt.
        attempts = Operation.objects.filter(merchant_id=self.merchant_id, root_id=operation_id)
        with borrowed_connection():
            ids = {operation_id, *attempts.values_list("id", flat=True)} - {""}
            return self._read(Q(operation_id__in=ids))

    def with_evidence(self, event_type: str, value: str, *names: str) -> list[StoredEvent]:
        """Return the events of a type that have this value in any of these evidence fields."""
        matches = Q(*(Q(evidence__contains={name: value}) for name in names), _connector=Q.OR)
        return self._read(Q(type=event_type) & matches) if value else []

    def received(
        self, types: Collection[str], begin: datetime, end: datetime | None = None
    ) -> list[StoredEvent]:
        """Return the events of these types that arrived in a period."""
        until = Q(received_at__lt=end) if end else Q()
        return self._read(Q(type__in=types, received_at__gte=begin) & until)

    def first_received_at(self) -> datetime | None:
        """Return when the first event arrived."""
        with borrowed_connection():
            return self._events().aggregate(first=Min("received_at"))["first"]

    def add(self, events: Sequence[ProviderEventData]) -> None:
        """Store events that a report shows and no webhook brought. Known ids are ignored.

        They are stored as applied: the reconciliation that read the report acts on them.
        """
        now = timezone.now()
        rows = [
            ProviderEvent(
                merchant_id=self.merchant_id,
                handler=self.handler,
                event_id=event.event_id,
                type=event.type,
                reference=event.reference,
                payment=event.payment,
                operation_id=event.operation_id,
                evidence=event.evidence,
                body_sha256=event.body_sha256,
                received_at=now,
                processed_at=now,
                effect="recovered from a report",
            )
            for event in events
        ]
        with borrowed_connection():
            ProviderEvent.objects.bulk_create(rows, batch_size=500, ignore_conflicts=True)

    def _events(self) -> QuerySet[ProviderEvent]:
        return ProviderEvent.objects.filter(merchant_id=self.merchant_id, handler=self.handler)

    def _read(self, condition: Q) -> list[StoredEvent]:
        events = self._events().filter(condition).order_by("id")
        with borrowed_connection():
            return [StoredEvent(**row) for row in events.values(*StoredEvent.__dataclass_fields__)]
