"""Action forms for webhook endpoints and deliveries, shared by managers and staff."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django import forms
from django.urls import reverse
from django.utils import timezone

from idempotency.responses import Claim
from orders.errors import NotFound
from orders.models import WebhookDelivery, WebhookEndpoint
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Action, Button
from orders.ui.forms.webhook_states import delivery_state
from orders.webhooks.send_webhook import events_since, redeliver, redeliver_since
from orders.webhooks.webhook_endpoints import delete_endpoint, disable_endpoint, enable_endpoint

DELETED = "The merchant has deleted this endpoint."


class EndpointAction(Action[WebhookEndpoint]):
    """An action on a webhook endpoint."""

    section = "webhooks"
    subject_label = "Webhook endpoint"

    @property
    def back(self) -> str:
        if self.viewer.is_staff:
            return reverse("admin:orders_webhookendpoint_change", args=[self.row.id])
        return reverse("pages:webhook", kwargs={"endpoint_id": self.row.id})

    def summary_rows(self) -> list[tuple[str, Any]]:
        merchant = [("Merchant", self.row.merchant_id)] if self.viewer.is_staff else []
        return [("URL", self.row.url), *merchant]

    def get_violations(self) -> list[str]:
        return [DELETED] if self.row.deleted_at else []


class Disable(EndpointAction):
    """Pause deliveries until the endpoint is enabled."""

    route, permission = "disable_webhook_endpoint", "orders.disable_webhookendpoint"
    title, submit_label = "Disable", "Disable the endpoint"
    effects = [
        (
            "Deliveries stop until it is enabled again. Its events are kept for 30 days. The"
            " merchant's pages show that staff disabled it."
        )
    ]

    def get_violations(self) -> list[str]:
        return super().get_violations() or (["It is disabled."] if self.row.disabled_at else [])

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        disable_endpoint(
            merchant_id=self.row.merchant_id,
            endpoint_id=self.row.id,
            reason=WebhookEndpoint.DisabledReason.STAFF,
            actor=claim.actor,
            now=timezone.now(),
        )
        return "The endpoint is disabled."


class Enable(EndpointAction):
    """Resume deliveries to an endpoint."""

    route, permission = "enable_webhook_endpoint", "orders.disable_webhookendpoint"
    title, submit_label = "Enable", "Enable the endpoint"
    needs_password = True
    effects = ["Deliveries resume, starting with the events missed in the last 30 days."]

    def get_violations(self) -> list[str]:
        return super().get_violations() or ([] if self.row.disabled_at else ["It is enabled."])

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        enable_endpoint(
            merchant_id=self.row.merchant_id,
            endpoint_id=self.row.id,
            actor=claim.actor,
            now=timezone.now(),
        )
        return "The endpoint is enabled. Missed events are being sent."


class Delete(EndpointAction):
    """Permanently delete an endpoint."""

    route, permission = "delete_webhook_endpoint", "orders.delete_webhookendpoint"
    title, submit_label, is_destructive = "Delete", "Delete the endpoint", True

    @property
    def back(self) -> str:
        """The endpoint's page, or the list after it is deleted."""
        return reverse("pages:webhooks") if self.row.deleted_at else super().back

    def get_effects(self) -> list[str]:
        if self.row.platform:
            return [
                (
                    "Pending deliveries are dropped. A platform whose profile names a webhook URL"
                    " gets a new endpoint with a later purchase."
                ),
                "To stop its webhooks, disable the endpoint instead.",
            ]
        return [
            "Deliveries stop permanently, and its signing secret can no longer be used.",
            "To pause deliveries and keep the events, disable it instead.",
        ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        try:
            delete_endpoint(
                merchant_id=self.row.merchant_id,
                endpoint_id=self.row.id,
                actor=claim.actor,
                now=timezone.now(),
            )
        except NotFound:
            return "The endpoint was already deleted."
        self.row.refresh_from_db()
        return "The endpoint is deleted."


class SinceForm(ActionForm):
    """A time in the viewer's time zone."""

    since = forms.DateTimeField(
        input_formats=["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"],
        widget=forms.DateTimeInput({"type": "datetime-local"}, format="%Y-%m-%dT%H:%M"),
        error_messages={
            "invalid": "Enter a date and time.",
            "required": "Enter a date and time.",
        },
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields["since"].label = f"Since ({self.action.viewer.clock.zone.key})"

    def full_clean(self) -> None:
        """Read the time in the viewer's zone."""
        with timezone.override(self.action.viewer.clock.zone):
            super().full_clean()

    def body(self) -> dict[str, Any]:
        """Return the time as text."""
        return {"since": self.cleaned_data["since"].isoformat()}


class RedeliverSince(EndpointAction):
    """Resend all events since a given time, after showing their count."""

    route, permission = "redeliver_webhooks", "orders.redeliver_events"
    title, submit_label = "Resend events…", "Count the events"
    form_class = SinceForm

    def get_effects(self) -> list[str]:
        if self.row.platform:
            return ["Resends the platform's orders that changed since then, in their latest state."]
        return [
            (
                "Resends every subscribed event since that time, including delivered ones. Each"
                " keeps its webhook-id, so the receiver can recognise duplicates."
            )
        ]

    def button(self, form: ActionForm) -> Button:
        """Offer to count the events first, and then to resend them."""
        if not form.is_bound or not form.is_valid():
            return Button(label=self.submit_label)
        since: datetime = form.cleaned_data["since"]
        number = events_since(self.row, since).count()
        local = since.astimezone(self.viewer.clock.zone)
        return Button(
            label=f"Resend all since {local:%Y-%m-%d %H:%M}",
            explanation=f"That is {_events(number)} now.",
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        redelivered = redeliver_since(
            merchant_id=self.row.merchant_id,
            endpoint_id=self.row.id,
            since=form_data["since"],
            actor=claim.actor,
            now=timezone.now(),
        )
        return f"Sarvex is resending {_events(redelivered)}."


class RedeliverWebhook(Action[WebhookDelivery]):
    """Send one event to its endpoint again."""

    route, permission = "redeliver_webhook", "orders.redeliver_events"
    title, submit_label = "Resend", "Resend the event"

    @property
    def back(self) -> str:
        """The delivery's back office page. Managers resend without this form."""
        return reverse("admin:orders_webhookdelivery_change", args=[self.row.id])

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [
            ("Event", self.row.event.type),
            ("Endpoint", self.row.endpoint.url),
            ("Created", self.viewer.clock.exact(self.row.created_at)),
            ("Status", delivery_state(self.row).label),
        ]

    def get_violations(self) -> list[str]:
        return [DELETED] if self.row.endpoint.deleted_at else []

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        redeliver(
            merchant_id=self.row.merchant_id,
            delivery_id=self.row.id,
            actor=claim.actor,
            now=timezone.now(),
        )
        is_disabled = self.row.endpoint.disabled_at is not None
        return f"The event is sent {'when its endpoint is enabled' if is_disabled else 'now'}."


def _events(number: int) -> str:
    return "1 event" if number == 1 else f"{number:,} events"
