"""Test, enable and disable a webhook endpoint, resend an event, and rotate the secret."""

from __future__ import annotations

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_http_methods, require_POST

from orders.errors import Invalid
from orders.models import Member, WebhookDelivery, WebhookEndpoint
from orders.pages.permissions import actor_of, for_managers, viewer_of
from orders.pages.rendering import page
from orders.pages.webhooks import REPLAY_WINDOW, endpoint_of, secret_page
from orders.ui.sign_in.confirm_password import is_confirmed, password_prompt
from orders.ui.times import Clock
from orders.webhooks.send_now import send_now
from orders.webhooks.send_webhook import (
    redeliver,
    send_test_event,
)
from orders.webhooks.webhook_endpoints import (
    CANNOT_ROTATE,
    ROTATION_OVERLAP,
    digest_of_secret,
    disable_endpoint,
    enable_endpoint,
    rotate_secret,
)

require_form_methods = require_http_methods(["GET", "HEAD", "POST"])


@require_POST
@for_managers
def test(request: HttpRequest, member: Member, endpoint_id: str) -> HttpResponse:
    """Send a test event, and show the endpoint's response."""
    try:
        delivery = send_test_event(
            merchant_id=member.merchant_id, endpoint_id=endpoint_id, now=timezone.now()
        )
    except Invalid as error:
        messages.info(request, error.detail)
        return redirect("pages:webhook", endpoint_id=endpoint_id)
    return _send_and_redirect(delivery)


@require_POST
@for_managers
def resend(request: HttpRequest, member: Member, delivery_id: str) -> HttpResponse:
    """Resend an event, and show the endpoint's response."""
    delivery = redeliver(
        merchant_id=member.merchant_id,
        delivery_id=delivery_id,
        actor=actor_of(member),
        now=timezone.now(),
    )
    return _send_and_redirect(delivery)


def _send_and_redirect(delivery: WebhookDelivery) -> HttpResponse:
    send_now(delivery)
    return redirect("pages:webhook-delivery", delivery_id=delivery.id)


@require_POST
@for_managers
def enable(request: HttpRequest, member: Member, endpoint_id: str) -> HttpResponse:
    """Resume deliveries, starting with the missed events."""
    if prompt := password_prompt(
        request,
        viewer_of(member),
        title="Enable the endpoint",
        effect=f"Sarvex will send missed and new events to {endpoint_of(member, endpoint_id).url}.",
        back=reverse("pages:webhook", args=[endpoint_id]),
    ):
        return prompt
    enable_endpoint(
        merchant_id=member.merchant_id,
        endpoint_id=endpoint_id,
        actor=actor_of(member),
        now=timezone.now(),
    )
    messages.success(request, "The endpoint is enabled. Missed events are being sent.")
    return redirect("pages:webhook", endpoint_id=endpoint_id)


@require_POST
@for_managers
def disable(request: HttpRequest, member: Member, endpoint_id: str) -> HttpResponse:
    """Pause deliveries until the endpoint is enabled."""
    disable_endpoint(
        merchant_id=member.merchant_id,
        endpoint_id=endpoint_id,
        reason=WebhookEndpoint.DisabledReason.MERCHANT,
        actor=actor_of(member),
        now=timezone.now(),
    )
    return redirect("pages:webhook", endpoint_id=endpoint_id)


@require_form_methods
@for_managers
def rotate(request: HttpRequest, member: Member, endpoint_id: str) -> HttpResponse:
    """Ask for confirmation. On POST, rotate the secret and show the new one once."""
    endpoint, now = endpoint_of(member, endpoint_id), timezone.now()
    if endpoint.platform:
        messages.info(request, CANNOT_ROTATE)
        return redirect("pages:webhook", endpoint_id=endpoint_id)
    form = forms.Form(request.POST if request.method == "POST" else None)
    if not is_confirmed(request, form):
        clock = Clock.of(member.merchant.time_zone)
        context = {
            "form": form,
            "endpoint": endpoint,
            "replaces": digest_of_secret(endpoint),
            "both_until": clock.exact(now + ROTATION_OVERLAP),
        }
        status = 422 if form.is_bound else 200
        return page(
            request, member, "webhook_rotate.html", context, section="webhooks", status=status
        )
    endpoint, secret = rotate_secret(
        merchant_id=member.merchant_id,
        endpoint_id=endpoint_id,
        actor=actor_of(member),
        now=now,
        replaces=request.POST.get("replaces", "") or "none",
    )
    until = endpoint.previous_secret_until
    if until is None or now - (until - ROTATION_OVERLAP) > REPLAY_WINDOW:
        messages.info(request, "The secret has changed since you opened that form. Try again.")
        return redirect("pages:webhook", endpoint_id=endpoint_id)
    return secret_page(request, member, endpoint, secret)
