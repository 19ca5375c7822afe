"""The action form that redelivers an outbox event."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from idempotency.models import OutboxEvent
from idempotency.responses import ActionResponse, Claim
from orders.admin.actions import RowAction
from orders.admin.formatting import utc_time
from orders.core.messages import wording
from orders.webhooks.redeliver_event import redeliver_event


class Redeliver(RowAction[OutboxEvent]):
    """Queue an event for immediate redelivery."""

    route, permission = "redeliver_event", "orders.redeliver_events"
    title, submit_label = "Resend", "Resend"
    effects = [("The event is resent with the same ID, so receivers can recognise a duplicate.")]
    success_message = "The event is queued to be resent."

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [
            ("Event", self.row.event_id),
            ("Topic", self.row.topic),
            ("Merchant", self.row.merchant),
            ("Created", utc_time(self.row.created_at)),
            ("Delivery", wording.delivery(self.row)),
        ]

    @property
    def merchant_id(self) -> str:
        return self.row.merchant

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return redeliver_event(event_id=self.row.event_id, claim=claim, now=timezone.now())


EVENT_ACTIONS = {"redeliver": Redeliver}
