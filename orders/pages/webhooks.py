"""List, create and show webhook endpoints."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_POST, require_safe

from orders.core.events import FOR_MERCHANTS
from orders.errors import Invalid, first_or_404
from orders.models import ApiKey, Member, WebhookEndpoint
from orders.models.webhooks import new_endpoint_id
from orders.pages.permissions import actor_of, for_managers, for_members
from orders.pages.rendering import page
from orders.pages.webhook_deliveries import delivery_log
from orders.ui.forms.webhook_states import (
    DISABLED_ADVICE,
    DISABLED_REASONS,
    EVENT_TYPES,
    Reason,
    audience_of,
    endpoint_state,
)
from orders.ui.sign_in.confirm_password import is_confirmed
from orders.ui.times import Clock
from orders.webhooks.platform_endpoints import MAX_URL_LENGTH, register
from orders.webhooks.platform_formats import shared_secret_platforms
from orders.webhooks.webhook_endpoints import create_endpoint

# A resubmitted form shows its secret again for this long, which covers only a double click.
REPLAY_WINDOW = timedelta(minutes=1)


class EndpointForm(forms.Form):
    """A new endpoint. The form carries its id, so resubmitting it creates no duplicate."""

    url = forms.CharField(
        label="URL",
        max_length=2000,
        widget=forms.URLInput(attrs={"placeholder": "https://shop.example/webhooks"}),
        help_text="The URL that receives events. It must start with https://.",
    )
    events = forms.MultipleChoiceField(
        label="Events",
        choices=[(name, label) for name, label in EVENT_TYPES.items()],
        initial=list(FOR_MERCHANTS),
        widget=forms.CheckboxSelectMultiple,
        error_messages={"required": "Select at least one event."},
    )
    endpoint_id = forms.RegexField("^we_[0-9a-f]{32}$", widget=forms.HiddenInput)


@require_safe
@for_members
def webhooks(request: HttpRequest, member: Member) -> HttpResponse:
    """List the endpoints. Managers also see the form to create one."""
    return _list_page(request, member)


def _list_page(
    request: HttpRequest,
    member: Member,
    form: EndpointForm | None = None,
    *,
    platform_form: PlatformEndpointForm | None = None,
    status: int = 200,
) -> HttpResponse:
    clock = Clock.of(member.merchant.time_zone)
    endpoints = member.merchant.webhook_endpoints.filter(deleted_at=None).order_by("-id")
    rows = [
        {
            "id": endpoint.id,
            "url": endpoint.url,
            "audience": audience_of(endpoint),
            "state": endpoint_state(endpoint),
            "events": _events_of(endpoint),
            "created": clock.brief(endpoint.created_at),
        }
        for endpoint in endpoints
    ]
    context = {
        "endpoints": rows,
        "form": form or EndpointForm(initial={"endpoint_id": new_endpoint_id()}),
        "platform_form": platform_form or PlatformEndpointForm(member.merchant_id),
    }
    return page(request, member, "webhooks.html", context, section="webhooks", status=status)


@require_POST
@for_managers
def create(request: HttpRequest, member: Member) -> HttpResponse:
    """Create an endpoint and show its secret once."""
    form, now = EndpointForm(request.POST), timezone.now()
    if not is_confirmed(request, form):
        return _list_page(request, member, form, status=400)
    selected = form.cleaned_data["events"]
    try:
        endpoint, secret = create_endpoint(
            merchant_id=member.merchant_id,
            url=form.cleaned_data["url"],
            # Selecting every event type also subscribes to future types.
            event_types=[] if len(selected) == len(FOR_MERCHANTS) else sorted(selected),
            actor=actor_of(member),
            now=now,
            endpoint_id=form.cleaned_data["endpoint_id"],
        )
    except Invalid as error:
        for problem in error.extra_fields.get("errors", {}).get("url", [error.detail]):
            form.add_error("url", problem)
        return _list_page(request, member, form, status=400)
    if now - endpoint.created_at > REPLAY_WINDOW:
        messages.info(request, f"That form was already submitted. It created {endpoint.url}.")
        return redirect("pages:webhooks")
    return secret_page(request, member, endpoint, secret)


@require_POST
@for_managers
def register_platform(request: HttpRequest, member: Member) -> HttpResponse:
    """Create or update the endpoint of an agent's platform."""
    form = PlatformEndpointForm(member.merchant_id, request.POST)
    if is_confirmed(request, form):
        try:
            endpoint = register(
                merchant_id=member.merchant_id,
                **form.cleaned_data,
                actor=actor_of(member),
                now=timezone.now(),
            )
        except Invalid as error:
            for name, problems in error.extra_fields.get("errors", {"url": error.detail}).items():
                form.add_error(name, problems)
        else:
            messages.success(request, "The platform's endpoint is saved.")
            return redirect("pages:webhook", endpoint_id=endpoint.id)
    return _list_page(request, member, platform_form=form, status=400)


