"""The lists of webhook endpoints and deliveries. These pages load no secrets."""

from __future__ import annotations

import json
from typing import Any

from django import forms
from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.db.models import Q, QuerySet
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import URLPattern, path, reverse
from django.utils import timezone
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.views.decorators.http import require_POST

from orders.admin.actions import ActionModelAdmin
from orders.admin.formatting import as_json, code, filter_link, link_to, state_badge, utc_time
from orders.admin.lists import (
    PER_PAGE,
    Column,
    Filters,
    ReadOnlyModelAdmin,
    choice_field,
    merchant_field,
)
from orders.admin.staff import viewer_of
from orders.base.inline import Inline
from orders.models import WebhookDelivery, WebhookEndpoint
from orders.ui.forms.webhook_actions import Disable, Enable, RedeliverSince, RedeliverWebhook
from orders.ui.forms.webhook_states import DISABLED_REASONS, Reason, audience_of, endpoint_state
from orders.webhooks.send_webhook import redeliver

# The column filters for each endpoint status.
STATES: dict[str, dict[str, Any]] = {
    "enabled": {"disabled_at": None, "failing_since": None, "deleted_at": None},
    "failing": {"disabled_at": None, "failing_since__isnull": False, "deleted_at": None},
    "disabled": {"disabled_at__isnull": False, "deleted_at": None},
    "deleted": {"deleted_at__isnull": False},
}
ENDPOINT_ACTIONS = {"enable": Enable, "redeliver": RedeliverSince, "disable": Disable}
DELIVERY_ACTIONS = {"redeliver": RedeliverWebhook}
# Hidden, because a signature authenticates a webhook while its timestamp is recent.
SIGNATURE = "signature"


def redeliver_selected(admin: ReadOnlyModelAdmin) -> Any:
    @require_POST
    def view(request: HttpRequest) -> HttpResponse:
        is_allowed = request.user.has_perm(RedeliverWebhook.permission)
        if not is_allowed or not admin.has_view_permission(request):
            raise PermissionDenied(RedeliverWebhook.permission)
        deliveries = admin.get_queryset(request).filter(endpoint__deleted_at=None)
        ids = [text for text in request.POST.getlist("chosen")[:PER_PAGE] if "\0" not in text]
        rows = list(deliveries.filter(id__in=ids).order_by("event_id"))
        for row in rows:
            redeliver(
                merchant_id=row.merchant_id,
                delivery_id=row.id,
                actor=viewer_of(request).actor,
                now=timezone.now(),
            )
        messages.success(request, f"Events queued to be resent: {len(rows)}.")
        query = request.GET.urlencode()
        return HttpResponseRedirect(f"{reverse(f'admin:{admin.list_name}')}?{query}")

    return view


def _disabled_reason(endpoint: WebhookEndpoint) -> str:
    return DISABLED_REASONS[Reason(endpoint.disabled_reason)] if endpoint.disabled_reason else ""


def _events_of(endpoint: WebhookEndpoint) -> str:
    if endpoint.platform:
        return f"orders placed by {audience_of(endpoint)}"
    return ", ".join(endpoint.event_types) or "all events"


def url_of(endpoint: WebhookEndpoint) -> SafeString:
    """Return an endpoint's URL, truncated in lists if it is long."""
    return format_html('<span class="cut" title="{}">{}</span>', endpoint.url, endpoint.url)


class EndpointFilters(Filters):
    merchant = merchant_field()
    state = choice_field("State", list(STATES))

    conditions = {"state": {name: Q(**columns) for name, columns in STATES.items()}}


class WebhookEndpointAdmin(ActionModelAdmin):
    columns = ("short_url", "merchant", "state", "since", "created")
    filters = EndpointFilters
    row_actions = ENDPOINT_ACTIONS
    related_fields = ("merchant",)
    deferred_fields = (
        "secret_sealed",
        "previous_secret_sealed",
        "shared_secret_sealed",
    )
    detail_fields = (
        "full_url",
        "merchant",
        "state",
        "reason_display",
        "since",
        "subscribed_events",
        "created",
        "secret_until",
        "deliveries",
    )

    column = Column[WebhookEndpoint]
    short_url = column("URL", url_of)
    full_url = column("URL", lambda row: row.url)
    state = column("State", lambda row: state_badge(endpoint_state(row).label.lower()))
    reason_display = column("Why", lambda row: _disabled_reason(row))
    since = column("Since", lambda row: utc_time(row.disabled_at or row.failing_since))
    subscribed_events = column("Events", _events_of)
    created = column("Created", lambda row: utc_time(row.created_at))
    secret_until = column("Previous secret until", lambda row: utc_time(row.previous_secret_until))
    deliveries = column(
        "Deliveries",
        lambda row: filter_link(
            reverse("admin:orders_webhookdelivery_changelist"),
            "endpoint",
            row.id,
            text="its deliveries",
        ),
    )

    def name_of(self, row: WebhookEndpoint) -> str:
        return row.id


