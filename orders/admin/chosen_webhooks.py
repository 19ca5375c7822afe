"""The bulk action that resends the selected webhook deliveries."""

from __future__ import annotations

from typing import Any

from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_POST

from orders.admin.lists import PER_PAGE, Looking
from orders.admin.staff import viewer_of
from orders.ui.forms.webhook_steps import RedeliverWebhook
from orders.webhooks.send_webhook import redeliver


def redeliver_chosen(admin: Looking) -> Any:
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
