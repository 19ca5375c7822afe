"""An endpoint's delivery log: requests, responses and scheduled retries."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlencode

from django.core.exceptions import BadRequest
from django.db.models import Prefetch
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.base.inline import Inline
from orders.core.paging import page_of
from orders.errors import Invalid, first_or_404
from orders.models import Member, WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.pages.permissions import for_members
from orders.pages.rendering import page
from orders.ui.forms.webhook_states import (
    delivery_state,
    is_being_sent,
    next_attempt_text,
    response_of,
    time_taken,
)
from orders.ui.times import Clock

PAGE_SIZE = 25
UNDELIVERED = "undelivered"


def delivery_log(
    endpoint: WebhookEndpoint, clock: Clock, params: Mapping[str, str]
) -> dict[str, Any]:
    """Return a page of an endpoint's deliveries, newest first, optionally only undelivered ones.

    Raises:
        BadRequest: the cursor is invalid.
    """
    only_undelivered, older = params.get("only") == UNDELIVERED, params.get("older", "")
    # Filter by merchant too, to use its index, which has this order. The other index covers only
    # undelivered rows.
    rows = WebhookDelivery.objects.filter(merchant=endpoint.merchant_id, endpoint=endpoint)
    order = ("-id",)
    if only_undelivered:
        rows = rows.exclude(status=Inline(WebhookDelivery.Status.DELIVERED))
        order = ("-event_id",)
    attempts = WebhookAttempt.objects.defer("request_headers", "response_body")
    rows = rows.select_related("endpoint", "event").defer("body", "event__body")
    rows = rows.prefetch_related(Prefetch("log", attempts))
    try:
        deliveries, next_cursor = page_of(
            rows, order=order, size=PAGE_SIZE, after=[older] if older else []
        )
    except Invalid as error:
        raise BadRequest("not a page of this list") from error
    return {
        "deliveries": [_row(delivery, clock) for delivery in deliveries],
        "only_undelivered": only_undelivered,
        "is_first": not older,
        "older": urlencode({"only": params.get("only", ""), "older": next_cursor[0]})
        if next_cursor
        else "",
    }


def _row(delivery: WebhookDelivery, clock: Clock) -> dict[str, Any]:
    attempts = list(delivery.log.all())
    last = attempts[-1] if attempts else None
    return {
        "id": delivery.id,
        "type": delivery.event.type,
        "order_id": delivery.order_id,
        "sequence": delivery.event.sequence,
        "state": delivery_state(delivery),
        "at": clock.brief(last.attempted_at if last else delivery.created_at),
        "response": response_of(last) if last else "",
        "taken": time_taken(last) if last else "",
        "next": next_attempt_text(delivery, clock),
    }


@require_safe
@for_members
def delivery(request: HttpRequest, member: Member, delivery_id: str) -> HttpResponse:
    """Show a delivery's request and the response to each attempt."""
    row, clock = delivery_of(member, delivery_id), Clock.of(member.merchant.time_zone)
    body = row.masked_body
    context = {
        "delivery": row,
        "endpoint": row.endpoint,
        "event": row.event,
        "state": delivery_state(row),
        "is_being_sent": is_being_sent(row),
        "created": clock.exact(row.created_at),
        "next": next_attempt_text(row, clock),
        "body": body and json.dumps(json.loads(body), indent=2, ensure_ascii=False),
        "attempts": [
            {
                "at": clock.exact(attempt.attempted_at),
                "response": response_of(attempt),
                "is_delivered": attempt.is_delivered,
                "taken": time_taken(attempt),
                "headers": attempt.request_headers.items(),
                "body": attempt.response_body,
            }
            for attempt in row.log.order_by("-id")
        ],
    }
    return page(request, member, "webhook_delivery.html", context, section="webhooks")


def delivery_of(member: Member, delivery_id: str) -> WebhookDelivery:
    """Return one of the member's merchant's deliveries. Raises `NotFound`."""
    deliveries = member.merchant.webhook_deliveries.select_related("endpoint", "event")
    return first_or_404(deliveries.filter(id=delivery_id), "No such webhook delivery.")