def secret_page(
    request: HttpRequest, member: Member, endpoint: WebhookEndpoint, secret: str
) -> HttpResponse:
    """Show a new secret and the expiry of the previous one."""
    until = endpoint.previous_secret_until
    context = {
        "endpoint": endpoint,
        "secret": secret,
        "previous_until": Clock.of(member.merchant.time_zone).exact(until) if until else "",
    }
    return page(request, member, "webhook_secret.html", context, section="webhooks")


@require_safe
@for_members
def webhook(request: HttpRequest, member: Member, endpoint_id: str) -> HttpResponse:
    """Show an endpoint and its delivery log."""
    endpoint, clock = endpoint_of(member, endpoint_id), Clock.of(member.merchant.time_zone)
    context = {
        "endpoint": endpoint,
        "state": endpoint_state(endpoint),
        "audience": audience_of(endpoint),
        "events": [EVENT_TYPES.get(name, name) for name in endpoint.event_types],
        "created": clock.exact(endpoint.created_at),
        **_failure_context(endpoint, clock),
        **delivery_log(endpoint, clock, request.GET),
    }
    until = endpoint.previous_secret_until
    if until is not None and until > timezone.now():
        context["previous_until"] = clock.exact(until)
    return page(request, member, "webhook.html", context, section="webhooks")


def endpoint_of(member: Member, endpoint_id: str) -> WebhookEndpoint:
    """Return one of the member's merchant's endpoints. Raises `NotFound`."""
    endpoints = member.merchant.webhook_endpoints.filter(deleted_at=None)
    return first_or_404(endpoints.filter(id=endpoint_id), "No such webhook endpoint.")


def _events_of(endpoint: WebhookEndpoint) -> str:
    if endpoint.platform:
        return "Its own orders"
    number = len(endpoint.event_types)
    if not number:
        return "All events"
    return f"{number} of {len(FOR_MERCHANTS)} types"


def _failure_context(endpoint: WebhookEndpoint, clock: Clock) -> dict[str, Any]:
    """Return when and why deliveries stopped, and how to resume them."""
    if endpoint.disabled_at is not None:
        reason = Reason(endpoint.disabled_reason)
        return {
            "disabled": clock.exact(endpoint.disabled_at),
            "why": DISABLED_REASONS[reason],
            "what_to_do": DISABLED_ADVICE[reason],
        }
    if endpoint.failing_since is not None:
        return {"failing": clock.exact(endpoint.failing_since)}
    return {}


class PlatformEndpointForm(forms.Form):
    """Its fields are the arguments of `platform_endpoints.register`."""

    prefix = "platform"

    agent = forms.ChoiceField(help_text="The name of the agent's API key.")
    format_name = forms.ChoiceField(label="Protocol")
    url = forms.CharField(label="Platform URL", max_length=MAX_URL_LENGTH, widget=forms.URLInput)
    secret = forms.CharField(
        label="Shared secret",
        widget=forms.PasswordInput(attrs={"autocomplete": "new-password"}),
        help_text="The platform gives you both. The secret is not shown again.",
    )

    def __init__(self, merchant_id: str, submitted: QueryDict | None = None) -> None:
        super().__init__(submitted)
        agents = [(name, name) for name in ApiKey.agent_names(merchant_id)]
        self.has_agents = bool(agents)
        formats = list(shared_secret_platforms().items())
        for name, choices in (("agent", agents), ("format_name", formats)):
            field = self.fields[name]
            assert isinstance(field, forms.ChoiceField)
            field.choices = choices