class DeliveryFilters(Filters):
    merchant = merchant_field()
    endpoint = forms.CharField(label="Endpoint", required=False, max_length=40)
    event__event_id = forms.CharField(label="webhook-id", required=False, max_length=40)
    status = choice_field("Status", list(WebhookDelivery.Status.values))

    def filter_queryset(self, rows: QuerySet[WebhookDelivery]) -> QuerySet[WebhookDelivery]:
        """Apply the filters in a form that the existing indexes support."""
        exact = dict(self.cleaned_data)
        if status := exact.pop("status"):
            rows = rows.filter(status=Inline(status))
        endpoints = WebhookEndpoint.objects.filter(id=exact["endpoint"])
        if merchant_id := endpoints.values_list("merchant", flat=True).first():
            rows = rows.filter(merchant=merchant_id)
        return rows.filter(**{name: value for name, value in exact.items() if value})


class WebhookDeliveryAdmin(ActionModelAdmin):
    """Webhook deliveries and the responses to their attempts."""

    columns = ("event_name", "merchant", "short_url", "status_display", "tries", "created")
    filters = DeliveryFilters
    row_actions = DELIVERY_ACTIONS
    related_fields = ("merchant", "endpoint", "event")
    deferred_fields = (
        "event__body",
        "endpoint__secret_sealed",
        "endpoint__previous_secret_sealed",
        "endpoint__shared_secret_sealed",
    )
    row_template = "admin/webhook_delivery.html"
    detail_fields = (
        "merchant",
        "endpoint_link",
        "webhook_id",
        "event_name",
        "status_display",
        "due",
        "delivered",
        "created",
    )

    column = Column[WebhookDelivery]
    event_name = column(
        "Event",
        lambda row: f"{row.event.type} {row.event.sequence or ''}".rstrip(),
    )
    webhook_id = column("webhook-id", lambda row: code(row.event.event_id))
    short_url = column("Endpoint", lambda row: url_of(row.endpoint))
    endpoint_link = column("Endpoint", lambda row: link_to(row.endpoint))
    status_display = column("Status", lambda row: state_badge(row.status))
    tries = column("Attempts", lambda row: row.attempts)
    due = column(
        "Next attempt",
        lambda row: utc_time(row.due_at) if row.status == "pending" else "",
    )
    delivered = column("Delivered", lambda row: utc_time(row.delivered_at))
    created = column("Created", lambda row: utc_time(row.created_at))

    def name_of(self, row: WebhookDelivery) -> str:
        return row.id

    def action_urls(self, name: str) -> list[URLPattern]:
        """Return the routes that resend one delivery or a selection."""
        chosen = self.admin_site.admin_view(redeliver_selected(self))
        return [
            path("redeliver/", chosen, name=f"{name}_chosen"),
            *super().action_urls(name),
        ]

    def bulk_action(self, request: HttpRequest) -> tuple[str, str] | None:
        """Offer to resend the selected deliveries."""
        if not request.user.has_perm(RedeliverWebhook.permission):
            return None
        return "Resend selected", reverse("admin:orders_webhookdelivery_chosen")

    def detail_context(self, request: HttpRequest, row: WebhookDelivery) -> dict[str, Any]:
        """Return the request, its responses and the available actions."""
        row.event.refresh_from_db(fields=["body"])  # the list does not need it
        return {
            **super().detail_context(request, row),
            "body": as_json(json.loads(row.masked_body)) if row.request_body else "Not sent.",
            "attempts": [
                {
                    "at": utc_time(attempt.attempted_at),
                    "response": attempt.response_status or attempt.error,
                    "ms": attempt.duration_ms,
                    "headers": [
                        (name, "not shown here" if name.endswith(SIGNATURE) else value)
                        for name, value in attempt.request_headers.items()
                    ],
                    "body": attempt.response_body,
                }
                for attempt in row.log.order_by("-id")
            ],
        }
